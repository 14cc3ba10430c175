import ClusterAPI
import ClusterModel
import Foundation
import Lab
import NodeClient

/// One Linux guest with and without fault tolerance: the wait of its client after a power cut, its latency and its speed.
struct FaultToleranceBench: Sendable {
    private static let name = VMName(unchecked: "m1")
    private static let address = "10.77.4.1"

    private let failover: FailoverBench
    private var lab: Lab { failover.cluster.lab }
    private var settings: StageSettings { failover.settings }

    private struct Echo: Decodable {
        var errors: Int
        var gapMaxMs, gapMedianMs: Double
    }

    /// The results of all runs with one value of the setting.
    private struct Series {
        var waits: [Double] = []
        var roundTrips: [Double] = []
        var speeds: [Double] = []
    }

    static func up(_ settings: StageSettings, _ programs: BenchPrograms) async throws -> FaultToleranceBench {
        var description = try LabDescription(prefix: FailoverBench.prefix, nodeCount: 2)
        let system = try await settings.tools.system(of: LabTools.faultToleranceRelease)
        description.systems = Dictionary(uniqueKeysWithValues: description.nodes.map { ($0, system) })
        let cluster = try await ClusterSide.up(settings.tools, description, witness: .auto)
        try await cluster.lab.makeVolume()
        try await FailoverBench.makeMachine(1, in: cluster, linux: LabGuestType.linux.directBoot(tools: settings.tools))
        return FaultToleranceBench(failover: FailoverBench(cluster: cluster, programs: programs, settings: settings))
    }

    func rows(_ benchmark: Benchmark) async throws -> [Row] {
        let plain = try await measure(isFaultTolerant: false)
        let client = try failover.cluster.client("n1")
        _ = try await client.stopMachine(Self.name, force: true)
        var definition = try await client.machine(Self.name).machine.definition
        definition.isFaultTolerant = true
        _ = try await client.changeMachine(Self.name, ChangeMachineRequest(definition: definition, basis: nil))
        _ = try await client.startMachine(Self.name)
        let ours = try await measure(isFaultTolerant: true)
        let (name, peer) = (benchmark.rawValue, "faultTolerance=no")
        return [
            try Row(name + "-wait", unit: "s", ours: ours.waits, peer: "first restart", peers: plain.waits, goal: .excessAtMost(2)),
            try Row(name + "-round-trip", unit: "ms", ours: ours.roundTrips, peer: peer, peers: plain.roundTrips),
            try Row(name + "-cpu", unit: "MiB/s", ours: ours.speeds, peer: peer, peers: plain.speeds),
        ]
    }

    private func measure(isFaultTolerant: Bool) async throws -> Series {
        var series = Series()
        for run in 1...settings.runs {
            try await failover.prepare(isTaken: false)
            let (victim, survivor) = try await failover.roles(isTaken: false)
            try await waitUntil("the guest responds", seconds: 120) { try await lab.guestResponds(at: Self.address) }
            if isFaultTolerant {
                try await waitUntil("the standby is synchronized", seconds: 180) {
                    try await victim.client.machine(Self.name).faultTolerance?.state == .synchronized
                }
            }
            series.roundTrips.append(try await finish(startClient(["--interval-ms", "0", "--seconds", "3"])).gapMedianMs)
            series.speeds.append(try await speed(on: victim))
            let wait = isFaultTolerant ? try await clientWait(victim, survivor) : try await restartTime(victim, survivor)
            series.waits.append(wait)
            settings.progress("faultTolerance=\(isFaultTolerant) \(run)/\(settings.runs)  \(shortNumber(wait)) s")
        }
        try await failover.powerOn()
        return series
    }

    /// The seconds from a power cut until an ordinary guest begins to boot on the other node.
    private func restartTime(_ victim: LabNode, _ survivor: LabNode) async throws -> Double {
        try await Task.sleep(for: .seconds(Double.random(in: 0.5..<1.5)))
        let began = MonotonicTime.now
        try await victim.powerOff()
        return try await VMStarts.watch(survivor, count: 1, since: began).firstRunning
    }

    /// The longest silence on a connection across a power cut, in seconds. The connection and the boot ID must survive.
    private func clientWait(_ victim: LabNode, _ survivor: LabNode) async throws -> Double {
        let command = "cat /proc/sys/kernel/random/boot_id"
        let bootID = try await run(command, on: victim)
        // A connection that stays silent counts with its whole remaining time.
        let client = try startClient(["--seconds", "30"])
        try await Task.sleep(for: .seconds(Double.random(in: 0.5..<1.5)))
        try await victim.powerOff()
        let echo = try await finish(client)
        guard try await run(command, on: survivor) == bootID else { throw BenchError("The guest has rebooted.") }
        return echo.gapMaxMs / 1_000
    }

    /// How fast the guest computes a checksum, by the host's clock. The guest's own clock stops in every checkpoint.
    private func speed(on node: LabNode) async throws -> Double {
        let mebibytes = 256
        let began = MonotonicTime.now
        _ = try await run("dd if=/dev/zero bs=1M count=\(mebibytes) 2>/dev/null | md5sum", on: node)
        return Double(mebibytes) / (MonotonicTime.now - began)
    }

    private func startClient(_ options: [String]) throws -> RunningCommand {
        try lab.client.start([lab.tools.client, "echo", Self.address] + options, seconds: 120)
    }

    private func finish(_ client: RunningCommand) async throws -> Echo {
        let echo: Echo = try decode(await client.result(), "apus-lab-client echo")
        guard echo.errors == 0 else { throw BenchError("The connection to the guest broke.") }
        return echo
    }

    /// Runs a command on the guest's serial console, and returns its output.
    private func run(_ command: String, on node: LabNode) async throws -> String {
        let script = #"""
            my $console = IO::Socket::UNIX->new($ARGV[0]) or die "console: $!";
            print $console "\necho \"<\"=\$($ARGV[1])=\">\"\n";
            while (<$console>) { if (/<=(.*)=>/) { print $1; exit } }
            exit 1;
            """#
        let socket = "/run/apus/machines/\(Self.name)/serial.sock"
        let result = try await node.exec(["perl", "-MIO::Socket::UNIX", "-e", script, socket, command], seconds: 120)
        guard result.isSuccess, !result.output.isEmpty else { throw BenchError("The guest did not run `\(command)`: \(result.errors)") }
        return result.output
    }
}
