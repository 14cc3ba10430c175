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
