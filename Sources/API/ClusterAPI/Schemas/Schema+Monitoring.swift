import ClusterModel

extension NodeLoad: Described {
    public static var notes: [String: Note] {
        [
            "cpu": "CPU utilization of the node, from 0 to 1.",
            "history": "CPU utilization for each of the last 60 minutes, newest last.",
            "machines": "VMs that are running on the node, sorted by name.",
        ]
    }
}

extension MachineLoad: Described {
    public static var notes: [String: Note] {
        [
            "cpu": "Utilization of the vCPUs, from 0 to 1.",
            "readBytesPerSecond": "Disk read rate. With a fixed list of nodes, this value and writeBytesPerSecond are 0.",
            "receivedBytesPerSecond": "Network traffic that the guest receives.",
        ]
    }
}

extension MetricsPage: Described { public static var schema: Schema { .text() } }
