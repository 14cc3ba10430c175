import Lab
import LabTesting

extension LabStorage {
    /// The storage of a storm, from `APUS_STORAGE`. The default is the SAN.
    init(environment: [String: String], allowing allowed: [LabStorage]) throws {
        let name = environment["APUS_STORAGE"] ?? ""
        guard let storage = name.isEmpty ? .iscsi : LabStorage(rawValue: name), allowed.contains(storage) else {
            throw Unexpected(
                "This storm cannot use the storage \"\(name)\". Use one of: \(allowed.map(\.rawValue).joined(separator: ", "))")
        }
        self = storage
    }
}
