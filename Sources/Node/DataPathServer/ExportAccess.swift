import ClusterModel
import DataPath
import Foundation

/// The exports that the user of an NBD client may open.
struct ExportAccess {
    /// The users that may connect, besides root.
    struct Users {
        /// The system user of QEMU.
        var common: uid_t
        var own: UserIDRange
        func contains(_ user: uid_t) -> Bool { user == 0 || user == common || own.contains(user) }
    }

    let user: uid_t
    let users: Users
    let folder: DataPathFolder

    /// Returns nil also for the export of another user.
    func export(named name: String) -> DataPathExport? { folder.export(named: name).flatMap { mayOpen($0) ? $0 : nil } }

    var allExports: [String: DataPathExport] { folder.allExports().filter { mayOpen($0.value) } }

    private func mayOpen(_ export: DataPathExport) -> Bool { user == 0 || user == export.user ?? users.common }
}
