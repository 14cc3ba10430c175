extension KernelDisk {
    /// Whether the kernel's transport considers each path usable, by SCSI device or NVMe controller. It sends no command.
    ///
    /// - Parameter system: The mount point of sysfs.
    public func pathStates(in system: String = "/sys") -> [String: Bool] {
        var states: [String: Bool] = [:]
        for path in current(in: system)?.paths ?? [] {
            let name = String(path.dropFirst("/dev/".count))
            let device = Folder("\(system)/block/\(name)/device")
            if let state = device.text("state") {
                states[name] = state == "running" || state == "live"
            } else {
                // With native NVMe multipath, the device is a subsystem that contains the controllers.
                for entry in device.entries where entry.hasPrefix("nvme") {
                    states[entry] = device.text(entry + "/state").map { $0 == "live" }
                }
            }
        }
        return states
    }
}
