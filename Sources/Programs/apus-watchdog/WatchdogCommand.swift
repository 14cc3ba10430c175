import ArgumentParser
import ClusterModel
import Executors
import Glibc
import Watchdog

@main
struct WatchdogCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "apus-watchdog",
        abstract: "Feed the watchdog of an Apus node while the node has quorum or is isolated.",
        discussion: """
            apusd starts it if node.yaml names a watchdog, and it keeps running when apusd exits. Without quorum it feeds the watchdog \
            only while apus-heartbeat reaches the volumes and finds no reset request there. The other nodes rely on the reset.
            """, version: ApusVersion.current)

    @Option(help: "The directory in which this program reports that the watchdog is armed and receives the request to disarm it.")
    var folder: String
    @Option(help: "The watchdog device.") var device: String
    @Option(help: "The watchdog timeout in seconds.") var seconds: Int
    @Option(help: "The Corosync node ID of this node.") var node: UInt16
    @Option(help: "The file in which apus-heartbeat permits feeding without quorum.") var lease: String?

    func run() async throws {
        // A host that shuts down asks every process to end. Machines may run for longer than this one then.
        signal(SIGTERM, SIG_IGN)
        let folder = WatchdogFolder(path: folder)
        let device = try WatchdogDevice(device, seconds: seconds)
        try folder.noteArmed(seconds: device.seconds)
        print("armed the watchdog \(self.device) with a timeout of \(device.seconds) s")
        let quorum = QuorumWatch(node: node)
        let lease = lease.map(LeaseFile.init)
        var wasFed: Bool?
        for await _ in ticks(every: .milliseconds(500), startsNow: true, isExact: true) {
            if folder.isToDisarm { break }
            let isFed = await quorum.hasQuorum() || lease?.isValid == true
            if isFed { try device.feed() }
            if isFed != wasFed {
                print(isFed ? "feeding the watchdog" : "not feeding the watchdog: this node has neither quorum nor a lease")
            }
            wasFed = isFed
            fflush(nil)
        }
        try Task.checkCancellation()
        try device.disarm()
        print("disarmed")
    }
}
