import ClusterModel

extension FencingLevel: Described {}
extension FencingReport.Node: Described {
    public static var notes: [String: Note] { ["watchdogSeconds": .init(.integer(minimum: 1))] }
    public static var schemaName: String? { "FencingNode" }
}
extension FencingReport: Described {}
extension FencingOrderRequest: Described {}
extension FenceDevice: Described { public static var notes: [String: Note] { ["agent": .init(.text(pattern: "^fence_[a-z0-9_]+$"))] } }
extension FenceDeviceRequest: Described {}
extension FenceAgentFacts: Described {}
extension FenceDeviceAnswer: Described {}
