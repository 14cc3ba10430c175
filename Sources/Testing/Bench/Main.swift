import ArgumentParser
import Executors
import Foundation
import Lab
import Synchronization

/// `apus-bench`: how Apus compares, measured side by side on this machine.
@main
struct Main: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "apus-bench",
        abstract: "Benchmark Apus against comparable tools in labs on this host.",
        discussion: """
            Requires root. The comparisons also require libvirt and etcd, which `make bench` installs. The program creates labs, prints a \
            table and can write the results as JSON. It removes the labs when it exits, even after a failure. Example:
              apus-bench --only live-idle-512M --only commit-1k --runs 9
            """)

    @Option(help: ArgumentHelp("Run this benchmark instead of the default set: \(Benchmark.names).", valueName: "name"))
    var only: [String] = []
    @Option(help: "The number of pairs or runs, 1 to 100. A verdict needs at least 6. (default: depends on the benchmark)")
    var runs: Int?
    @Option(help: ArgumentHelp("Write the results to this file.", valueName: "file")) var output: String?
    @Option(
        help: ArgumentHelp("Compare with the programs of another commit in this directory, instead of the peer.", valueName: "directory"))
    var baseline: String?
    @Flag(help: "Print the names of all benchmarks and exit.") var list = false
    @Flag(help: "Print the names of the default benchmarks and exit.") var listDefaults = false

    func validate() throws {
        if let runs, !(1...100).contains(runs) { throw ValidationError("--runs must be 1 to 100.") }
        for name in only where Benchmark(rawValue: name) == nil {
            throw ValidationError("There is no benchmark \"\(name)\". Available benchmarks: \(Benchmark.names).")
        }
        let comparable = Benchmark.comparable.map(\.rawValue)
        if baseline != nil, let name = only.first(where: { !comparable.contains($0) }) {
            throw ValidationError("\(name) cannot compare two commits. Use one of: \(comparable.joined(separator: ", ")).")
        }
    }

    func run() async throws {
        if list || listDefaults {
            for benchmark in list ? Benchmark.allCases : Benchmark.defaults { print(benchmark.rawValue) }
            return
        }
        guard geteuid() == 0 else { throw ValidationError("The labs need root. Use sudo.") }
        let defaults = Benchmark.defaults.filter { baseline == nil || Benchmark.comparable.contains($0) }
        let wanted = only.isEmpty ? defaults : only.compactMap(Benchmark.init(rawValue:))
        let work = Task { try await measure(wanted) }
        let watch = Task {
            await StopSignal.wait()
            work.cancel()
        }
        defer { watch.cancel() }
        let outcome = await work.result
        // In a task of its own, which no signal cancels.
        let cleaning = await Task { try await Self.removeLabs() }.result
        if case .failure(let error) = cleaning { say("Failed to remove the labs: \(error)") }
        guard try outcome.get() else { throw ExitCode(1) }
        try cleaning.get()
    }

    private static func removeLabs() async throws {
        for prefix in Stage.prefixes { try await LabBuilder.down(prefix: prefix) }
    }

    /// - Returns: Whether everything could be measured; not whether the goals were met, which the table tells.
    private func measure(_ wanted: [Benchmark]) async throws -> Bool {
        var settings = StageSettings(tools: try LabTools.find(), requestedRuns: runs, progress: { say($0) })
        if let baseline {
            // The lab and its client stay those of this commit.
            settings.baseline = settings.tools
            settings.baseline?.apusd = URL(filePath: baseline).appending(path: "apusd").path
        }
        var report = Report(rows: [])
        var failed: [Benchmark] = []
        var machine = Machine()
        let cpuBefore = try CPUTimes()
        for stage in Stage.allCases {
            let part = wanted.filter { $0.stage == stage }
            guard !part.isEmpty else { continue }
            // Of the stage before, or of a run that was killed.
            try await Self.removeLabs()
            if stage != .rules, stage != .stream { say("building labs") }
            do {
                try await stage.run(
                    part, settings, note: { if !machine.notes.contains($0) { machine.notes.append($0) } },
                    measure: { benchmark, rows in
                        do { report.rows += try await rows() } catch  where !Task.isCancelled {
                            failed.append(benchmark)
                            say("\(benchmark.rawValue) failed: \(error)")
                        }
                    })
            } catch  where !Task.isCancelled {
                failed += part
                say("\(part.map(\.rawValue).joined(separator: ", ")) failed: \(error)")
            }
        }
        report.notes = machine.notes
        report.stealPercent = try CPUTimes().steal(since: cpuBefore).rounded()
        if let output { try report.write(to: output) }
        print("\n\(machine.line); \(shortNumber(report.stealPercent)) % steal time\n\n\(report.table)\n")
        return failed.isEmpty
    }
}

/// Ctrl-C and SIGTERM, so that the labs are taken down.
private enum StopSignal {
    private static let isReceived = Atomic(false)

    /// Returns when one of them came, or when cancelled.
    ///
    /// With a handler, not by ignoring them: programs inherit what is ignored, and those of the lab shall end at SIGTERM.
    static func wait() async {
        for number in [SIGINT, SIGTERM] { signal(number) { _ in StopSignal.isReceived.store(true, ordering: .relaxed) } }
        await poll(within: nil, every: .milliseconds(100)) { isReceived.load(ordering: .relaxed) }
    }
}

/// Progress goes beside the result.
private func say(_ line: String) { FileHandle.standardError.write(Data((line + "\n").utf8)) }
