import ClusterModel

extension FencingLevel: Described {}
extension FencingReport.Node: Described {
    public static var notes: [String: Note] { ["watchdogSeconds": .init(.integer(minimum: 1))] }
    public static var schemaName: String? { "FencingNode" }
}
extension FenceDevice: Described { public static var notes: [String: Note] { ["agent": .init(.text(pattern: "^fence_[a-z0-9_]+$"))] } }
