import Synchronization

/// A one-shot timer on a thread that all timers of the process share.
///
/// `Task.sleep` wakes a thread when it starts and two when it expires, also after it was canceled. A shared timer wakes its thread only
/// if no other timer expires earlier, so a timeout that is canceled in time usually costs no wakeup.
public struct SharedTimer: Sendable {
    private let key: Key

    private struct Key: Comparable {
        var deadline: ContinuousClock.Instant
        var number: UInt64
        static func < (left: Key, right: Key) -> Bool { (left.deadline, left.number) < (right.deadline, right.number) }
    }

    private struct Queue {
        /// Sorted by key.
        var timers: [(key: Key, action: @Sendable () -> Void)] = []
        var lastNumber: UInt64 = 0

        /// The index of the first timer that does not precede the key.
        func index(of key: Key) -> Int {
            var (low, high) = (0, timers.count)
            while low < high {
                let middle = (low + high) / 2
                if timers[middle].key < key { low = middle + 1 } else { high = middle }
            }
            return low
        }

        func setAlarm() { if let first = timers.first { thread.setAlarm(at: first.key.deadline) { fire() } } }
    }

    private static let thread = ThreadExecutor(label: "apus-timer")
    private static let queue = Mutex(Queue())

    /// Starts the timer.
    ///
    /// - Parameter action: Runs once on the shared thread, not before the deadline. It must not block.
    public init(at deadline: ContinuousClock.Instant, _ action: @escaping @Sendable () -> Void) {
        key = Self.queue.withLock { queue in
            queue.lastNumber += 1
            let key = Key(deadline: deadline, number: queue.lastNumber)
            let index = queue.index(of: key)
            queue.timers.insert((key, action), at: index)
            if index == 0 { queue.setAlarm() }
            return key
        }
    }

    /// Stops the timer, unless it has expired. An action that has already been selected still runs.
    public func cancel() {
        // The action is released outside the lock, because it can hold the last reference to an object that cancels a timer.
        _ = Self.queue.withLock { queue -> (@Sendable () -> Void)? in
            let index = queue.index(of: key)
            return index < queue.timers.count && queue.timers[index].key == key ? queue.timers.remove(at: index).action : nil
        }
    }

    private static func fire() {
        let actions = queue.withLock { queue in
            let count = queue.index(of: Key(deadline: .now, number: .max))
            let actions = queue.timers.prefix(count).map(\.action)
            queue.timers.removeFirst(count)
            queue.setAlarm()
            return actions
        }
        for action in actions { action() }
    }
}
