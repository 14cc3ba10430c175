public import Foundation

/// For programs that watch the cluster.
public protocol MonitoringOperations: Sendable {
    /// What this node tells Prometheus: of itself and its machines, and of the whole cluster where it is the coordinator. So a scrape of all nodes
    /// counts nothing twice. Waits for no other node and for no disk.
    func metrics() async throws(APIError) -> MetricsPage
    /// How busy this node and its machines are, as of at most two seconds ago.
    func load() async throws(APIError) -> NodeLoad
    /// How busy each node that answers is, sorted by name.
    func loads() async throws(APIError) -> [NodeLoad]
    /// How busy or full something was, up to two months back.
    ///
    /// - Parameter subject: The identifier of a machine, a volume or the cluster, or the name of a node.
    func loadHistory(of subject: String, hours: UInt64) async throws(APIError) -> LoadHistory
    /// The same as this node alone has measured it.
    ///
    /// - Parameter id: Zero for the node itself.
    func ownLoadHistory(of id: UUID, hours: UInt64) async throws(APIError) -> LoadHistory
    /// What runs out of room within a year at its present pace, the first one first.
    func capacity() async throws(APIError) -> [CapacityWarning]
}

/// A page in Prometheus' text exposition format 0.0.4.
public struct MetricsPage: Hashable, Sendable, Codable {
    public static let contentType = "text/plain; version=0.0.4; charset=utf-8"
    public var text: String
    public init(text: String) { self.text = text }

    public init(from decoder: any Decoder) throws { text = try decoder.singleValueContainer().decode(String.self) }
    public func encode(to encoder: any Encoder) throws {
        var container = encoder.singleValueContainer()
        try container.encode(text)
    }
}
