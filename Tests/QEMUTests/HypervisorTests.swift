import ClusterModel
import Foundation
import Testing

@testable import QEMU

/// Goal: a host with KVM never falls back to emulation by accident, and recovers without a restart.
/// Method: a wrapper runs the real QEMU with TCG when asked for KVM, and hangs while a file says so. Plain files stand in for the device
/// nodes. `Lab/hosts/kvm.sh` tests the real module.
@Suite("Choosing the accelerator", .serialized, .timeLimit(.minutes(3)))
struct HypervisorTests {
    private struct FakeHost {
        let bed: TestBed
        var device: String { bed.folder + "/kvm" }
        var cache: String { bed.folder + "/qemu-facts.json" }

        init() async throws {
            bed = try await TestBed()
            try installQEMU(build: 1)
            // Like udev, it grants access a moment after the device has appeared.
            try script(
                "modprobe",
                """
                [ "$1" = kvm_amd ] && [ ! -e \(bed.folder)/no-module ] || { echo "modprobe: could not insert $1" >&2; exit 1; }
                umask 077; : >\(device)
                (/bin/sleep 0.3; /bin/chmod 666 \(device)) >/dev/null 2>&1 &
                """)
        }

        func installQEMU(build: Int) throws {
            try script(
                "qemu",
                """
                # \(String(repeating: "build ", count: build))
                case " $* " in *" kvm "*isa-debug-exit*) [ ! -e \(bed.folder)/slow ] || exec /bin/sleep 20 ;; esac
                for word; do shift; [ "$word" != kvm ] || word=tcg; set -- "$@" "$word"; done
                exec /usr/bin/qemu-system-x86_64 "$@"
                """)
        }

        private func script(_ name: String, _ body: String) throws {
            try "#!/bin/sh\n\(body)\n".write(toFile: "\(bed.folder)/\(name)", atomically: true, encoding: .utf8)
            try #require(chmod("\(bed.folder)/\(name)", 0o755) == 0)
        }

        func set(_ fault: String, _ isOn: Bool) throws {
            let file = URL(filePath: "\(bed.folder)/\(fault)")
            if isOn { try Data().write(to: file) } else { try FileManager.default.removeItem(at: file) }
        }

        func start(_ setting: AccelerationSetting, flags: String = "svm", timeout: Duration = .seconds(60)) async throws -> Hypervisor {
            var host = Hypervisor.Host(
                acceleration: setting, allowsVhostNet: false, cpu: HostCPU(cpuinfo: "flags\t: fpu \(flags)\n"), user: bed.user, cache: cache
            )
            host.kvm?.path = device
            host.kvm?.modprobe = bed.folder + "/modprobe"
            host.program = bed.folder + "/qemu"
            host.probeTimeout = timeout
            return try await Hypervisor(host)
        }
    }

    @Test("The module is loaded, and KVM survives a QEMU upgrade with a restart under load")
    func staysOnKVM() async throws {
        let host = try await FakeHost()
        let first = try await host.start(.auto)
        #expect(first.status.isKVMWorking && !first.needsRefresh, "\(first.status)")
        #expect(first.vhostNet.problem == "node.yaml has `vhostNet: false`")
        try host.installQEMU(build: 2)
        try host.set("slow", true)
        #expect(first.needsRefresh, "the running service must learn the new version")
        try await first.refresh()
        #expect(first.status.isKVMWorking && !first.needsRefresh)
        try host.installQEMU(build: 3)
        #expect(try await host.start(.auto, timeout: .milliseconds(100)).status.isKVMWorking)
    }

    @Test("A slow probe is not cached", arguments: [AccelerationSetting.auto, .kvm])
    func slowProbe(setting: AccelerationSetting) async throws {
        let host = try await FakeHost()
        try host.set("slow", true)
        let slow = try await host.start(setting, timeout: .milliseconds(100))
        #expect(!slow.status.isKVMWorking && slow.needsRefresh)
        #expect(slow.status.facts.evidence.contains("a test guest failed"))
        // Only `auto` may emulate, and only because KVM has never worked here.
        #expect(slow.status.facts.acceleration == (setting == .auto ? .tcg : .kvm))
        #expect((slow.status.problem == nil) == (setting == .auto))
        try host.set("slow", false)
        #expect(try await host.start(setting).status.isKVMWorking)
    }

    @Test("A host that has run KVM accepts no VMs while KVM is gone, and recovers without a restart")
    func failsAndRecovers() async throws {
        let host = try await FakeHost()
        let hypervisor = try await host.start(.auto)
        let features = hypervisor.status.facts.cpuFeatures
        try host.set("no-module", true)
        try host.set("kvm", false)
        #expect(hypervisor.needsRefresh)
        try await hypervisor.refresh()
        #expect(hypervisor.status.problem == "`modprobe kvm_amd` failed: could not insert kvm_amd; see `dmesg`")
        #expect(hypervisor.status.facts.cpuModels.isEmpty && hypervisor.status.facts.cpuFeatures == features)
        // A firmware update has disabled virtualization.
        #expect(try await host.start(.auto, flags: "").status.problem?.contains("enable Intel VT-x or AMD-V") == true)
        try host.set("no-module", false)
        try await hypervisor.refresh()
        #expect(hypervisor.status.isKVMWorking && hypervisor.status.facts.cpuModels.contains("Nehalem"))
    }

    @Test("Emulation needs no probe; QEMU's answers are cached, and a damaged cache is replaced")
    func emulation() async throws {
        let host = try await FakeHost()
        try "not JSON".write(toFile: host.cache, atomically: true, encoding: .utf8)
        let chosen = try await host.start(.tcg)
        let facts = chosen.status.facts
        #expect(facts.acceleration == .tcg && !chosen.needsRefresh && !FileManager.default.fileExists(atPath: host.device))
        #expect(facts.machineTypes.contains("pc-q35-7.2") && facts.machineTypes.contains("pc-i440fx-7.2"))
        #expect(!facts.machineTypes.contains("q35") && !facts.machineTypes.contains("pc"))
        #expect(facts.cpuModels.contains("Nehalem") && Set(facts.cpuModels).isDisjoint(with: ["host", "max", "EPYC-Milan"]))

        let text = try String(contentsOfFile: host.cache, encoding: .utf8)
        try text.replacing(facts.version, with: "0.0.1").write(toFile: host.cache, atomically: true, encoding: .utf8)
        let plain = try await host.start(.auto, flags: "")
        #expect(plain.status.facts.version == "0.0.1" && plain.status.problem == nil && !plain.needsRefresh)
        try host.installQEMU(build: 2)
        #expect(try await host.start(.tcg).status.facts.version == facts.version)
    }
}
