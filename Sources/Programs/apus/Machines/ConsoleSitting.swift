import ClusterAPI
import Executors
import Foundation
import Synchronization

/// Somebody, or a script, at a machine's serial port: what is typed goes there, and what the guest prints comes here, wherever the machine goes.
final class ConsoleSitting: Sendable {
    enum Typing: Sendable {
        /// Keys of a terminal that are passed on as they are pressed, until one of those comes that leave.
        case keys(leaving: [EscapeKey], isSent: Bool)
        /// All of standard input. After its end the guest may be silent for so long.
        case script(silence: Duration)
        case nothing
    }
    enum End: Sendable { case left, stopped, readerGone }

    private struct Line {
        var channel: (any MachineChannel)?
        /// When something last came from the guest, or the channel was opened.
        var lastHeard: ContinuousClock.Instant?
    }

    private let opener: ChannelOpener
    private let typing: Typing
    private let output: GuestOutput
    private let line = Mutex(Line())
    private let input = StandardInput()

    /// How long a key waits for a machine that is not there. Somebody who tries keys at one that is off does not mean its boot loader.
    private static let keyPatience = Duration.seconds(5)

    init(_ opener: ChannelOpener, _ typing: Typing, _ output: GuestOutput) {
        self.opener = opener
        self.typing = typing
        self.output = output
    }

    /// - Parameter opened: Told each time that there is a channel.
    /// - Throws: Why there is no channel any more.
    func run(opened: @escaping @Sendable (_ isAgain: Bool) async -> Void) async throws -> End {
        try await withThrowingTaskGroup(of: End.self) { group in
            defer { group.cancelAll() }
            group.addTask { try await self.follow(opened) }
            group.addTask {
                // Its end is that of the others, not of the sitting.
                guard await Reader.gone() else { throw CancellationError() }
                return .readerGone
            }
            switch typing {
            case .keys(let leaving, let isSent):
                let typed = Inbox<[UInt8]>()
                group.addTask { await self.readKeys(leaving, into: isSent ? typed : nil) }
                group.addTask {
                    for await bytes in typed { await self.send(bytes, within: Self.keyPatience) }
                    return .left
                }
            case .script(let silence): group.addTask { await self.sendAll(thenSilentFor: silence) }
            case .nothing: break
            }
            return try await group.next() ?? .left
        }
    }

    // MARK: What the guest prints

    private func follow(_ opened: @Sendable (Bool) async -> Void) async throws -> End {
        var (isAgain, mayRepeat) = (false, false)
        var (giveUp, lastReason) = (ContinuousClock.now + ChannelOpener.patience, "")
        // A channel that failed is opened again after a pause, and any other one at once.
        let end = try await poll(within: nil, every: .milliseconds(500)) { () async throws -> End? in
            while true {
                let channel = try await opener.open(isAgain: isAgain)
                let start = ContinuousClock.now
                await opened(isAgain)
                line.withLock { ($0.channel, $0.lastHeard) = (channel, .now) }
                let ending = await show(channel, mayRepeat: mayRepeat)
                line.withLock { $0.channel = nil }
                await channel.close()
                try Task.checkCancellation()
                guard let ending else { return .readerGone }

                isAgain = true
                // A node that the machine came to has nothing of what it printed before.
                mayRepeat = ending != .moved
                if ContinuousClock.now - start > .seconds(5) { (giveUp, lastReason) = (.now + ChannelOpener.patience, "") }
                switch ending {
                case .moved: break
                case .stopped: if !opener.waitsForStart { return .stopped }
                case .failed(let reason):
                    guard .now < giveUp else { throw CommandFailure(message: reason) }
                    if reason != lastReason { opener.say("\(reason) Reconnecting.") }
                    lastReason = reason
                    return nil
                }
            }
        }
        guard let end else { throw CancellationError() }
        return end
    }

    /// - Parameter mayRepeat: The first bytes may have been printed already, because the guest is where it was.
    /// - Returns: nil when nobody reads any more.
    private func show(_ channel: any MachineChannel, mayRepeat: Bool) async -> ChannelEnding? {
        var isFirst = true
        do throws(ChannelEnding) {
            while true {
                let bytes = try await channel.receive()
                line.withLock { $0.lastHeard = .now }
                guard await output.print(bytes, mayRepeat: isFirst && mayRepeat) else { return nil }
                isFirst = false
            }
        } catch { return error }
    }

    // MARK: What is typed

    private func readKeys(_ leaving: [EscapeKey], into typed: Inbox<[UInt8]>?) async -> End {
        while let bytes = await input.next() {
            let before = leaving.lazy.compactMap { $0.split(bytes) }.first
            typed?.put(before ?? bytes)
            if before != nil { break }
        }
        // What was typed before may still go; the sitting ends with that.
        typed?.finish()
        if typed != nil { await pause(for: .seconds(1)) }
        return .left
    }

    private func sendAll(thenSilentFor silence: Duration) async -> End {
        while let bytes = await input.next() { await send(bytes, within: nil) }
        // From when there is a guest that could answer.
        await poll(within: nil, every: .milliseconds(50)) { line.withLock { $0.lastHeard } != nil }
        let start = ContinuousClock.now
        // A guest that never falls silent holds no script up.
        await poll(within: silence * 10, every: .milliseconds(50)) { .now - max(start, line.withLock { $0.lastHeard } ?? start) >= silence }
        return .left
    }

    /// Sends to the channel that is open; where there is none, to the next.
    private func send(_ bytes: [UInt8], within limit: Duration?) async {
        guard !bytes.isEmpty else { return }
        await poll(within: limit, every: .milliseconds(50)) { () async -> Bool in
            // A channel that has ended accepted nothing.
            (try? await line.withLock { $0.channel }?.send(bytes)) != nil
        }
    }
}
