import ClusterAPI
import ClusterModel
import Foundation
import Lab
import NodeClient
import Testing
import Validation

@testable import ClusterTesting

/// Runs the commands of the manual's first pages as a reader would: in the order of the index, and in one lab until a page starts another.
/// Each command must print what its page shows.
@Suite("The tutorials", .serialized, .enabled(if: geteuid() == 0, "The lab needs root."))
struct FirstClusterTests {
    /// For what a reader looks at again until it is there; a guest that boots on a busy machine takes longest.
    private static let patience = 120.0

    @Test("Two fresh nodes become a cluster whose VM survives a power cut, and which then deploys VMs", .timeLimit(.minutes(6)))
    func play() async throws {
        try await follow(["first-cluster.md", "templates.md"]) { page in
            guard page.name == "first-cluster.md" else { return }
            try #require(page.steps.count > 10)
            let client = try await Lab.open(prefix: labPrefix.own).node("n1").client.waiting(.seconds(60))
            try await checkValidation(client)
            try await checkJournal(client)
            await client.close()
        }
    }

    @Test("A single server backs up its VM and expands into a cluster", .timeLimit(.minutes(6)))
    func singleServer() async throws { try await follow(["single-server.md"]) }

    /// Plays the pages of one lab in one directory, and calls `check` after each page.
    private func follow(_ names: [String], check: (PlayedPage) async throws -> Void = { _ in }) async throws {
        let groups = try PlayedPage.groupedByLab()
        try #require(groups.count == 2, "Each lab of the manual needs a test in this suite.")
        let pages = try #require(groups.first { $0.map(\.name) == names }, "The index has these labs: \(groups.map { $0.map(\.name) })")
        // A local volume cannot be in /tmp if that is a tmpfs.
        let folder = URL(filePath: "/var/tmp/apus-tutorial-\(UUID())")
        try FileManager.default.createDirectory(at: folder, withIntermediateDirectories: true)
        defer { try? FileManager.default.removeItem(at: folder) }
        try await TestLab.run(prefix: labPrefix.own) {
            for page in pages {
                try #require(page.files.count == 1, "\(page.name)")
                for (name, text) in page.files { try Data(text.utf8).write(to: folder.appending(path: name)) }
                try await play(page.steps, in: folder)
                try await check(page)
            }
        }
    }

    private func play(_ steps: [PlayedPage.Step], in folder: URL) async throws {
        var token = ""
        for step in steps {
            let command = step.command.replacing("TOKEN", with: token)
            // Who looks may look again; an order is given once.
            let isLook = step.command.contains(/^apus \w+ (list|status|console)|^apus events/)
            var output = ""
            var missing: String?
            let began = ContinuousClock.now
            _ = try await eventually(within: isLook ? Self.patience : 0, every: 300) {
                output = try Self.run(command, at: step.place, in: folder)
                missing = step.missing(in: output)
                return missing == nil
            }
            if let missing { throw Unexpected("\(step) does not show \"\(missing)\", but:\n\(output)") }
            Timetable.note("\(step)", after: ContinuousClock.now - began)
            if step.command == "apus node token" {
                token = output.split(whereSeparator: \.isNewline).first { $0.hasPrefix("apus1") }.map(String.init) ?? ""
            }
        }
    }

    /// Runs a command as the page has it; only the lab has another name, so that it does not meet somebody's own.
    private static func run(_ command: String, at place: String, in folder: URL) throws -> String {
        let tools = try LabTools.find()
        let programs = (tools.apusd as NSString).deletingLastPathComponent
        let path = ProcessInfo.processInfo.environment["PATH"] ?? ""
        // Neither the working directory nor the build directory has to be inside the checkout, so the programs cannot search for Lab/.
        var words = ["PATH=\(programs):\(path)", "APUS_LAB=\(tools.scripts)", "timeout", "--kill-after=10", "120"]
        if place == "lab" {
            let named = command.replacing("apus lab up", with: "apus lab up --prefix \(labPrefix.own) --owner \(getpid())")
                .replacing(/apus lab (kill|power-on|down)/) { "\($0.0) --prefix \(labPrefix.own)" }
            words += ["bash", "-c", named]
        } else {
            // There is no terminal on which somebody could leave the console.
            let patient = command.hasPrefix("apus vm console") ? command + " --timeout 2s" : command
            words += ["apus", "lab", "exec", "--prefix", labPrefix.own, place, "--", "bash", "-c", patient]
        }
        let output = Pipe()
        let process = try startProgram(
            ["/usr/bin/env"] + words, directory: folder.path, input: FileHandle.nullDevice, output: output, errors: output)
        let text = String(decoding: output.fileHandleForReading.readDataToEndOfFile(), as: UTF8.self)
        process.waitUntilExit()
        if process.terminationStatus != 0 { throw Unexpected("\(place)# \(command) ended with \(process.terminationStatus):\n\(text)") }
        return text
    }

    /// On good disks each test of reservations has something to say of each disk and node.
    private func checkValidation(_ client: NodeClient) async throws {
        let run = try await client.call(Endpoints.validationReport, try #require(try await client.call(Endpoints.keptReports).first).id)
        let tests = [
            "register", "reserve", "conflict", "preempt", "preempt-and-abort", "clear", "persistence", "arbitration", "defence", "contest",
            "failover", "simultaneous-failover", "fenced-writes", "registration-limit",
        ]
        for test in tests {
            let result = try #require(run.results.first { $0.id.description == "storage/\(test)" })
            // A machine that does other things beside may be slow, which is a warning.
            #expect(result.verdict == .pass || result.verdict == .warning, "\(test): \(result.findings.map(\.reason))")
            let disks = Dictionary(grouping: result.findings.filter { $0.subject.disk != nil }) { $0.subject.disk }
            #expect(disks.count == 3, "\(test)")
            // The registration limit is a property of the disk, not of a node.
            for (disk, findings) in disks where result.verdict == .pass && test != "registration-limit" {
                #expect(Set(findings.compactMap(\.subject.node)).count == 2, "\(test) on \(String(describing: disk))")
            }
        }
        // tgt fences by a reset.
        let fenced = run.results.first { $0.id.name == "preempt-and-abort" }?.findings.flatMap(\.figures).filter { $0.name == "Fenced by" }
        #expect(Set(fenced?.map(\.value) ?? []) == [.text("PREEMPT and LOGICAL UNIT RESET")])
    }

    /// The guest counted on its disk, on one node after the other: nothing may be missing, and never two have written.
    private func checkJournal(_ client: NodeClient) async throws {
        let lab = try await Lab.open(prefix: labPrefix.own)
        let name = VMName(unchecked: "web1")
        _ = try await client.stopMachine(name, force: true)
        let machine = try await client.machine(name).machine
        // Snapshots need a thin disk, and the web console needs a display.
        #expect(machine.definition.vnc && machine.definition.disks[0].isThin == true)
        let image = try lab.scratchFolder() + "/system.qcow2"
        try await LabVolumes(lab, volumes: client.disks()).read(machine.extents(of: "system")).write(to: URL(filePath: image))
        let journal = try await lab.journalReport(image: image)
        #expect(journal.good && journal.boots == 2, "\(journal)")
    }
}
