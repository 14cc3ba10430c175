import ClusterModel
import Foundation
import TestSupport
import Testing

@testable import NodeHost

/// The script of the package that updates a host, with an `apt-get` that does as a test says. `Lab/upgrade.sh` tries the real one, with power cuts.
@Suite("A host's update")
struct HostUpdateTests {
    private static let script = Checkout.url("Packaging/host-update").path

    /// - Parameter apt: A shell script; `$FOLDER` is there for its notes.
    /// - Returns: What the node service reads in the end, the calls of `apt-get`, and the log.
    private func run(_ action: String, apt: String) throws -> (phase: String, calls: String, log: String) {
        let folder = TemporaryPath("test")
        try FileManager.default.createDirectory(atPath: folder.path + "/bin", withIntermediateDirectories: true)
        for (name, text) in [("apt-get", "echo \"$*\" >>$FOLDER/calls\n" + apt), ("sleep", "exit 0"), ("dpkg", "exit 0")] {
            try writeScript("#!/bin/sh\n\(text)\n", to: folder.path + "/bin/" + name)
        }
        try Data("7\n\(action)\n\n\n".utf8).write(to: URL(filePath: folder.path + "/order"))
        let environment = ["PATH": folder.path + "/bin:/usr/bin:/bin", "FOLDER": folder.path]
        try startProgram(["/bin/sh", Self.script, folder.path], environment: environment).waitUntilExit()
        #expect(!FileManager.default.fileExists(atPath: folder.path + "/order"), "it would be carried out again at the next boot")
        return (
            try String(contentsOfFile: folder.path + "/phase", encoding: .utf8),
            try String(contentsOfFile: folder.path + "/calls", encoding: .utf8),
            try String(contentsOfFile: folder.path + "/log", encoding: .utf8)
        )
    }

    @Test("It waits for the lists that apt-daily holds, and not for what waiting does not mend")
    func locks() throws {
        let busy = """
            case "$*" in *update*) ;; *) echo "Inst apus"; exit 0 ;; esac
            [ -e $FOLDER/free ] && exit 0
            touch $FOLDER/free
            echo "E: Could not get lock /var/lib/apt/lists/lock. It is held by process 12 (apt-get)" >&2
            exit 100
            """
        #expect(try run("look", apt: busy).phase == "7 due\n")
        let broken = try run("look", apt: "echo 'E: The repository is not signed.' >&2; exit 100")
        #expect(broken.phase == "7 failed\n" && broken.calls.split(separator: "\n").count == 1)
    }

    @Test("A failed check names the unmet dependencies")
    func unmetDependencies() throws {
        let apt = """
            case "$*" in *update*) exit 0 ;; esac
            echo " apus-node : Depends: cryptsetup-bin but it is not installable"
            echo "             Depends: e2fsprogs but it is not installable"
            echo "             Recommends: curl but it is not installable"
            exit 100
            """
        let result = try run("look", apt: apt)
        #expect(result.phase == "7 failed\n")
        #expect(result.log.contains("\nE: Unmet dependencies: cryptsetup-bin e2fsprogs. "))
    }

    @Test("A mirror that does not respond fails the check")
    func deadMirror() throws {
        let apt = #"case "$*" in *Error-Mode=any*) echo "E: Failed to fetch" >&2; exit 100 ;; esac"#
        #expect(try run("look", apt: apt).phase == "7 failed\n")
    }

    @Test("A disk with fewer paths than before the update is reported")
    func paths() {
        let before = "2 naa.1\n2 t10.A B\n2 naa.unmapped\n"
        #expect(HostPackages.missingPath(since: before, now: ["naa.1": 2, "t10.A B": 1]) == "t10.A B")
        #expect(HostPackages.missingPath(since: before, now: ["naa.1": 4, "t10.A B": 2]) == nil)
    }

    @Test("The version of QEMU that is due is read from apt's plan")
    func qemuVersion() {
        let other = "Inst qemu-system-x86-xen [1:10.0.13+ds-0] (1:10.0.14+ds-1 Debian:13.1/stable [amd64])\n"
        let qemu = "Inst qemu-system-x86 [1:10.0.13+ds-0+deb13u1] (1:11.1.4+ds-1~bpo13+2 Debian Backports:stable-backports [amd64]) []\n"
        #expect(HostPackages.qemuVersion(inPlan: other + qemu) == "11.1.4")
        #expect(HostPackages.qemuVersion(inPlan: other) == nil)
    }

    @Test("An update is limited to QEMU if it installs and removes nothing else")
    func qemuOnly() {
        let qemu = "Reading package lists...\nInst qemu-utils [1] (2)\nInst qemu-system-x86 [1] (2)\nConf qemu-utils (2)\n"
        #expect(HostPackages.isQEMUOnly(plan: qemu))
        for plan in ["", qemu + "Inst libc6 [1] (2)\n", qemu + "Remv qemu-system-gui [1]\n"] {
            #expect(!HostPackages.isQEMUOnly(plan: plan))
        }
    }

    @Test("A host with nothing to install says so")
    func nothingDue() throws {
        #expect(try run("look", apt: "exit 0").phase == "7 current\n")
    }

    @Test("What a power cut has broken off is finished first")
    func brokenOff() throws {
        let apt = """
            [ -e $FOLDER/whole ] && exit 0
            touch $FOLDER/whole
            echo "E: dpkg was interrupted, you must manually run 'dpkg --configure -a' to correct the problem." >&2
            exit 100
            """
        #expect(try run("install", apt: apt).phase == "7 installed\n")
    }

    @Test("What a look has found out is read whole or not at all")
    func outlook() {
        let text = """
            from 12
            to 13
            room / 81924902912 551000000
            room /boot 90000000 120000000
            lost vendor-raid
            foreign vendor-note
            changed /etc/default/my file

            """
        let rooms = [
            UpgradeRoom(path: "/", freeBytes: 81_924_902_912, neededBytes: 551_000_000),
            UpgradeRoom(path: "/boot", freeBytes: 90_000_000, neededBytes: 120_000_000),
        ]
        let expected = UpgradeOutlook(
            from: 12, to: 13, rooms: rooms, lost: ["vendor-raid"], foreign: ["vendor-note"], changed: ["/etc/default/my file"])
        #expect(UpgradeOutlook(reading: text) == expected)
        for broken in ["", "from 12\n", "from 12\nto 13\nroom / 5\n", "from 12\nto 13\nbroken off"] {
            #expect(UpgradeOutlook(reading: broken) == nil, "\(broken)")
        }
    }

    @Test("Kernels that nothing needs any more go first, and nothing else does")
    func kernels() throws {
        let apt = """
            case "$*" in *autoremove*) printf 'Remv linux-image-6.1.0-9-amd64 [6.1.27-1]\nRemv libfoo1 [1.0]\n' ;; esac
            """
        let done = try run("install", apt: apt)
        #expect(done.phase == "7 installed\n")
        let calls = done.calls.split(separator: "\n")
        #expect(calls.count == 3 && calls[1].hasSuffix("purge linux-image-6.1.0-9-amd64") && calls[2].hasSuffix("upgrade --with-new-pkgs"))
    }
}
