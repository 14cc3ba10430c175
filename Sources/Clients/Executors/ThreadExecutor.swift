import Foundation
import Synchronization

/// Runs an actor on a thread of its own, where its calls may block, and which also waits for descriptors on its behalf.
///
/// Swift's shared threads are as few as there are cores, so a call that waits for a disk, a library or another process must not stand on
/// one of them, and work that must not be late must not queue for one. What a descriptor brings is handled by the thread that found it
/// readable: a change of the configuration crosses several such threads, and each switch costs as much as the work in between.
///
/// The thread ends when the last reference to its executor goes.
public final class ThreadExecutor: SerialExecutor {
    private let loop: ExecutorLoop

    /// The same thread as an executor preference for a task.
    ///
    /// Such a task runs its nonisolated code on this thread and resumes here, without a detour over Swift's shared threads. If it calls
    /// an actor without a thread of its own, this thread can also run the jobs of other tasks on that actor.
    public var tasks: any TaskExecutor { ThreadTaskExecutor(self) }

    /// - Parameter label: What the thread is called in top(1) and gdb(1); the first 15 bytes count.
    public init(label: String) { loop = ExecutorLoop.start(label) }
    deinit { loop.stop() }

    public func enqueue(_ job: consuming ExecutorJob) {
        let job = UnownedJob(job)
        // Kept until the job is over, which may let go of the actor that has it.
        loop.put { job.runSynchronously(on: self.asUnownedSerialExecutor()) }
    }

    /// Runs work on the thread, in the order in which it is handed over, for callers that are no jobs of an actor.
    public func run(_ work: @escaping @Sendable () -> Void) { loop.put(work) }

    /// Runs work on the thread at a time, not before. There is one alarm: a new one takes the place of the last.
    ///
    /// For actors that look at the clock all the time: with a timer of Swift's own three other threads wake for each look.
    public func setAlarm(at time: ContinuousClock.Instant, _ work: @escaping @Sendable () -> Void) { loop.setAlarm(time, work) }

    /// Calls a closure on the thread whenever a descriptor is readable, until the watch ends.
    ///
    /// - Parameters:
    ///   - onReadable: Should leave the descriptor unreadable, or it is called again and again, between other work.
    ///   - onEnd: Called on the thread once, after the last `onReadable`. The descriptor may be closed only then.
    public func watch(
        _ descriptor: Int32, onReadable: @escaping @Sendable () -> Void, onEnd: @escaping @Sendable () -> Void
    ) -> DescriptorWatch {
        DescriptorWatch(loop, loop.watch(descriptor, onReadable: onReadable, onEnd: onEnd))
    }

    public func checkIsolated() { precondition(loop.isCurrent, "not on the thread of the executor") }
}

private final class ThreadTaskExecutor: TaskExecutor {
    private let thread: ThreadExecutor

    init(_ thread: ThreadExecutor) { self.thread = thread }

    func enqueue(_ job: consuming ExecutorJob) {
        let job = UnownedJob(job)
        thread.run { job.runSynchronously(on: self.asUnownedTaskExecutor()) }
    }
}

/// Ends with its last reference.
public final class DescriptorWatch: Sendable {
    private let loop: ExecutorLoop
    private let id: UInt64
    fileprivate init(_ loop: ExecutorLoop, _ id: UInt64) {
        self.loop = loop
        self.id = id
    }
    public func end() { loop.unwatch(id) }
    deinit { loop.unwatch(id) }
}

/// What the thread does. It keeps itself, so the executor may go at any time, also in a job of its own.
private final class ExecutorLoop: Sendable {
    private struct Watch {
        var descriptor: Int32
        var onReadable: @Sendable () -> Void
        var onEnd: @Sendable () -> Void
    }
    private enum Sleep {
        case none
        /// Without descriptors the quickest way.
        case onSemaphore
        case onDescriptors
    }
    private struct State {
        var work: [@Sendable () -> Void] = []
        var alarm: (time: ContinuousClock.Instant, work: @Sendable () -> Void)?
        var watches: [UInt64: Watch] = [:]
        var lastWatch: UInt64 = 0
        /// How the thread waits, or is about to; who puts something then has to wake it.
        var sleep = Sleep.none
        /// When that wait times out; nil if it has no timeout.
        var sleepEnd: ContinuousClock.Instant?
        var isStopped = false
        var thread: pthread_t?
    }
    private let state = Mutex(State())
    private let semaphore = MonotonicSemaphore()
    /// One end of a pair of sockets: readable when the thread is to look for work. (Swift's module of Glibc has no eventfd.)
    private let bell: Int32
    private let ringer: Int32

    private init() {
        var ends: [Int32] = [-1, -1]
        let kind = Int32(SOCK_STREAM.rawValue | SOCK_CLOEXEC.rawValue | SOCK_NONBLOCK.rawValue)
        precondition(socketpair(AF_UNIX, kind, 0, &ends) == 0, "socketpair: \(String(cString: strerror(errno)))")
        (bell, ringer) = (ends[0], ends[1])
    }
    deinit {
        close(bell)
        close(ringer)
    }

    static func start(_ label: String) -> ExecutorLoop {
        let loop = ExecutorLoop()
        let started = DispatchSemaphore(value: 0)
        let thread = Thread {
            // Foundation passes the name to the system only after `start()` has stored the handle of the thread.
            started.wait()
            Thread.current.name = String(decoding: label.utf8.prefix(15), as: UTF8.self)
            loop.run()
        }
        thread.start()
        started.signal()
        return loop
    }

    var isCurrent: Bool { state.withLock { $0.thread.map { pthread_equal($0, pthread_self()) != 0 } ?? false } }

    func put(_ work: @escaping @Sendable () -> Void) { change { $0.work.append(work) } }
    func setAlarm(_ time: ContinuousClock.Instant, _ work: @escaping @Sendable () -> Void) {
        let wakesInTime = state.withLock { state in
            state.alarm = (time, work)
            return state.sleep == .none || state.sleepEnd.map { $0 <= time } == true
        }
        if !wakesInTime { change { _ in } }
    }
    func stop() { change { $0.isStopped = true } }

    func watch(_ descriptor: Int32, onReadable: @escaping @Sendable () -> Void, onEnd: @escaping @Sendable () -> Void) -> UInt64 {
        change { state in
            state.lastWatch += 1
            state.watches[state.lastWatch] = Watch(descriptor: descriptor, onReadable: onReadable, onEnd: onEnd)
            return state.lastWatch
        }
    }
    func unwatch(_ id: UInt64) {
        change { state in
            // As work, and so never in the middle of its `onReadable`.
            if let watch = state.watches.removeValue(forKey: id) { state.work.append(watch.onEnd) }
        }
    }

    private func change<Result>(_ body: (inout sending State) -> sending Result) -> sending Result {
        let (result, sleep) = state.withLock { state in
            let result = body(&state)
            defer { state.sleep = .none }
            return (result, state.sleep)
        }
        switch sleep {
        case .none: break
        case .onSemaphore: semaphore.signal()
        // One byte for each time it fell asleep, so there is always room.
        case .onDescriptors: write(ringer, [1], 1)
        }
        return result
    }

    private func run() {
        state.withLock { $0.thread = pthread_self() }
        var roundsWithoutLook = 0
        while true {
            let (work, watches, alarm, isOver) = state.withLock { state in
                if let alarm = state.alarm, alarm.time <= .now {
                    state.work.append(alarm.work)
                    state.alarm = nil
                }
                defer { state.work = [] }
                // A stopped one still waits for the end of its watches.
                let isOver = state.work.isEmpty && state.watches.isEmpty && state.isStopped
                let isIdle = state.work.isEmpty && !isOver
                state.sleep = !isIdle ? .none : state.watches.isEmpty ? .onSemaphore : .onDescriptors
                state.sleepEnd = state.alarm?.time
                return (state.work, state.watches, state.alarm?.time, isOver)
            }
            for item in work { item() }
            if isOver { return }
            if watches.isEmpty {
                if work.isEmpty { semaphore.wait(until: alarm) }
                continue
            }
            // After work there often is more of it at once; descriptors get their turn none the less.
            roundsWithoutLook += 1
            guard work.isEmpty || roundsWithoutLook >= 8 else { continue }
            roundsWithoutLook = 0
            look(at: Array(watches), until: work.isEmpty ? alarm : .now)
        }
    }

    /// Handles what is readable, once.
    ///
    /// - Parameter end: How long to wait for something; nil for as long as it takes.
    private func look(at watches: [(key: UInt64, value: Watch)], until end: ContinuousClock.Instant?) {
        var descriptors = [pollfd(fd: bell, events: Int16(POLLIN), revents: 0)]
        for (_, watch) in watches { descriptors.append(pollfd(fd: watch.descriptor, events: Int16(POLLIN), revents: 0)) }
        // An interrupted wait is only a shorter one.
        let milliseconds = end.map { Int32(clamping: Int((max($0 - .now, .zero) / .milliseconds(1)).rounded(.up))) } ?? -1
        let count = poll(&descriptors, nfds_t(descriptors.count), milliseconds)
        state.withLock { $0.sleep = .none }
        guard count > 0 else { return }
        if descriptors[0].revents != 0 {
            var byte: UInt8 = 0
            read(bell, &byte, 1)
        }
        for (place, (id, watch)) in watches.enumerated() where descriptors[place + 1].revents != 0 {
            // Another closure of this round may have ended it.
            guard state.withLock({ $0.watches[id] != nil }) else { continue }
            watch.onReadable()
        }
    }
}
