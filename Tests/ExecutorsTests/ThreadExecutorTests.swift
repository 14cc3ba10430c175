import Executors
import Foundation
import TestSupport
import Testing

/// Goal: work runs on one thread of its own, in order, and descriptors are watched beside it; nothing is called after its end.
@Suite("A thread for an actor", .timeLimit(.minutes(1)))
struct ThreadExecutorTests {
    private actor Counter {
        nonisolated let executor: ThreadExecutor
        nonisolated var unownedExecutor: UnownedSerialExecutor { executor.asUnownedSerialExecutor() }
        private var values: [Int] = []
        init(_ label: String) { executor = ThreadExecutor(label: label) }
        func add(_ value: Int) -> [Int] {
            values.append(value)
            return values
        }
        func threadName() -> String { (try? String(contentsOfFile: "/proc/thread-self/comm", encoding: .utf8)) ?? "" }
        nonisolated func addDirectly(_ value: Int) { executor.run { self.assumeIsolated { _ = $0.add(value) } } }
    }

    @Test("Its jobs run on the thread that bears its label")
    func ownThread() async {
        // Naming a thread races with its start, so one thread proves little.
        var names: Set<String> = []
        for _ in 0..<2_000 { names.insert(await Counter("apus-test-thread").threadName()) }
        #expect(names == ["apus-test-threa\n"], "15 bytes of it")
    }

    @Test("What is handed over from many sides runs once each, and that of each side in its order")
    func order() async {
        let counter = Counter("apus-test")
        await withTaskGroup(of: Void.self) { group in
            for side in 0..<4 { group.addTask { for number in 0..<500 { counter.addDirectly(side * 1000 + number) } } }
        }
        let values = await counter.add(-1).dropLast()
        #expect(values.count == 2000)
        for side in 0..<4 { #expect(values.filter { $0 / 1000 == side } == (0..<500).map { side * 1000 + $0 }) }
    }

    @Test(
        "An alarm goes off in its time and not before, with and without descriptors; a new one takes the place of the last",
        arguments: [false, true])
    func alarm(hasWatch: Bool) async throws {
        let (here, there) = try pair()
        defer { close(there) }
        let executor = ThreadExecutor(label: "apus-test")
        let watch = hasWatch ? executor.watch(here, onReadable: {}, onEnd: { close(here) }) : nil
        if !hasWatch { close(here) }
        let (times, tell) = AsyncStream<ContinuousClock.Instant>.makeStream()
        let start = ContinuousClock.now
        // On the executor's thread, the first alarm cannot fire before it is replaced.
        executor.run {
            executor.setAlarm(at: start + .milliseconds(20)) { Issue.record("the alarm that was replaced went off") }
            executor.setAlarm(at: start + .milliseconds(60)) {
                tell.yield(.now)
                executor.setAlarm(at: start + .milliseconds(90)) {
                    tell.yield(.now)
                    tell.finish()
                }
            }
        }
        var went: [ContinuousClock.Instant] = []
        for await time in times { went.append(time) }
        #expect(went.count == 2 && went[0] >= start + .milliseconds(60) && went[1] >= start + .milliseconds(90))
        watch?.end()
    }

    /// Two connected sockets; both are closed at the end.
    private func pair() throws -> (Int32, Int32) {
        var ends: [Int32] = [-1, -1]
        try #require(socketpair(AF_UNIX, Int32(SOCK_STREAM.rawValue), 0, &ends) == 0)
        return (ends[0], ends[1])
    }

    @Test("A descriptor that is readable is handled on the thread, beside work; after the end of its watch it is not, and it may be closed")
    func descriptors() async throws {
        let (here, there) = try pair()
        defer { close(there) }
        let executor = ThreadExecutor(label: "apus-test")
        let (seen, see) = AsyncStream<UInt8>.makeStream()
        let watch = executor.watch(
            here,
            onReadable: {
                var byte: UInt8 = 0
                if read(here, &byte, 1) == 1 { see.yield(byte) }
            },
            onEnd: {
                close(here)
                see.finish()
            })
        var bytes = seen.makeAsyncIterator()
        for byte in UInt8(1)...100 {
            // Work in between must not keep descriptors from their turn.
            for _ in 0..<3 { executor.run {} }
            #expect(write(there, [byte], 1) == 1)
            #expect(await bytes.next() == byte)
        }
        watch.end()
        #expect(await bytes.next() == nil)
    }

    @Test("Without work it uses no processor, with a descriptor or without")
    func idles() async throws {
        let (here, there) = try pair()
        defer { close(there) }
        let (one, other) = (ThreadExecutor(label: "apus-idle-a"), ThreadExecutor(label: "apus-idle-b"))
        let watch = other.watch(here, onReadable: {}, onEnd: { close(here) })
        one.run {}
        try await Task.sleep(for: .milliseconds(300))
        let before = try ticks(of: ["apus-idle-a", "apus-idle-b"])
        try await Task.sleep(for: .milliseconds(500))
        // A loop that spins would have used half a second, which is 50 ticks, of at least one of them.
        #expect(try ticks(of: ["apus-idle-a", "apus-idle-b"]) - before < 10)
        watch.end()
    }

    @Test("A watch that outlives its executor still ends, and its descriptor may be closed")
    func watchOutlives() async throws {
        let (here, there) = try pair()
        defer { close(there) }
        let (ended, end) = AsyncStream<Void>.makeStream()
        // Nobody has the executor after this line.
        let watch = ThreadExecutor(label: "apus-orphan").watch(here, onReadable: {}, onEnd: { end.yield() })
        // Time for the thread to find that it is to stop, and to wait for the end of the watch.
        try await Task.sleep(for: .milliseconds(100))
        watch.end()
        #expect(await ended.first { _ in true } != nil)
        close(here)
    }

    @Test("The thread ends with the last reference to its executor")
    func ends() async throws {
        do {
            let executor = ThreadExecutor(label: "apus-short")
            await withCheckedContinuation { continuation in executor.run { continuation.resume() } }
            let alive = try threads(named: "apus-short")
            // Without this the last use of it would be above.
            withExtendedLifetime(executor) {}
            #expect(alive.count == 1)
        }
        try await expectEventually(within: 20, every: 20) { try threads(named: "apus-short").isEmpty }
    }

    private func threads(named name: String) throws -> [String] {
        try FileManager.default.contentsOfDirectory(atPath: "/proc/self/task").filter {
            (try? String(contentsOfFile: "/proc/self/task/\($0)/comm", encoding: .utf8)) == name + "\n"
        }
    }
    /// Processor time, in hundredths of a second (proc(5), fields 14 and 15).
    private func ticks(of names: [String]) throws -> Int {
        var sum = 0
        for name in names {
            for thread in try threads(named: name) {
                let stat = try String(contentsOfFile: "/proc/self/task/\(thread)/stat", encoding: .utf8)
                let fields = stat.split(separator: ")").last?.split(separator: " ") ?? []
                sum += (Int(fields[11]) ?? 0) + (Int(fields[12]) ?? 0)
            }
        }
        return sum
    }
}
