import ClusterModel
import FenceAgents
import Foundation
import TestSupport
import Testing

/// Programs of ours in the place of Debian's: what goes in, what comes out, and that nothing stays behind.
@Suite("Fence agents", .timeLimit(.minutes(1)))
struct FenceAgentTests {
    private static let device = FenceDevice(
        agent: "fence_test", options: ["ip": "192.0.2.7", "lanplus": "1"], password: Secret("top=secret"))

    /// Runs a shell script as the agent `fence_test`.
    private func with(_ script: String, _ body: (FenceAgent, String) async throws -> Void) async throws {
        let folder = try TemporaryPath.directory("fence")
        let path = folder.path + "/fence_test"
        try writeScript("#!/bin/sh\ncd \(folder)\ncat >input\n\(script)\n", to: path)
        try await body(FenceAgent("fence_test", folder: folder.path), folder.path)
    }

    @Test("It gets its options as lines of input, and nothing on its command line")
    func input() async throws {
        try await with(#"tr '\0' ' ' </proc/$$/cmdline >words; exit 2"#) { agent, folder in
            #expect(try await agent.power(at: Self.device) == .off)
            let input = try String(contentsOfFile: folder + "/input", encoding: .utf8)
            #expect(input == "action=status\nip=192.0.2.7\nlanplus=1\npassword=top=secret\n")
            #expect(try String(contentsOfFile: folder + "/words", encoding: .utf8) == "/bin/sh \(folder)/fence_test ")
        }
    }

    @Test(
        "A host counts as off only when the order succeeded and the device says so afterwards",
        arguments: [(0, 2, true), (0, 0, false), (0, 1, false), (1, 2, false), (2, 2, false)])
    func proof(order: Int, status: Int, isProof: Bool) async throws {
        try await with("grep -q action=off input && exit \(order); exit \(status)") { agent, _ in
            var isOff = true
            do { try await agent.switchOff(at: Self.device) } catch { isOff = false }
            #expect(isOff == isProof)
        }
    }

    @Test("What it says last is the reason, without the password")
    func reason() async throws {
        try await with("echo 'a warning' >&2; echo '2026-01-31 12:00:00,1 ERROR: no way in with top=secret' >&2; echo >&2; exit 1") {
            agent, _ in
            await #expect(throws: FenceAgentError.failed(agent: "fence_test", action: "status", reason: "no way in with redacted")) {
                try await agent.power(at: Self.device)
            }
        }
    }

    @Test("One that never ends is killed when nobody waits for it any more, with all that it started")
    func cancelled() async throws {
        try await with("trap '' TERM; sh -c 'trap \"\" TERM; echo $$ >child; sleep 50' & echo $$ >self; wait") { agent, folder in
            let task = Task { try await agent.power(at: Self.device) }
            let files = [folder + "/self", folder + "/child"]
            var processes: [Int32] = []
            try await requireEventually(within: 60, every: 20) {
                processes = files.compactMap { try? String(contentsOfFile: $0, encoding: .utf8) }.compactMap { Int32($0.dropLast()) }
                return processes.count == 2
            }
            task.cancel()
            await #expect(throws: FenceAgentError.self) { try await task.value }
            // Their parent is gone; whoever is theirs now may take a moment to bury them.
            for process in processes { #expect(try await isGone(process)) }
        }
    }

    @Test("One that talks without end is stopped")
    func talkative() async throws {
        try await with("yes") { agent, _ in
            await #expect(throws: FenceAgentError.self) { try await agent.power(at: Self.device) }
        }
    }

    private func isGone(_ process: Int32) async throws -> Bool {
        try await eventually(within: 4, every: 20) {
            (try? String(contentsOfFile: "/proc/\(process)/stat", encoding: .utf8))?.contains(") Z ") ?? true
        }
    }

    @Test("Debian's agent tells its options, and reaches an IPMI simulator")
    func ipmi() async throws {
        let agent = FenceAgent("fence_ipmilan")
        #expect(try await agent.options().contains("ipport"))
        try await IPMISimulator.run { port, state in
            var device = FenceDevice(
                agent: agent.name,
                options: ["ip": "127.0.0.1", "ipport": "\(port)", "lanplus": "1", "cipher": "3", "username": "apus", "power_wait": "0"],
                password: Secret("pw'x"))
            #expect(try await agent.power(at: device) == .on)
            try await agent.switchOff(at: device)
            #expect(try String(contentsOfFile: state, encoding: .utf8) == "0\n")
            // Again, as the next leader would.
            try await agent.switchOff(at: device)
            device.password = Secret("wrong")
            await #expect(throws: FenceAgentError.self) { try await agent.switchOff(at: device) }
        }
    }
}
