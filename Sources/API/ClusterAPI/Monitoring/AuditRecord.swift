import ClusterModel
public import Foundation

/// A request that changed something, or that read guest data or secrets. It omits the body, which can contain secrets.
public struct AuditRecord: Hashable, Described {
    /// When the node responded.
    public var time: Date
    public var user: String
    /// The address of the client; nil for the Unix socket.
    public var address: String?
    /// The node that received the request.
    public var node: NodeName?
    /// The method and the path.
    public var request: String
    /// The title of the task, or else the summary of the endpoint.
    public var action: String
    /// What the request acts on, such as `volume csv2` or `VM web1, snapshot before`. Absent in the records of version 0.4.0, and if
    /// the request is malformed.
    public var object: String?
    /// `done`, `accepted` if the request continues as a task, or an error code.
    public var result: String

    /// Creates a record.
    public init(time: Date, user: String, address: String?, request: String, action: String, result: String) {
        (self.time, self.user, self.address) = (time, user, address)
        (self.request, self.action, self.result) = (request, action, result)
    }
}

/// A search in the audit log.
public struct AuditQuery: Hashable, Described {
    /// The valid values of ``limit``.
    public static let limits = 1...5_000

    /// Words that a record must contain. The comparison ignores case.
    public var text: String?
    /// Earliest time.
    public var since: Date?
    /// Latest time.
    public var until: Date?
    /// Name of the VM, volume or other object that the request acts on. Not case-sensitive.
    public var object: String?
    /// User who sent the request. Not case-sensitive.
    public var user: String?
    /// Maximum number of records, from 1 to 5000.
    public var limit: Int

    /// Creates a query.
    public init(text: String? = nil, limit: Int) { (self.text, self.limit) = (text, limit) }

    /// Returns the test for a record. It ignores ``limit``.
    public var predicate: @Sendable (AuditRecord) -> Bool {
        let filter = LogFilter(since: since, until: until, object: object, user: user, text: text)
        return { record in
            filter.matches(time: record.time, user: record.user) {
                // The records of version 0.4.0 have their object only in the path.
                (record.object ?? record.request).split { " ,/()".contains($0) }.map(String.init)
            } text: {
                [record.user, record.address, record.node?.rawValue, record.request, record.action, record.object, record.result]
            }
        }
    }
}

/// The result of an ``AuditQuery``.
public struct AuditReport: Hashable, Described {
    /// Newest first.
    public var records: [AuditRecord]
    /// Why records can be missing.
    public var warnings: [String]

    /// Creates a result.
    public init(records: [AuditRecord], warnings: [String]) { (self.records, self.warnings) = (records, warnings) }
}
