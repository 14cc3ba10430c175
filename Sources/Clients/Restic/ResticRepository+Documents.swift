public import ClusterModel
public import Foundation

/// What lies in a repository beside the machines.
extension ResticRepository {
    /// One file of JSON, which is called as its kind: `configuration.json`.
    public struct Document: Hashable, Sendable {
        public enum Kind: String, Sendable {
            /// Of a cluster, as `apus cluster backup` writes it.
            case configuration
            /// What came of starting a machine's backup.
            case verification

            var fileName: String { rawValue + ".json" }
        }

        /// restic's.
        public var id: String
        public var date: Date
        public var kind: Kind
        /// The cluster or machine that it is of.
        public var subject: UUID
        public var plan: BackupPlanName
        /// The cluster that wrote it; nil if the snapshot does not name one.
        public var cluster: UUID?
    }

    /// - Parameter path: A folder for that time; nobody else uses it.
    public func add(_ kind: Document.Kind, _ json: Data, of subject: UUID, by plan: BackupPlanName, at path: String) async throws {
        let (date, tags) = (Date(), [ResticTag.document.says(kind.rawValue), ResticTag.plan.says(plan.rawValue)])
        try await write(PieceFolder(files: [kind.fileName: [UInt8](json)], asOf: date), of: subject, tags, asOf: date, at: path)
    }

    /// What a document says.
    public func read(_ document: Document) async throws -> Data {
        try await restic.data(["dump", "--no-lock", document.id, "/" + document.kind.fileName])
    }
}
