@testable import ClusterTesting

extension SiteGuest {
    /// Writes a text at 8 MiB of each disk of a Linux guest. `disks` has the last letters of their device names.
    func write(_ text: String, to disks: String = "a b c", at site: TestSite) async throws {
        try await run("for d in \(disks); do echo \(text) | dd of=/dev/vd$d bs=1M seek=8 conv=fsync; done", at: site)
    }

    /// Waits until the guest runs, and requires that its disks have the first three letters of ``write(_:to:at:)``.
    func expect(_ word: String, on disks: String = "a b c", at site: TestSite) async throws {
        try await waitForWrites(at: site)
        let read = "for d in \(disks); do dd if=/dev/vd$d bs=4096 skip=2048 count=1 iflag=direct | head -c 3; done"
        try await run("[ \"$(\(read))\" = \(String(repeating: word, count: disks.split(separator: " ").count)) ]", at: site)
    }
}
