import ArgumentParser
import ClusterModel
import Foundation
import Heartbeat

@main
struct HeartbeatCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "apus-heartbeat",
        abstract: "Write the storage heartbeat of an Apus node.",
        discussion: """
            apusd starts it, and it keeps running when apusd exits. While the heartbeat advances, the other nodes do not fence this node, \
            and its VMs keep running without quorum. If the heartbeat fails while apusd does not respond, it suspends the VMs.
            """, version: ApusVersion.current)

    @Option(help: "The node's runtime directory.") var runtime: String
    @Flag(help: "Use the kernel's block devices instead of apus-diskd.") var kernelDisks = false

    func run() throws {
        signal(SIGPIPE, SIG_IGN)
        // Before any other thread exists: threads inherit the scheduling policy. Busy guests must not delay the heartbeat.
        var priority = sched_param(sched_priority: 1)
        if sched_setscheduler(0, SCHED_RR, &priority) != 0 {
            let message = "running without real-time priority: \(String(cString: strerror(errno)))\n"
            FileHandle.standardError.write(Data(message.utf8))
        }
        guard let agent = try HeartbeatAgent(runtime: runtime, usesKernelDisks: kernelDisks) else {
            throw ValidationError("There is no heartbeat assignment in \(runtime). apusd writes it before it starts this program.")
        }
        Task {
            await agent.run()
            Self.exit()
        }
        dispatchMain()
    }
}
