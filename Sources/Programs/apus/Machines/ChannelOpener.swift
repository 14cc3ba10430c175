import ClusterAPI
import ClusterModel
import Executors
import NodeClient

/// Opens a machine's screen or serial port, and again wherever the machine goes.
struct ChannelOpener: Sendable {
    /// What to make of a channel that does not open.
    enum Prospect: Hashable {
        /// The machine is on its way, or its node is.
        case soon
        /// Only somebody who starts the machine helps.
        case onceStarted
        case none
    }

    let client: NodeClient
    let kind: MachineChannelKind
    let name: VMName
    /// Whether a machine that is off is waited for, for as long as it takes.
    var waitsForStart = false
    /// How somebody who has enough of waiting leaves.
    var wayOut = "Ctrl-C"
    let say: @Sendable (String) -> Void

    /// How long a machine may take that changes nodes or is started elsewhere. A node that is lost is fenced first.
    static let patience = Duration.seconds(90)
    /// How long one may take that nobody has seen here yet: a switchover, not more.
    private static let firstPatience = Duration.seconds(5)

    /// - Parameter isAgain: There was one before.
    /// - Throws: ``APIError`` when there is none, and none is to be expected.
    func open(isAgain: Bool) async throws -> any MachineChannel {
        var giveUp = ContinuousClock.now + (isAgain ? Self.patience : Self.firstPatience)
        var isWaiting = false
        let channel = try await poll(within: nil, every: .milliseconds(isWaiting ? 500 : 200)) { () async throws -> (any MachineChannel)? in
            do throws(APIError) { return try await client.openChannel(kind, of: name) } catch {
                try Task.checkCancellation()
                let state = try? await client.machine(name).state
                switch Self.prospect(after: error, state, isAgain: isAgain || isWaiting, waitsForStart: waitsForStart) {
                case .none: throw error
                case .soon: if .now >= giveUp { throw error }
                case .onceStarted:
                    if !isWaiting { say("\(name) is not running. Waiting for it to start. Press \(wayOut) to exit.") }
                    isWaiting = true
                    giveUp = .now + Self.patience
                }
                return nil
            }
        }
        guard let channel else { throw CancellationError() }
        return channel
    }

    /// - Parameter state: What the machine does; nil when nobody says.
    static func prospect(after error: APIError, _ state: VMRunState?, isAgain: Bool, waitsForStart: Bool) -> Prospect {
        switch (error.code, state) {
        case (.refused, .stopped?), (.refused, .crashed?), (.refused, .lost?): waitsForStart ? .onceStarted : .none
        // Between two nodes each may take the other for the owner.
        case (.refused, _): .soon
        case (.unreachable, _), (.timeout, _), (.failed, _), (.busy, _): isAgain ? .soon : .none
        default: .none
        }
    }
}
