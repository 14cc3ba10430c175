import ClusterModel
import Lab
import Testing

extension LabNode {
    /// Runs a command on the second monitor of a VM's QEMU, and returns the response. It fails if QEMU's main loop is blocked.
    ///
    /// - Parameter arguments: A JSON object.
    @discardableResult
    func monitor(of vm: String, _ command: String, _ arguments: String = "{}", seconds: Int = 60) async throws -> String {
        let script = #"""
            my $monitor = IO::Socket::UNIX->new($ARGV[0]) or die "monitor: $!";
            print $monitor '{"execute":"qmp_capabilities"}', $ARGV[1];
            while (<$monitor>) { if (/"lab-test"/) { print; last } }
            """#
        let request = #"{"execute":"\#(command)","id":"lab-test","arguments":\#(arguments)}"#
        let response = try await check(
            ["perl", "-MIO::Socket::UNIX", "-e", script, "/run/apus/machines/\(vm)/qmp-events.sock", request], seconds: seconds)
        try #require(response.contains(#""return""#), "\(command): \(response)")
        return response
    }

    /// Reads the limits of a VM from QEMU's second monitor and from the kernel.
    func activeLimits(of name: VMName) async throws -> [String] {
        let (disks, rules) = (try await monitor(of: name.rawValue, "query-block"), try await check(["nft", "list", "ruleset"]))
        try #require(disks.contains("inserted"), "\(disks)")
        return (disks + rules).matches(of: /"(?:iops|bps)": [1-9]\d*|over \d+ bytes/).map { String($0.output) }.sorted()
    }
}
