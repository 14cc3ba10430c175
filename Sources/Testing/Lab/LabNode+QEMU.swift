import ClusterModel

/// Gives nodes another QEMU than the host's.
extension LabNode {
    /// Reboots the node with the program in place of `/usr/bin/qemu-system-x86_64`, also after later power cuts.
    ///
    /// - Parameter program: A path that every user can execute, such as ``LabTools/checkpointQEMU()``.
    public func installQEMU(_ program: String) async throws(LabError) {
        try await powerOff()
        var record = try LabRecord.read(lab.folder)
        record.description.qemu = (record.description.qemu ?? [:]).merging([name: program]) { $1 }
        try record.write(to: lab.folder)
        try await powerOn()
        try await waitForService(seconds: 90)
    }

    func mountQEMU() async throws(LabError) {
        guard let program = try LabRecord.read(lab.folder).description.qemu?[name] else { return }
        try await keeper.script(#"mount --bind "$1" /usr/bin/qemu-system-x86_64"#, [program])
    }
}
