import ClusterModel

extension MachinePolicy.Readiness: Described {
    public static var schema: Schema { .text(pattern: "^(agent|port:([0-9./]+:)?[0-9]+|[0-9]+(s|m|min))$") }
}
extension ReadinessStatus.State: Described {}
extension ReadinessStatus: Described {
    public static var notes: [String: Note] { ["state": "The state is waiting while the VM waits for its own dependencies."] }
}

extension BestNode: Described {}

extension WhatIfRequest: Described {
    public static var notes: [String: Note] { ["nodes": "Nodes that are assumed to lose power at the same time."] }
}
extension FailureForecast: Described {
    public static var notes: [String: Note] {
        [
            "hasQuorum": "Whether the remaining nodes would have quorum.",
            "isQuorumUnknown": "True if hasQuorum is false only because a fact is unknown.",
        ]
    }
}
extension VMForecast.Outcome: Described {}
extension VMForecast.Cause: Described {}
extension VMForecast: Described {
    public static var notes: [String: Note] {
        [
            "node": "Current owner.",
            "outcome": "A VM that fails and does not restart is down. A VM that does not run now is stopped.",
            "cause": "Why the VM is not protected. With the cause network, the VM restarts on a node whose uplink is down.",
            "destination": "Node on which the VM restarts.",
            "reason": "Why the VM stays down, or what delays its restart.",
        ]
    }
}

extension BalancingSettings: Described {
    public static var notes: [String: Note] {
        [
            "cpuPercent": "CPU use at which a node is overloaded, from 20 to 100. 100 ignores CPU use.",
            "memoryPercent": "Committed memory at which a node is overloaded, from 20 to 100. 100 ignores memory.",
            "sustainedSeconds": "How long a node must be overloaded before a VM is migrated, from 30 to 3600.",
        ]
    }
}
extension BalancingChange: Described { public static var notes: [String: Note] { BalancingSettings.notes } }
