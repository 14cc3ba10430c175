import ClusterModel

/// The thread that serves the VirtIO disks of a VM instead of QEMU's main loop. The guest does not see it (decision 0042).
public enum IOThread {
    private static let id = OptionValue.text("disk-io")
    static let object: OptionValue = ["qom-type": "iothread", "id": id]

    /// Whether the block jobs and exports of this QEMU version work with an I/O thread.
    public static func isSupported(byQEMU version: String) -> Bool { QEMURelease.version(version, isAtLeast: [10]) }

    static func isUsed(in arguments: [String]) -> Bool { arguments.contains(object.json) }

    /// Assigns a VirtIO disk or a VirtIO SCSI controller to the thread.
    static func attaching(_ device: OptionValue) -> OptionValue { device.adding("iothread", id) }
}
