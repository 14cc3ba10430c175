import ClusterModel
import Lab
import Testing

extension LabNode {
    /// Reads the limits of a VM from QEMU's second monitor and from the kernel.
    func activeLimits(of name: VMName) async throws -> [String] {
        let query = #"""
            my $monitor = IO::Socket::UNIX->new($ARGV[0]) or die "monitor: $!";
            print $monitor '{"execute":"qmp_capabilities"}{"execute":"query-block"}';
            while (<$monitor>) { if (/inserted/) { print; last } }
            """#
        let disks = try await exec([
            "perl", "-MIO::Socket::UNIX", "-e", query, "/run/apus/machines/\(name)/qmp-events.sock",
        ])
        let rules = try await exec(["nft", "list", "ruleset"])
        try #require(disks.output.contains("inserted") && rules.isSuccess, "\(disks) \(rules)")
        return (disks.output + rules.output).matches(of: /"(?:iops|bps)": [1-9]\d*|over \d+ bytes/).map { String($0.output) }.sorted()
    }
}
