import ClusterModel

extension GuestInfo: Described {
    public static var notes: [String: Note] {
        [
            "startedAt": "When the VM was last started or reset. A migration does not change it.",
            "reportedAt": "When the guest agent last responded. Absent without an agent.",
            "interfaces": "Interfaces that have an IP address, with the network adapters of the VM first.",
            "memory": "Absent if the guest has no balloon driver.",
            "unusedResources": "Hot-added vCPUs and memory that the guest ignores. Absent if none are known.",
        ]
    }
}

extension HotAddedResources: Described {
    public static var notes: [String: Note] {
        ["modulesMiB": "Size of each memory module.", "guestBaselineMiB": "Memory that the guest reported before the first module."]
    }
}

extension UnusedResources: Described {}

extension GuestInterface: Described {
    public static var notes: [String: Note] {
        ["addresses": "Addresses such as 192.0.2.7/24, IPv4 first. Loopback and link-local addresses are omitted."]
    }
}

extension GuestFileSystem: Described {}

extension GuestMemoryUsage: Described {
    public static var notes: [String: Note] { ["usedBytes": "Memory in use, without caches that the guest can drop."] }
}
