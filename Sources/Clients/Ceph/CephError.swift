import Foundation

/// A failed Ceph operation. The description never contains a key.
public struct CephError: Error, Hashable, CustomStringConvertible {
    /// An `errno` value. `ELIBACC` means that the libraries are missing.
    public let code: Int32
    public let description: String

    init(_ code: Int32, _ description: String) { (self.code, self.description) = (code, description) }

    /// - Parameter action: Completes the sentence "Cannot ...".
    init(_ code: Int32, action: String, remedy: String? = nil) {
        let cause = code == Self.blocklisted ? "Ceph has blocklisted this client" : String(cString: strerror(code))
        self.init(code, "Cannot \(action): \(cause). \(remedy ?? Self.remedy(for: code))")
    }

    /// Ceph's `EBLOCKLISTED`.
    static let blocklisted = ESHUTDOWN

    static let renameRemedy = "If a volume was renamed or moved, attach it with `apus disk add ceph POOL/IMAGE --label LABEL`."

    var isOutOfSpace: Bool { code == ENOSPC || code == EDQUOT }

    private static func remedy(for code: Int32) -> String {
        switch code {
        case EPERM, EACCES: "Give the Ceph user the capabilities mon 'profile rbd' and osd 'profile rbd pool=POOL'."
        case ENOSPC, EDQUOT: "Add capacity to the Ceph cluster, or raise the quota of the pool."
        default: "Check the state of the Ceph cluster with `ceph status`."
        }
    }
}

/// Throws if a Ceph function has returned a negative `errno` value.
func check(_ status: Int32, _ action: @autoclosure () -> String, remedies: [Int32: String] = [:]) throws(CephError) {
    if status < 0 { throw CephError(-status, action: action(), remedy: remedies[-status]) }
}
