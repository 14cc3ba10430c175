/// How QEMU reaches one disk on a local volume (decision 0107).
enum LocalDiskRoute: Hashable {
    /// QEMU opens the disk's own file.
    case file
    /// QEMU opens a device-mapper device on the volume file or device.
    case device
    /// `apus-diskd` serves the disk.
    case process

    /// What the node knows about one disk of a VM.
    struct Facts: Hashable {
        /// Whether `apus-diskd` already serves the disk to the VM.
        var isServed = false
        var hasDevice = false
        /// Whether the disk is thick and writable, and its volume is a directory.
        var mayHaveFile = false
        /// Whether any part of the disk is in a disk file, which a device would not show.
        var overlapsFiles = false
        /// Whether the VM can have devices.
        var canMap = false
    }

    /// A disk keeps the route on which QEMU may be writing to the volume file, because ``file`` can move data out of that file.
    init(_ facts: Facts) {
        let canUseDevice = facts.canMap && !facts.overlapsFiles
        if facts.isServed {
            self = .process
        } else if facts.mayHaveFile, !facts.hasDevice || facts.overlapsFiles {
            self = .file
        } else {
            self = canUseDevice ? .device : .process
        }
    }
}
