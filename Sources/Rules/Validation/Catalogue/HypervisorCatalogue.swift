/// Whether virtual machines run on each node and move between all of them.
public enum HypervisorCatalogue {
    public static let tests = [
        acceleration, emulation, machineTypes, processorBaseline, hugepages, passthrough, liveMigration, quickMigration,
    ]

    public static let acceleration = ValidationTest(
        .hypervisor, "acceleration", "VM startup", proves: "A test VM runs on each node with the configured acceleration.",
        disturbance: .guest, cure: "Enable virtualization in the firmware and load kvm_intel or kvm_amd.")
    public static let emulation = ValidationTest(
        .hypervisor, "emulation", "Nested virtualization or emulation", proves: "Each node is a physical host, so VMs run at full speed.",
        cure: "Use the node for tests only, or enable nested virtualization on the hypervisor that runs it.")
    public static let machineTypes = ValidationTest(
        .hypervisor, "machine-types", "Machine types", proves: "At least one machine type is supported by QEMU on every node.",
        cure: "Install the same QEMU version on all nodes.")
    public static let processorBaseline = ValidationTest(
        .hypervisor, "processor-baseline", "Common CPU model",
        proves: "At least one CPU model runs on every node. The report shows the best one.",
        cure: "Configure VMs with the CPU model shown in the report, and enable missing CPU features in the firmware of the node.")
    public static let hugepages = ValidationTest(
        .hypervisor, "hugepages", "Hugepages", proves: "Hugepages are configured identically on all nodes.",
        cure: "Set vm.nr_hugepages or the kernel option hugepages= to the same value on all nodes.")
    public static let passthrough = ValidationTest(
        .hypervisor, "passthrough", "Device passthrough",
        proves: "Every mapped device can be passed through, with interrupt remapping, and storage adapters have power fencing.",
        cure: "Enable the IOMMU in the firmware and with intel_iommu=on. VMs with passthrough devices cannot be live-migrated.")
    public static let liveMigration = ValidationTest(
        .hypervisor, "live-migration", "Live migration", proves: "Live migration works in both directions between the tested nodes.",
        needs: [.twoNodes], disturbance: .guest,
        cure: "Check the step that failed. Both nodes need compatible versions, a common CPU model and a working migration network.")
    public static let quickMigration = ValidationTest(
        .hypervisor, "quick-migration", "Quick migration", proves: "Quick migration works in both directions between the tested nodes.",
        needs: [.twoNodes], disturbance: .guest,
        cure: "Check the step that failed. Both nodes need compatible versions, a common CPU model and a working migration network.")
}
