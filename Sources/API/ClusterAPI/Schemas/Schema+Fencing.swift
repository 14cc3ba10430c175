import ClusterModel

extension FencingLevel: Described {}
extension FencingReport.Node: Described {
    public static var notes: [String: Note] {
        [
            "agent": "Absent if the node has no fence device.",
            "hasPassword": "Whether a password is set. The password is never returned.",
            "watchdogSeconds": .init(.integer(minimum: 1), "Seconds without quorum after which the node's watchdog resets it."),
        ]
    }
    public static var schemaName: String? { "FencingNode" }
}
extension FencingReport: Described {
    public static var notes: [String: Note] { ["order": "All fencing levels, in the order in which they are tried."] }
}
extension FencingOrderRequest: Described {
    public static var notes: [String: Note] {
        ["order": "Fencing levels to try first. The remaining levels follow in their default order."]
    }
}
extension FenceDevice: Described {
    public static var notes: [String: Note] {
        [
            "agent": .init(.text(pattern: "^fence_[a-z0-9_]+$")),
            "options": "Options, with the names from the fence agent's metadata.",
        ]
    }
}
extension FenceDeviceRequest: Described {
    public static var notes: [String: Note] { ["device": "Replaces the current fence device. Absent to remove it."] }
}
extension FenceAgentFacts: Described {}
extension FenceDeviceAnswer: Described {
    public static var notes: [String: Note] {
        [
            "node": "Node that queried the fence device.",
            "isOn": "Whether the node that the device controls is powered on.",
        ]
    }
}
