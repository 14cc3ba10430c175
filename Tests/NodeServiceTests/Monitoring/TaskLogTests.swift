import ClusterAPI
import ClusterModel
import Foundation
import Logging
import SeededRandom
import TestSupport
import Testing

@testable import NodeMonitoring

@Suite("Task history") final class TaskLogTests {
    private let directory: TemporaryPath
    private let node = NodeName(unchecked: "n1")
    private var path: String { directory.path + "/tasks.json" }

    init() throws { directory = try .directory("tasks") }

    private func open() -> TaskLog { TaskLog(path: path, node: node, logger: Logger(label: "test")) }
    private func time(_ second: Int) -> Date { Date(timeIntervalSince1970: 1_800_000_000 + Double(second)) }
    private func task(at second: Int, _ outcome: ClusterTask.Outcome?) -> ClusterTask {
        ClusterTask(
            id: UUID(), kind: .change, subject: "web", node: node, title: "Starting web", startedAt: time(second),
            endedAt: outcome == nil ? nil : time(second + 1), outcome: outcome, requestedBy: "anna")
    }

    @Test("a restart keeps finished tasks and marks running tasks as failed")
    func restart() async throws {
        let (log, done, running) = (open(), task(at: 0, .done), task(at: 5, nil))
        await log.record([done, running], at: time(6))
        await log.record([running], at: time(40))
        let tasks = open().tasks
        try #require(tasks.count == 2)
        #expect(tasks[0].outcome == .failed && tasks[0].endedAt == time(40))
        #expect(tasks[1] == done)
    }

    @Test("a goal that a running task declares later survives a restart")
    func goals() async {
        let (log, done, running, goal) = (open(), task(at: 0, .done), task(at: 5, nil), TaskGoal.evicted(name: node))
        await log.record([done, running], at: time(6))
        await log.record([done, running], goals: [done.id: goal, running.id: goal], at: time(7))
        #expect(open().unfinishedGoals == [running.id: goal])
    }

    @Test("format version 1 opens")
    func version1() throws {
        let text = """
            {"version":1,"savedAt":"2027-01-01T10:00:02.000Z","tasks":[{"id":"\(UUID())","kind":"change","subject":"web","node":"n1",
            "title":"Starting web","startedAt":"2027-01-01T10:00:00.000Z","endedAt":"2027-01-01T10:00:01.000Z","outcome":"done",
            "requestedBy":"anna"}]}
            """
        try text.write(toFile: path, atomically: false, encoding: .utf8)
        #expect(open().tasks.map(\.requestedBy) == ["anna"])
    }

    @Test("an unreadable file is kept", arguments: ["", "{", #"{"version":2,"savedAt":"2027-01-01T10:00:00Z","tasks":[]}"#])
    func unreadable(text: String) async throws {
        try text.write(toFile: path, atomically: false, encoding: .utf8)
        await open().record([task(at: 0, .done)], at: time(1))
        #expect(open().tasks.count == 1)
        #expect(try String(contentsOfFile: path + ".unreadable", encoding: .utf8) == text)
    }

    @Test("a failed write is repeated")
    func failedWrite() async throws {
        let (log, done) = (open(), task(at: 0, .done))
        try FileManager.default.removeItem(atPath: directory.path)
        await log.record([done], at: time(1))
        try FileManager.default.createDirectory(atPath: directory.path, withIntermediateDirectories: true)
        await log.record([], at: time(2))
        #expect(open().tasks == [done])
    }

    @Test("the newest results survive a restart")
    func results() async throws {
        let tasks = (0..<25).map { task(at: $0, .done) }
        let result = try TaskResult(["name": "web"])
        await open().record(tasks, results: Dictionary(uniqueKeysWithValues: tasks.map { ($0.id, result) }), at: Date())
        #expect(await open().result(of: tasks[5].id) == result)
        #expect(await open().result(of: tasks[4].id) == nil)
    }

    @Test("the node that does the work has precedence over the node that forwarded the request")
    func job() {
        let request = task(at: 0, .failed)
        var job = task(at: 1, nil)
        (job.id, job.canCancel) = (request.id, true)
        #expect(TaskList.merged([request, job]) == [job])
        #expect(TaskList.merged([job, request]) == [job])
    }

    @Test("an update keeps all running tasks and the newest finished tasks, each once", arguments: UInt64(0)..<10)
    func retention(seed: UInt64) {
        var random = SeededGenerator(seed: seed)
        let all = (0..<random.below(1_200)).map { task(at: $0, random.chance(100) ? nil : .done) }
        let live = all.filter { $0.outcome == nil || random.chance(300) }
        let result = TaskList.updated(all.shuffled(using: &random), with: live)
        #expect(result.filter { $0.outcome == nil } == Array(all.filter { $0.outcome == nil }.reversed()))
        #expect(result.filter { $0.outcome != nil } == Array(all.filter { $0.outcome != nil }.suffix(TaskList.limit).reversed()))
        #expect(TaskList.updated(result, with: live) == result)
    }
}
