import ArgumentParser
import CheckpointRelay
import Checkpoints
import ClusterModel
import Glibc

@main
struct CheckpointCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "apus-checkpoint",
        abstract: "Hold the disk writes and network frames of a fault-tolerant VM until its standby has the checkpoint.",
        discussion: """
            apusd starts one process for each fault-tolerant VM and each standby, as the user of the VM. The process keeps running when \
            apusd exits. The VM cannot continue on this node without it, so do not stop it.
            """, version: ApusVersion.current)

    @Option(help: "The runtime directory of the VM, in which the process creates its sockets.") var directory: String
    @Flag(help: "Receive checkpoints, and reject all output until a takeover.") var standby = false

    func run() throws {
        // libnbd writes to sockets whose other end may be gone.
        signal(SIGPIPE, SIG_IGN)
        try CheckpointRelay(paths: CheckpointPaths(directory: directory), isStandby: standby).run()
    }
}
