import Foundation
import Lab

extension Bench {
    /// Compares the pause of a VM with two thin disks, a VLAN, a TPM and a writing neighbor with that of a plain VM.
    ///
    /// Both VMs wait in their UEFI firmware. Only Windows VMs have a TPM, so the result includes their other devices too.
    func devicePause(_ benchmark: Benchmark) async throws -> [Row] {
        let hasVLANs = try await addTaggedNetwork()
        let definitions = [
            "plain": "disks: [{ name: root, size: 64 MiB }]\nnetworks: [{ name: lan, bridge: br0 }]",
            "devices": """
            guest: windows
            disks: [{ name: root, size: 1 GiB, thin: true }, { name: data, size: 1 GiB, thin: true }]
            networks: [{ name: lan, \(hasVLANs ? "network: tagged" : "bridge: br0") }]
            """,
        ]
        var sampler = PairSampler<Double, Double>(benchmark.rawValue, progress: progress) {
            "\(shortNumber($0)) ms; plain \(shortNumber($1)) ms"
        }
        for count in plan(benchmark).boots {
            for (name, devices) in definitions {
                try "name: \(name)\nmemory: 256 MiB\nfirmware: uefi\n\(devices)\n"
                    .write(toFile: try apus.lab.node("n1").runtimeFolder + "/vm.yaml", atomically: true, encoding: .utf8)
                try await apus.run(["vm", "create", "/run/apus/vm.yaml"])
                try await apus.run(["vm", "start", name, "--on", "n1"])
            }
            let started = ContinuousClock.now
            try await apus.withGuest(GuestShape(memoryMiB: 256, dirty: nil, diskWorkloads: ["apus.churn=/dev/vda:5000"])) {
                try await apus.setPaused(true, on: "n1")
                // The firmware must have finished its search for a boot device.
                try await Task.sleep(until: started + .seconds(20))
                var (devices, plain) = (Route(), Route())
                try await sampler.measure(
                    count, ours: { try await apus.whileRunning { try await pause(of: "devices", &devices) } },
                    peer: { try await pause(of: "plain", &plain) })
            }
            for name in definitions.keys {
                try await apus.run(["vm", "stop", name, "--force"])
                try await apus.run(["vm", "delete", name, "--purge", "--yes"])
            }
        }
        return [
            try Row(
                benchmark.rawValue, unit: "ms", better: .lower, peer: "plain VM", pairs: sampler.pairs, goal: .ratioAtMost(1.3),
                remark: hasVLANs ? nil : "without a VLAN")
        ]
    }

    /// Migrates a VM, reverses the route, and returns the pause in milliseconds.
    private func pause(of vm: String, _ route: inout Route) async throws -> Double {
        let move = try await apus.move(vm, from: route.source, to: route.destination, [])
        try await apus.waitUntilReleased(vm, by: route.source)
        route = route.reversed
        return try move.pause()
    }

    /// - Returns: false if the kernel's bridges cannot filter VLANs.
    private func addTaggedNetwork() async throws -> Bool {
        let probe = ["unshare", "--net", "ip", "link", "add", "name", "probe", "type", "bridge", "vlan_filtering", "1"]
        guard try await apus.lab.client.exec(probe).isSuccess else { return false }
        for node in apus.lab.nodes {
            try await node.member.check(["sh", "-c", "ip link add name bench0 up type veth peer name bench1 && ip link set bench1 up"])
        }
        try await apus.run(["network", "add", "tagged", "--uplink", "bench0", "--vlan", "5"])
        return true
    }
}
