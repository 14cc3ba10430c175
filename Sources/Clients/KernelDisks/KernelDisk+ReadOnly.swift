extension KernelDisk {
    /// Whether the kernel has marked the block device or one of its paths read-only. The flag outlasts a repair on the array.
    ///
    /// - Parameter system: The mount point of sysfs.
    public func isReadOnly(in system: String = "/sys") -> Bool {
        guard let disk = current(in: system) else { return false }
        return ([disk.device] + disk.paths).contains { Folder("\(system)/block/\($0.dropFirst("/dev/".count))").text("ro") == "1" }
    }
}
