import ClusterAPI
import ClusterModel
import Foundation
import TestSupport
import Testing

/// Goal: a copy over SSH is whole and of one state of the disk, whatever happens to the connection and to the machine meanwhile.
///
/// What stands in for ssh(1) runs the commands here, and for virsh(1) there is a script.
@Suite(
    "apus vm import ssh://", .serialized, .timeLimit(.minutes(1)),
    .enabled(if: getuid() == 0 && FileManager.default.fileExists(atPath: "/dev/loop-control"), "It takes root and loop devices."))
struct ImportOverSSHTests {
    private struct OldHost {
        let server: RunningServer
        /// What libvirt says the machine's disk is.
        let disk: String
        private var folder: String { server.folder + "/there" }
        private var staging: String { server.folder + "/staging" }

        init(_ server: RunningServer, isBlock: Bool, mebibytes: Int) async throws {
            self.server = server
            let folder = server.folder + "/there"
            try FileManager.default.createDirectory(atPath: folder + "/bin", withIntermediateDirectories: true)
            let image = folder + "/old disk.raw"
            let made = await CommandRun.run(
                "/bin/sh",
                [
                    "-c",
                    """
                    truncate -s \(mebibytes)M "$0" && printf system | dd of="$0" bs=1M seek=3 conv=notrunc status=none || exit
                    if [ $1 = true ]; then losetup --find --show "$0"; else printf %s "$0"; fi
                    """, image, "\(isBlock)",
                ])
            try #require(made.status == 0, "\(made.text)")
            disk = made.text.trimmingCharacters(in: .newlines)
            try write(
                "bin/ssh",
                """
                #!/bin/sh
                while [ "$1" != -- ]; do shift; done
                [ "$2" = root@old ] || exit 255
                case "$3" in *"dd if="*)
                  echo "$3" >>\(folder)/reads
                  [ ! -e \(folder)/during ] || . \(folder)/during ;;
                esac
                exec sh -c "$3"
                """)
            try write(
                "bin/virsh",
                """
                #!/bin/sh
                case "$*" in
                  "domstate Web_1") cat \(folder)/state ;;
                  dominfo*) cat \(folder)/info ;;
                  dumpxml*) cat \(folder)/web.xml ;;
                  domblklist*) printf ' Type   Device   Target   Source\\n---\\n file   disk     vda      %s\\n' '\(disk)' ;;
                  *) exit 1 ;;
                esac
                """)
            try write(
                "web.xml",
                """
                <domain type='kvm'><name>Web_1</name><memory unit='GiB'>1</memory><devices><disk type='file' device='disk'>
                <source file='\(disk)'/><target dev='vda' bus='virtio'/></disk></devices></domain>
                """)
            try write("state", "shut off\n")
            try write("info", "Managed save:   no\n")
        }

        func write(_ name: String, _ text: String) throws {
            try writeScript(text, to: folder + "/" + name)
        }

        /// - Parameter script: What happens whenever a piece is asked for, `$3` being the command.
        func during(_ script: String) throws {
            try write("during", script.replacing("HERE", with: folder).replacing("DISK", with: "'\(disk)'"))
        }

        func run(_ arguments: String..., machine: String = "Web_1") async -> (status: Int32, output: String, errors: String) {
            await CommandRun.apus(
                ["vm", "import", "ssh://root@old/" + machine, "--staging", staging] + arguments, socket: server.socketPath,
                path: folder + "/bin:" + (ProcessInfo.processInfo.environment["PATH"] ?? "/usr/bin:/bin"))
        }

        /// How often a piece was asked for since this was asked last.
        func reads() throws -> Int {
            let text = (try? String(contentsOfFile: folder + "/reads", encoding: .utf8)) ?? ""
            try write("reads", "")
            return text.split(separator: "\n").count
        }

        /// Has the node refuse the machine, so that the copy stays, and compares that with the disk.
        func requireWholeCopy() async throws {
            await server.node.refuseMachines(with: APIError(.refused, "not now"))
            let refused = await run("--yes")
            await server.node.refuseMachines(with: nil)
            #expect(refused.status == 1 && refused.errors.contains("not now"), "\(refused)")
            let copy = staging + "/vda-" + URL(fileURLWithPath: disk).lastPathComponent
            let compared = await CommandRun.run("/usr/bin/cmp", [copy, disk])
            #expect(compared.status == 0, "\(compared.text)")
        }

        func end() async { if disk.hasPrefix("/dev/") { _ = await CommandRun.run("/sbin/losetup", ["-d", disk]) } }
    }

    private func with(isBlock: Bool, mebibytes: Int = 5, _ body: @Sendable (OldHost) async throws -> Void) async throws {
        try await RunningServer.with { server in
            let host = try await OldHost(server, isBlock: isBlock, mebibytes: mebibytes)
            do { try await body(host) } catch {
                await host.end()
                throw error
            }
            await host.end()
        }
    }

    @Test("A machine that is off is copied, whole although the connection was lost, and once") func copy() async throws {
        try await with(isBlock: false) { host in
            let unknown = await host.run("--yes", machine: "mail")
            #expect(unknown.status == 1 && unknown.errors.contains("There is no VM mail"), "\(unknown)")
            let taken = await host.run("--yes", "--name", Samples.definition.name.rawValue)
            #expect(taken.status == 1 && taken.errors.contains("Choose another name: --name"), "\(taken)")
            let dry = await host.run("--dry-run")
            #expect(
                dry.status == 0 && dry.output.contains("name: Web_1\n") && dry.output.contains("old disk.raw on the source host"), "\(dry)")
            #expect(try host.reads() == 0)
            // What came before the loss is not what lies there: zeros that come now must not leave it standing.
            try host.during("rm HERE/during; tr '\\0' x </dev/zero | head -c 2M; echo Connection reset >&2; exit 255")
            try await host.requireWholeCopy()
            #expect(try host.reads() == 2)
            let created = await host.run("--yes")
            #expect(created.status == 0 && created.output.contains("was created."), "\(created)")
            #expect(try host.reads() == 0 && !FileManager.default.fileExists(atPath: host.server.folder + "/staging"))
        }
    }

    @Test(
        "A machine that runs or sleeps is not copied",
        arguments: [("running", "no", "Shut it down first."), ("shut off", "yes", "Start it, and then shut it down.")])
    func states(state: String, isSaved: String, words: String) async throws {
        try await with(isBlock: false) { host in
            try host.write("state", state)
            try host.write("info", "Managed save:   \(isSaved)\n")
            let refused = await host.run("--yes")
            #expect(refused.status == 1 && refused.errors.contains(words), "\(refused)")
            #expect(try host.reads() == 0)
        }
    }

    @Test("A machine that was started and stopped while it was copied is noticed", arguments: [false, true])
    func meanwhile(isBlock: Bool) async throws {
        try await with(isBlock: isBlock) { host in
            try host.during(#"rm HERE/during; sh -c "$3"; printf ran | dd of=DISK conv=notrunc,fsync status=none; exit"#)
            let torn = await host.run("--yes")
            #expect(torn.status == 1 && torn.errors.contains("changed on the source host during the copy"), "\(torn)")
            #expect(await !host.server.node.asked.contains("POST /v1/machines"))
            try await host.requireWholeCopy()
        }
    }

    @Test("A later try goes on, unless the disk was written since or nothing tells that", arguments: ["unchanged", "written", "untold"])
    func later(what: String) async throws {
        // Two pieces.
        try await with(isBlock: true, mebibytes: 258) { host in
            let counting = "/sys/block/\(host.disk.dropFirst("/dev/".count))/queue/iostats"
            if what == "untold" { try Data("0".utf8).write(to: URL(fileURLWithPath: counting)) }
            try host.during(#"case "$3" in *skip=0*) ;; *) echo No such device >&2; exit 1 ;; esac"#)
            let broken = await host.run("--yes")
            let next = what == "untold" ? "to copy this disk from the beginning" : "to resume the copy"
            #expect(broken.status == 1 && broken.errors.contains(next), "\(broken)")
            #expect(broken.errors.contains("Apus cannot detect whether disk vda") == (what == "untold"), "\(broken)")
            #expect(try host.reads() == 2)
            try host.during("")
            if what != "unchanged" {
                let written = await CommandRun.run("/bin/sh", ["-c", "printf ran | dd of=\(host.disk) conv=notrunc,fsync status=none"])
                try #require(written.status == 0)
            }
            try await host.requireWholeCopy()
            #expect(try host.reads() == (what == "unchanged" ? 1 : 2))
            if what == "untold" { try Data("1".utf8).write(to: URL(fileURLWithPath: counting)) }
        }
    }
}
