/// What each node is made of. These tests list, and warn where nodes that should be alike are not.
public enum InventoryCatalogue {
    public static let tests = [
        firmware, processors, memory, numa, pciDevices, kernel, distribution, packages, services, adapters, hostBusAdapters,
        iscsiInitiators, disks, environment, timeSource, pendingReboot,
    ]

    public static let firmware = list(
        "firmware", "Firmware", proves: "The report lists the firmware of each node and its version.",
        cure: "Update the firmware of all nodes to the same version. Outdated firmware on one node can destabilize the cluster.")
    public static let processors = list(
        "processors", "CPUs", proves: "The report lists the CPUs of each node with model, cores and features.",
        cure: "Use CPUs from one vendor in all nodes. Live migration does not work between vendors.")
    public static let memory = list(
        "memory", "Memory", proves: "The nodes have similar amounts of memory, so one node can take over the VMs of another.",
        cure: "Add memory to the smaller nodes, or keep enough memory free on the larger nodes for a failover.")
    public static let numa = list(
        "numa", "NUMA nodes", proves: "The report lists the CPU and memory topology of each node.",
        cure: "Distribute memory evenly across all sockets, and use the same topology on all nodes.")
    public static let pciDevices = list(
        "pci-devices", "PCI devices", proves: "The report lists the PCI devices of each node. Every device that needs a driver has one.",
        cure: "Install the driver or firmware package of the device, or disable the device.")
    public static let kernel = list(
        "kernel", "Kernel", proves: "All nodes run the same kernel.",
        cure: "Update the nodes to the same kernel version and reboot them one at a time.")
    public static let distribution = list(
        "distribution", "Distribution", proves: "All nodes run the same release of the same distribution.",
        cure: "Install the same release of the same distribution on all nodes.")
    public static let packages = list(
        "packages", "Required packages", proves: "QEMU, Corosync and Apus are installed on each node.",
        cure: "Install the missing package on that node.")
    public static let services = list(
        "services", "Services", proves: "The report lists the services of each node and their states.",
        cure: "Check the failed service with systemctl status.")
    public static let adapters = list(
        "network-adapters", "Network adapters",
        proves: "The report lists the network adapters of each node with speed, driver and firmware.",
        cure: "Use the same driver on all nodes, and connect the cable of every adapter that you intend to use.")
    public static let hostBusAdapters = list(
        "host-bus-adapters", "Host bus adapters", proves: "The report lists the storage adapters of each node with driver and ports.",
        cure: "Use the same adapters, firmware and drivers on all nodes.")
    public static let iscsiInitiators = list(
        "iscsi-initiators", "iSCSI initiators", proves: "Each node has a unique iSCSI initiator name.",
        cure: "Generate a unique name for each node with iscsi-iname, then restart the node service.")
    public static let disks = list(
        "disks", "Disks", proves: "The report lists the disks of each node with their identifiers.",
        cure: "Check the zoning or the array's access list for the node on which a disk is missing.")
    public static let environment = list(
        "environment", "Environment", proves: "The locale, time zone and proxy settings are the same on all nodes.",
        cure: "Set the same value on all nodes.")
    public static let timeSource = list(
        "time-source", "Time source", proves: "Each node has a known time source.",
        cure: "Install chrony and configure the same time servers on all nodes.")
    public static let pendingReboot = list(
        "pending-reboot", "Pending reboot", proves: "No node needs a reboot to finish an update.",
        cure: "Drain the node and reboot it.")

    private static func list(_ name: String, _ title: String, proves: String, cure: String) -> ValidationTest {
        ValidationTest(.inventory, name, title, proves: proves, cure: cure)
    }
}
