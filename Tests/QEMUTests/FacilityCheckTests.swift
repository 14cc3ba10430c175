import ClusterModel
import Foundation
import Testing

@testable import QEMU

@Suite("Host facilities", .timeLimit(.minutes(5)))
struct FacilityCheckTests {
    @Test("A working host passes every check and trial")
    func healthy() async throws {
        let bed = try await TestBed()
        var check = FacilityCheck(user: bed.user, runtime: bed.folder)
        // The host of the tests need not offer these devices to other users.
        (check.tun, check.fuse) = ("/dev/null", "/dev/null")
        for facility in HostFacility.allCases {
            #expect(check.fault(of: facility) == nil)
            #expect(await check.trial(of: facility) == nil)
        }
    }

    @Test("A file, device or program that exists but does not work is a fault")
    func faults() async throws {
        let bed = try await TestBed()
        func file(_ name: String, _ text: String = "data", mode: mode_t) throws -> String {
            let path = "\(bed.folder)/\(name)"
            try text.write(toFile: path, atomically: true, encoding: .utf8)
            try #require(chmod(path, mode) == 0)
            return path
        }
        var check = FacilityCheck(user: bed.user, runtime: bed.folder + "/missing")
        let unreadable = [try file("private", mode: 0o600), bed.folder, bed.folder + "/missing"]
        #expect(await check.unreadable(among: [try file("kernel", mode: 0o644)] + unreadable) == unreadable)

        (check.tun, check.fuse) = (try file("tun", mode: 0o600), bed.folder + "/missing")
        #expect(check.fault(of: .runtimeDirectory)?.severity == .blocking)
        #expect(check.fault(of: .tap)?.problem.contains("does not let QEMU open") == true)
        #expect(check.fault(of: .tpm)?.remedy.contains("modprobe fuse") == true)

        check.qemu = try file("qemu", "#!/bin/sh\necho 'could not load PC BIOS' >&2; exit 1\n", mode: 0o755)
        #expect(check.fault(of: .qemu) == nil)
        let fault = await check.trial(of: .qemu)
        #expect(fault?.severity == .blocking && fault?.problem == "cannot run QEMU (could not load PC BIOS)")
    }

    @Test("The boot files include every file of the host that QEMU's arguments name")
    func bootFiles() throws {
        let kernel = Firmware.kernel(path: "/srv/vmlinuz", initrd: "/srv/initrd", commandLine: "quiet")
        for (firmware, guest) in [(Firmware.bios, GuestSystem?.none), (.uefi, nil), (.uefi, .windows), (kernel, nil)] {
            var definition = Sample.definition(firmware: firmware, disks: 0, interfaces: 1)
            definition.guest = guest
            var settings = Sample.settings(for: definition, folder: "/run/vm")
            settings.firmwareVariables = .nbd(socket: "/run/data.sock", export: "variables")
            let line = try QEMUCommandLine(definition, layout: .paravirtual, on: settings)
            let paths = line.arguments.flatMap { $0.matches(of: /\/(?:usr|srv|etc|var|lib)\/[^",]+/).map { String($0.output) } }
            #expect(Set(paths) == Set(definition.bootFiles))
        }
    }
}
