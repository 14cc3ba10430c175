import ClusterAPI
import ClusterModel
import Executors
import Foundation
import NodeServer
import TestSupport
import Testing

@Suite("The apus command", .serialized, .timeLimit(.minutes(1)))
struct CommandLineTests {
    @Test(
        "Commands that ask one thing print it for people, and as JSON",
        arguments: [
            ("node list", ["n1", "coordinator", "unreachable", "n2: No answer within 2 s."]),
            ("disk list", ["naa.6001405abcdef", "volume csv1", "9 GiB"]),
            ("disk list --extents", ["web/root", "1 GiB"]),
            ("disk init naa.6001405abcdef --label csv1 --force", ["is now the volume csv1"]),
            ("vm list", ["web", "running", "n1", "512 MiB"]),
            ("vm show web", ["52:54:00:12:34:56 on br0", "kernel /boot/vmlinuz", "Disk root"]),
            ("vm start web", ["web is running on n1."]),
            ("vm stop web --force", ["web is running."]),
            ("vm delete web --yes", ["web was deleted."]),
            ("vm backup web /srv", ["web was backed up to these files on n1:", "/srv/web-root.img"]),
            ("vm backup web --cancel", ["The backup of web was canceled."]),
            ("vm screen web", ["running on n1", "https://10.71.0.1:7061/#/machines/web/screen"]),
            ("migration list", ["completed", "2.35 s", "600 MiB"]),
            ("vm migrate web --to n2 --detach", ["is being migrated to n2"]),
            ("vm migrate web --cancel", ["The migration was cancelled; web runs on n1."]),
            ("cluster fencing --order agent", ["Order: agent, reservations", "n1    none", "fence_ipmilan  ip=192.0.2.7  set"]),
            ("node fencing n2 --remove", ["n2    fence_ipmilan"]),
            ("events notify", ["ops       error", "mail to anna@example.com via mail.example.com:587 (starttls)", "It answered 500."]),
            ("events notify ops", ["https://example.com/apus", "set"]),
            ("events notify ops --remove", ["Receiver ops was removed."]),
        ])
    func questions(line: String, texts: [String]) async throws {
        try await RunningServer.with { server in
            let arguments = line.split(separator: " ").map(String.init)
            let people = await CommandRun.apus(arguments, socket: server.socketPath)
            #expect(people.status == 0, "\(people.errors)")
            #expect(people.errors.isEmpty)
            for text in texts { #expect(people.output.contains(text), "\(people.output)") }
            let json = await CommandRun.apus(arguments + ["--json"], socket: server.socketPath)
            #expect(json.status == 0, "\(json.errors)")
            let value = try JSONSerialization.jsonObject(with: Data(json.output.utf8))
            #expect(value is [Any] || value is [String: Any])
        }
    }

    @Test(
        "A wrong command line ends with 2 and says how it is right",
        arguments: [
            ("vm migrate a/b --to n2", "a slash"), ("vm migrate web --to n2 --max-downtime 3", "300ms"),
            ("vm migrate web --to n2 --quick --post-copy", "--quick"), ("vm migrate web --cancel --to n2", "--cancel"), ("vm", "USAGE"),
            ("vm fly", "no command `apus vm fly`"), ("status", "no command `apus status`"), ("node list --socket /x --node n1", "not both"),
            ("disk init x", "--label"), ("completion tcsh", "tcsh"),
            ("node list --node n1:x", "10.71.0.2:7060"), ("node fencing n2 --agent sh", "fence_ipmilan"),
            ("node fencing n2 --agent fence_x --option password=p", "--password-file"), ("node fencing n2 --option ip=1", "--agent"),
            ("node fencing n2 --test --remove", "one of"), ("cluster fencing --order luck", "reservations, agent"),
            ("events notify --test", "Specify the receiver"), ("events notify ops --webhook ftp://x", "https://"),
            ("events notify ops --webhook http://a:b@x/", "the URL is displayed"), ("events notify ops --mail-server x", "--mail-from"),
            ("events notify ops --mail-server x --mail-from a@x --mail-to b", "anna@example.com"),
            ("events notify ops --mail-server x --mail-from a@x --mail-to b@x --user u", "--password-file"),
            ("events notify ops --severity loud", "information"), ("events notify ops --follow", "--follow"),
            ("vm console web --escape ]", "ctrl-a"), ("vm console web --escape ^m", "another key"), ("vm console web --json", "--json"),
            ("vm backup web /srv --plan nightly", "--plan"), ("backup restore web --in-place --as old", "--in-place"),
            ("vm backup web /srv --cancel", "--cancel"),
            ("vm screen web --listen 0.0.0.0:5901", "ssh -L"), ("vm screen web --open --listen 5901", "not both"),
        ])
    func usage(line: String, text: String) async throws {
        let run = await CommandRun.apus(line.split(separator: " ").map(String.init), socket: "/tmp/apus-api-none")
        if line == "vm" {
            // A group without a command shows its help.
            #expect(run.status == 0)
            #expect(run.output.contains(text))
        } else {
            #expect(run.status == 2, "\(run.errors)")
            #expect(run.errors.hasPrefix("apus: ") && run.errors.contains(text), "\(run.errors)")
            #expect(run.output.isEmpty)
        }
    }

    @Test("The password of a fence device comes from standard input and is shown nowhere; a node that cannot use the device is a failure")
    func fenceDevice() async throws {
        try await RunningServer.with { server in
            let words = ["node", "fencing", "n2", "--agent", "fence_ipmilan", "--option", "ip=192.0.2.7", "--password-file", "-"]
            for form in [[], ["--json"]] {
                let run = await CommandRun.apus(words + form, socket: server.socketPath, input: "topsecret\n")
                #expect(run.status == 0 && !(run.output + run.errors).contains("topsecret"), "\(run)")
            }
            #expect(
                await server.node.received([
                    FenceDeviceRequest(device: Samples.fenceDevice), FenceDeviceRequest(device: Samples.fenceDevice),
                ]))
            let empty = await CommandRun.apus(words, socket: server.socketPath)
            #expect(empty.status == 1 && empty.errors.contains("There is no password in standard input."))
            let test = await CommandRun.apus(["node", "fencing", "n2", "--test"], socket: server.socketPath)
            #expect(
                test.status == 1 && test.output.contains("n1           on") && test.errors.contains("n2 would not be able to power off n2"),
                "\(test)")
        }
    }

    @Test("A receiver's secret comes from standard input and is shown nowhere; one that some node cannot reach is a failure")
    func receivers() async throws {
        try await RunningServer.with { server in
            let socket = server.socketPath
            let hook = ["events", "notify", "ops", "--webhook", "https://example.com/apus", "--secret-file", "-", "--severity", "error"]
            let mail = [
                "events", "notify", "admins", "--mail-server", "mail.example.com", "--mail-from", "apus@example.com", "--mail-to",
                "anna@example.com", "--user", "apus", "--password-file", "-",
            ]
            for words in [hook, mail + ["--json"]] {
                let run = await CommandRun.apus(words, socket: socket, input: "topsecret\n")
                #expect(run.status == 0 && !(run.output + run.errors).contains("topsecret"), "\(run)")
            }
            let change = await CommandRun.apus(["events", "notify", "ops", "--severity", "information"], socket: socket)
            #expect(change.status == 0, "\(change)")
            var gentler = Samples.receiver
            (gentler.secret, gentler.leastSeverity) = (nil, .information)
            let requests = [
                SetReceiverRequest(receiver: Samples.receiver), SetReceiverRequest(receiver: Samples.mailReceiver),
                SetReceiverRequest(receiver: gentler, keepsSecret: true),
            ]
            #expect(await server.node.received(requests))
            let test = await CommandRun.apus(["events", "notify", "ops", "--test"], socket: socket)
            #expect(test.status == 1 && test.output.contains("204 No Content") && test.errors.contains("while n2 leads"), "\(test)")
        }
    }

    @Test("Errors go to standard error with the node that says so, and end with 1")
    func errors() async throws {
        try await RunningServer.with { server in
            await server.node.fail(with: Samples.error)
            for line in ["vm list", "vm start web", "vm migrate web --to n2", "vm list --json"] {
                let run = await CommandRun.apus(line.split(separator: " ").map(String.init), socket: server.socketPath)
                #expect(run.status == 1)
                #expect(run.errors == "apus: n1: web already runs on n2.\n")
                #expect(run.output.isEmpty)
            }
        }
        let run = await CommandRun.apus(["vm", "list"], socket: "/tmp/apus-api-none")
        #expect(run.status == 1)
        #expect(run.errors.contains("systemctl status apusd"))
    }

    @Test("A migration is followed to its end; the cost is printed")
    func migrate() async throws {
        try await RunningServer.with { server in
            async let run = CommandRun.apus(
                [
                    "vm", "migrate", "web", "--to", "n2", "--max-downtime", "250ms", "--bandwidth", "1Gbit", "--post-copy",
                    "--no-auto-converge",
                ],
                socket: server.socketPath)
            #expect(await server.node.waitForFollowers(1))
            await server.node.finishStreams()
            let (status, output, errors) = await run
            #expect(status == 0)
            #expect(output.contains("Visible gap       52 ms"), "\(output)")
            #expect(errors.contains("pass 2, 256 MiB left at 100 MiB/s"), "\(errors)")
            #expect(errors.contains("The guest is slowed down."))
            #expect(await server.node.received([Samples.order, Samples.id]))
        }
    }

    @Test("A migration that fails ends with 1 and the reason")
    func failedMigration() async throws {
        var ended = Samples.endedMigration
        ended.record?.outcome = .failed
        ended.record?.message = "n2 went away; web runs on n1."
        let last = ended
        try await RunningServer.with { server in
            async let run = CommandRun.apus(["vm", "migrate", "web", "--to", "n2", "--json"], socket: server.socketPath)
            #expect(await server.node.waitForFollowers(1))
            await server.node.finishStreams(with: last)
            let (status, output, errors) = await run
            #expect(status == 1)
            #expect(errors == "apus: n2 went away; web runs on n1.\n")
            let printed = try APICoding.decoder.decode(MigrationStatus.self, from: Data(output.utf8))
            #expect(printed == last)
        }
    }

    @Test("Ctrl-C cancels the migration and waits for its end")
    func interrupt() async throws {
        try await RunningServer.with { server in
            let run = await CommandRun.apus(
                ["vm", "migrate", "web", "--to", "n2"], socket: server.socketPath, interruptAfter: "pass 2")
            #expect(run.status == 1)
            #expect(run.errors.contains("Canceling the migration"), "\(run.errors)")
            #expect(run.errors.hasSuffix("apus: The migration was cancelled; web runs on n1.\n"), "\(run.errors)")
            #expect(await server.node.asked.last == "DELETE /v1/machines/{name}/migration")
        }
    }

    @Test("Two quick Ctrl-C do not lose the cancellation")
    func interruptTwice() async throws {
        try await RunningServer.with { server in
            let run = await CommandRun.apus(
                ["vm", "migrate", "web", "--to", "n2"], socket: server.socketPath, interruptAfter: "pass 2", "Canceling the migration")
            #expect(run.status == 1)
            #expect(await server.node.asked.last == "DELETE /v1/machines/{name}/migration", "\(run)")
        }
    }

    /// Runs a command and sends it SIGINT while the node holds its first request.
    private static func interruptFirstRequest(
        of command: String, on server: RunningServer
    ) async throws -> (status: Int32, output: String, errors: String) {
        let trigger = server.folder + "/interrupt"
        let wait = "until [ -e \(trigger) ]; do [ -d \(server.folder) ] || exit; sleep 0.05; done"
        await server.node.holdNextCall()
        async let run = CommandRun.shell("(\(wait); kill -INT $$; rm \(trigger)) & exec \(command)", socket: server.socketPath)
        try await server.node.waitForHeldCall()
        try Data().write(to: URL(filePath: trigger))
        try await requireEventually(within: 120, every: 5) { !FileManager.default.fileExists(atPath: trigger) }
        // The command normally handles the signal during this pause. The result is the same if it does so later.
        try await Task.sleep(for: .milliseconds(300))
        await server.node.releaseCall()
        return await run
    }

    @Test("Ctrl-C while the node still takes the order cancels what it begins")
    func interruptEarly() async throws {
        try await RunningServer.with { server in
            let (_, _, errors) = try await Self.interruptFirstRequest(of: "apus vm migrate web --to n2", on: server)
            #expect(errors.hasSuffix("apus: The migration was cancelled; web runs on n1.\n"), "\(errors)")
            #expect(await server.node.asked.contains("DELETE /v1/machines/{name}/migration"))
        }
    }

    @Test("Ctrl-C ends a backup, also while the order is on its way, and waits until the node says so")
    func interruptBackup() async throws {
        try await RunningServer.with { server in
            await server.node.holdBackups()
            // While the request is held, the node has no backup to cancel.
            let (status, output, errors) = try await Self.interruptFirstRequest(of: "apus vm backup web /srv", on: server)
            #expect(status == 1 && output.isEmpty, "\(output)")
            let notice = "Canceling the backup. Press Ctrl-C again to exit without waiting."
            #expect(errors == "\(notice)\napus: The backup of web was ended by anna.\n")
        }
    }

    @Test("A node service that goes away for a moment does not end the command")
    func restart() async throws {
        let folder = try TemporaryPath.directory("api", in: "/tmp")
        let keep = folder.path + "/keep"
        try FileManager.default.createDirectory(atPath: keep, withIntermediateDirectories: false)
        let run = Task {
            await poll(within: .seconds(120), every: .milliseconds(10)) { FileManager.default.fileExists(atPath: keep + "/apusd.sock") }
            return await CommandRun.apus(["vm", "migrate", "web", "--to", "n2"], socket: keep + "/apusd.sock")
        }
        try await RunningServer.with(in: keep) { server in
            let hasFollower = await server.node.waitForFollowers(1)
            #expect(hasFollower)
        }
        try FileManager.default.createDirectory(atPath: keep, withIntermediateDirectories: false)
        try await RunningServer.with(in: keep) { server in
            #expect(await server.node.waitForFollowers(1))
            await server.node.finishStreams()
            let (status, output, errors) = await run.value
            #expect(status == 0, "\(errors)")
            #expect(output.contains("completed"))
        }
    }

    @Test("A plan that is refused or would not converge ends with 1")
    func plan() async throws {
        try await RunningServer.with { server in
            let run = await CommandRun.apus(["vm", "migrate", "web", "--to", "n2", "--plan"], socket: server.socketPath)
            #expect(run.status == 1)
            #expect(run.errors.isEmpty)
            for text in ["about 900 ms", "The migration would be rejected:", "n2 has no bridge br0."] { #expect(run.output.contains(text)) }
            #expect(await server.node.asked == ["POST /v1/machines/{name}/migration-plan"])
        }
    }

    @Test("A definition is read from a file or from standard input; problems name their line")
    func create() async throws {
        try await RunningServer.with { server in
            let definition = "name: web\nmemory: 512 MiB\ndisks:\n  - name: root\n    size: 1 GiB\n"
            let file = server.folder + "/web.yaml"
            try Data(definition.utf8).write(to: URL(fileURLWithPath: file))
            let fromFile = await CommandRun.apus(
                ["vm", "create", file, "--volume", "csv1", "--image", "/srv/a.raw"], socket: server.socketPath)
            #expect(fromFile.status == 0, "\(fromFile.errors)")
            #expect(fromFile.output.contains("apus vm start web"))
            let fromInput = await CommandRun.apus(["vm", "create", "-"], socket: server.socketPath, input: definition)
            #expect(fromInput.status == 0, "\(fromInput.errors)")
            let wrong = await CommandRun.apus(["vm", "create", "-"], socket: server.socketPath, input: "name: web\nmemory: much\n")
            #expect(wrong.status == 1)
            #expect(wrong.errors.contains("standard input:2"), "\(wrong.errors)")
            let missing = await CommandRun.apus(["vm", "create", "/tmp/apus-api-none.yaml"], socket: server.socketPath)
            #expect(
                missing.errors.hasPrefix("apus: /tmp/apus-api-none.yaml cannot be read: there is no such file. `apus vm create --help`"))
            let endless = await CommandRun.apus(["vm", "create", "/dev/zero"], socket: server.socketPath)
            #expect(endless.status == 1)
            let creation = ["POST /v1/vm-settings/check", "POST /v1/machines"]
            #expect(await server.node.asked == creation + creation)
        }
    }

    @Test("Completion scripts are valid, and complete names from the node service", arguments: ["bash", "zsh", "fish"])
    func completion(shell: String) async throws {
        let run = await CommandRun.apus(["completion", shell], socket: "/tmp/apus-api-none")
        #expect(run.status == 0)
        #expect(run.output.contains("migrate"))
        if shell == "bash" {
            let check = await CommandRun.run("/bin/bash", ["-n"], input: run.output)
            #expect(check.status == 0, "\(check.text)")
            try await RunningServer.with { server in
                let script =
                    run.output + "\nCOMP_WORDS=(apus vm start ''); COMP_CWORD=3; COMP_LINE='apus vm start '; COMP_POINT=14; "
                    + "_apus; echo \"found: ${COMPREPLY[*]}\"\n"
                let path = buildDirectory + ":/usr/bin:/bin"
                let completed = await CommandRun.run(
                    "/bin/bash", [], environment: ["APUS_SOCKET": server.socketPath, "PATH": path], input: script)
                #expect(completed.text.contains("found: web"), "\(completed.text)")
            }
        }
    }

    @Test("Every command has help with an example")
    func help() async throws {
        let commands = [
            "", "vm", "vm list", "vm show", "vm create", "vm start", "vm stop", "vm delete", "vm migrate", "migration", "migration list",
            "node",
            "node list", "node fencing", "cluster fencing", "events", "events notify", "disk", "disk list", "disk init", "completion",
            "version",
        ]
        for command in commands {
            let run = await CommandRun.apus(command.split(separator: " ").map(String.init) + ["--help"], socket: "")
            #expect(run.status == 0)
            #expect(run.output.contains("EXAMPLE") && run.output.contains("  apus "), "\(command)")
        }
    }
}
