import ClusterAPI
import ClusterModel
import DurableFiles
import Foundation
import KernelDisks
import Processes

/// This host's part when all hosts are updated. `host-update` of the package apus-node does the work in a unit of its own, which outlives this service,
/// because the new packages restart it, and goes on after a power cut. They talk through files in one folder:
///
/// - `order`: what is to be done, while it is not.
/// - `phase`: how far that is.
/// - `log`, `outlook`: what happened, and what a look has found out about the next release.
/// - `plan`: the packages that are due.
package struct HostPackages: HostOperations {
    private static let program = "/usr/lib/apus/host-update"
    private static let unit = "apus-host-update.service"
    private let folder: String
    private let node: NodeName

    package init(_ configuration: NodeSettings) {
        folder = configuration.directories.state + "/host-update"
        node = configuration.node
    }

    package func hostUpdate() async throws(APIError) -> HostUpdate {
        guard let before = Stored(in: folder) else { return HostUpdate(update: nil, phase: .current) }
        var host = HostUpdate(update: before.update, phase: before.phase)
        if try await isAtWork() {
            // What it has noted last may be the end. But an order that came before it has ended would be lost.
            host.phase = [.installing, .installed].contains(before.phase) ? .installing : .looking
        } else if [.looking, .installing].contains(before.phase),
            // It may have ended in between.
            let now = Stored(in: folder)
        {
            host.phase = now == before ? .failed : now.phase
            if now == before { host.problem = "The update was interrupted on \(node)." }
        }
        if host.phase == .due, let outlook = text("outlook") {
            host.outlook = UpgradeOutlook(reading: outlook)
            if host.outlook == nil { (host.phase, host.problem) = (.failed, "Cannot parse \(folder)/outlook on \(node).") }
        }
        if host.phase == .due { host.dueQEMUVersion = text("plan").flatMap(Self.qemuVersion) }
        if host.phase == .due, text("plan").map(Self.isQEMUOnly) == true { host.isQEMUOnly = true }
        if host.phase == .installed {
            let before = text("failed-services")?.split(separator: "\n").map(String.init) ?? []
            host.failedServices = try await failedServices().filter { !before.contains($0) }
        }
        if [.installed, .current].contains(host.phase) {
            host.missingPath = Self.missingPath(since: text("paths") ?? "", now: Self.pathCounts)
        }
        if host.phase == .failed, host.problem == nil { host.problem = lastWords }
        let restart = text("restart")?.split(separator: " ")
        // Once for each update: a host may be set to start another kernel than the newest.
        if restart?.first.map(String.init) == before.update.uuidString {
            if restart?.last.map(String.init) == Self.boot { host.phase = .restarting }
        } else {
            host.needsRestart = Self.awaitsRestart
        }
        return host
    }

    package func work(_ order: HostWork) async throws(APIError) {
        guard FileManager.default.isExecutableFile(atPath: Self.program) else {
            throw APIError(
                .refused, "\(node) was not installed from packages: \(Self.program) is missing. Update the host manually.", node: node)
        }
        let words: [String]
        switch order.action {
        case .look, .install:
            if order.action == .install { try write(try await failedServices().joined(separator: "\n"), to: "failed-services") }
            if order.action == .look { try write(Self.pathCounts.map { "\($1) \($0)\n" }.joined(), to: "paths") }
            let lines = [order.update.uuidString, order.action.rawValue, order.release ?? "", order.packages ?? ""]
            try write(lines.joined(separator: "\n") + "\n", to: "order")
            // Before it begins: the next who looks must not order it again.
            let phase: HostUpdate.Phase = order.action == .look ? .looking : .installing
            try write("\(order.update.uuidString) \(phase.rawValue)", to: "phase")
            words = ["systemctl", "start", Self.unit]
        case .restart:
            try write("\(order.update.uuidString) \(Self.boot)", to: "restart")
            words = ["systemctl", "--no-block", "reboot"]
        }
        let answer = try await run(words)
        guard answer.isSuccess else { throw APIError(.failed, "\(words[0]) failed on \(node): \(answer.text)", node: node) }
    }

    /// The upstream version of QEMU that the output of `apt-get -s` installs; nil if it installs none.
    static func qemuVersion(inPlan plan: String) -> String? {
        guard let line = plan.split(separator: "\n").first(where: { $0.hasPrefix("Inst qemu-system-x86 ") }) else { return nil }
        return line.firstMatch(of: /\((?:[0-9]+:)?([0-9]+(?:\.[0-9]+)+)/).map { String($0.1) }
    }

    /// Whether the output of `apt-get -s` installs packages of QEMU, and changes nothing else.
    static func isQEMUOnly(plan: String) -> Bool {
        let changes = plan.split(separator: "\n").filter { $0.hasPrefix("Inst ") || $0.hasPrefix("Remv ") }
        return !changes.isEmpty && changes.allSatisfy { $0.hasPrefix("Inst qemu-") }
    }

    /// The number of working paths of each shared disk, by its worldwide name.
    private static var pathCounts: [String: Int] {
        Dictionary(KernelDisk.all().map { ($0.name, $0.workingPathCount()) }, uniquingKeysWith: +)
    }

    /// A disk that has fewer paths than before the update. The coordinator checks for volumes that are missing entirely.
    ///
    /// - Parameters:
    ///   - before: One line for each disk: the number of paths and the name.
    ///   - now: The current number of paths, by name.
    static func missingPath(since before: String, now: [String: Int]) -> String? {
        before.split(separator: "\n").compactMap { line -> String? in
            let fields = line.split(separator: " ", maxSplits: 1).map(String.init)
            guard fields.count == 2, let expected = Int(fields[0]), let found = now[fields[1]] else { return nil }
            return found < expected ? fields[1] : nil
        }.min()
    }

    private func isAtWork() async throws(APIError) -> Bool {
        let answer = try await run(["systemctl", "is-active", Self.unit])
        // Warnings may come before it.
        switch answer.text.split(separator: "\n").last {
        case "active", "activating", "deactivating": return true
        case "inactive", "failed": return false
        default: throw silence(answer.text)
        }
    }

    /// systemd gives no answer while it replaces itself, as it does in many an update. That says nothing about its units.
    private func silence(_ words: String) -> APIError {
        APIError(.unreachable, "systemd on \(node) does not respond: \(words)", node: node)
    }

    /// The names of units that have failed, and were not started since.
    private func failedServices() async throws(APIError) -> [String] {
        let list = try await run(["systemctl", "list-units", "--state=failed", "--plain", "--no-legend"])
        guard list.isSuccess else { throw silence(list.text) }
        return list.text.split(separator: "\n").compactMap { $0.split(separator: " ").first.map(String.init) }
    }

    /// What the program has noted last.
    private struct Stored: Hashable {
        var update: UUID
        var phase: HostUpdate.Phase
        init?(in folder: String) {
            let words = (try? String(contentsOfFile: folder + "/phase", encoding: .utf8))?.split(whereSeparator: \.isWhitespace)
            guard let words, words.count == 2, let id = UUID(uuidString: String(words[0])),
                let phase = HostUpdate.Phase(rawValue: String(words[1]))
            else { return nil }
            (update, self.phase) = (id, phase)
        }
    }

    private func write(_ text: String, to file: String) throws(APIError) {
        do {
            try FileManager.default.createDirectory(atPath: folder, withIntermediateDirectories: true)
            try DurableFile.replace(folder + "/" + file, with: Array(text.utf8))
        } catch { throw APIError(.failed, "\(folder)/\(file) cannot be written: \(error)", node: node) }
    }

    private func text(_ file: String) -> String? { try? String(contentsOfFile: folder + "/" + file, encoding: .utf8) }

    /// apt-get(8) marks what went wrong.
    private var lastWords: String {
        let lines = (text("log") ?? "").split(separator: "\n").map(String.init)
        let errors = lines.filter { $0.hasPrefix("E: ") || $0.hasPrefix("dpkg: error") }
        let words = (errors.isEmpty ? Array(lines.suffix(3)) : errors).joined(separator: " ")
        return "Packages cannot be installed on \(node): \(words.isEmpty ? "see \(folder)/log on that host." : words)"
    }

    /// proc(5).
    private static var boot: String { HostFacts.line(of: "/proc/sys/kernel/random/boot_id") ?? "" }

    /// Debian's link to the newest kernel names another one than runs, or a package has asked for a restart.
    private static var awaitsRestart: Bool {
        if FileManager.default.fileExists(atPath: "/run/reboot-required") { return true }
        guard let running = HostFacts.line(of: "/proc/sys/kernel/osrelease") else { return false }
        let links = ["/vmlinuz", "/boot/vmlinuz"].compactMap { try? FileManager.default.destinationOfSymbolicLink(atPath: $0) }
        return links.contains { !$0.hasSuffix("vmlinuz-" + running) }
    }

    private func run(_ words: [String]) async throws(APIError) -> ProgramResult {
        do { return try await Program(words, timeout: .seconds(20)).run() } catch {
            throw APIError(.failed, "\(words[0]) cannot be run on \(node): \(error)", node: node)
        }
    }
}

extension HostPackages {
    /// The endpoints that this component handles.
    package static let routes: [Route<HostPackages>] = [
        Route(Endpoints.hostUpdate) { service, _ in try await service.hostUpdate() },
        Route(Endpoints.workOnHost) { try await $0.work($1.body) },
    ]
}
