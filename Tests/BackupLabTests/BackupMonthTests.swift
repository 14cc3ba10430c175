import ClusterAPI
import ClusterModel
import Foundation
import Lab
import NodeClient
import Testing

@testable import ClusterTesting

/// Goal: plans that nobody looks after keep what they are to keep, and what goes wrong on a night costs no earlier backup and stops no guest.
///
/// Method: the clocks of the node services jump from night to night (libfaketime). Each new backup is read with restic and tar alone.
@Suite(.enabled(if: geteuid() == 0, "The lab needs root."), .tags(.failureDetection, .exclusive))
struct BackupMonthTests {
    private enum Trouble { case nodeDies, serverIsFull, serverHangs }
    private static let troubles: [Int: Trouble] = [8: .nodeDies, 15: .serverIsFull, 22: .serverHangs]

    private let directory = TemporaryPath("month", in: "/tmp")
    private var folder: String { directory.path }
    /// Days since 1970 on which the test begins.
    private let today = Int(Date().timeIntervalSince1970) / 86_400

    @Test("two plans run for a month, with a node that dies, a server that is full and one that hangs", .timeLimit(.minutes(45)))
    func month() async throws {
        try FileManager.default.createDirectory(atPath: folder, withIntermediateDirectories: true)
        try await ClusterStage.run(nodes: 2, hasWitness: true, tools: toolsWithClock()) { stage in
            try await stage.settle()
            try await GuestMachine.prepare(stage)
            // The weekly verification waits for the guest agent.
            let machines = [GuestMachine(stage, number: 1, guest: .linux), GuestMachine(stage, number: 2, isThin: true)]
            for (machine, node) in zip(machines, [n1, n2]) {
                try await machine.create(on: node)
                _ = try await machine.client(node).startMachine(machine.name)
            }
            for machine in machines { try await machine.awaitRecords(beyond: 0) }
            try await BackupServer.with(stage.lab) { try await live(stage, machines, $0) }
        }
    }

    private func toolsWithClock() throws -> LabTools {
        var tools = try LabTools.find()
        try setClock(ahead: 0)
        let script = """
            #!/bin/sh -e
            # libfaketime 0.9.10 also moves the deadlines of monotonic timers, which then never fire.
            echo 'long syscall(); int timerfd_settime(int f, int o, void *n, void *p) { return syscall(SYS_timerfd_settime, f, o, n, p); }' |
              cc -shared -fPIC -include sys/syscall.h -x c -o \(folder)/timers-$$.so -
            export FAKETIME_TIMESTAMP_FILE=\(folder)/clock FAKETIME_CACHE_DURATION=1 FAKETIME_DONT_FAKE_MONOTONIC=1
            LD_PRELOAD=\(folder)/timers-$$.so:$(ls /usr/lib/*/faketime/libfaketimeMT.so.1) exec \(tools.apusd) "$@"
            """
        tools.apusd = folder + "/apusd"
        try #require(
            FileManager.default.createFile(atPath: tools.apusd, contents: Data(script.utf8), attributes: [.posixPermissions: 0o755]))
        return tools
    }

    private func setClock(ahead seconds: Int) throws {
        try "+\(seconds)\n".write(toFile: folder + "/clock", atomically: true, encoding: .utf8)
    }

    private func live(_ stage: ClusterStage, _ machines: [GuestMachine], _ server: BackupServer) async throws {
        let client = try machines[0].client(n2)
        let places = [(folder + "/nightly", BackupRetention(days: 3, weeks: 3)), (BackupServer.address, BackupRetention(days: 20))]
        let plans = zip(machines, places).map { machine, place in
            var plan = BackupPlan(
                name: BackupPlanName(unchecked: "of-\(machine.name)"), repository: place.0, machines: [machine.name], minute: 90,
                timeZone: "UTC",
                keep: place.1)
            plan.isVerified = machine.isThin ? false : nil
            return plan
        }
        for plan in plans {
            try await client.call(
                Endpoints.setBackupPlan,
                body: SetBackupPlanRequest(plan: plan, login: plan.repository == BackupServer.address ? BackupServer.login : nil))
        }
        let key = try await client.call(Endpoints.backupKey).key
        var verified: Set<Date> = []
        for night in 1...31 {
            let statuses = try await play(night, stage, machines, server, client)
            for (status, machine) in zip(statuses, machines) {
                let isFailed = Self.troubles[night] == .serverIsFull && machine.isThin
                try #require(
                    status.machines.map(\.isLate) == [isFailed] && (status.configurationProblem != nil) == isFailed,
                    "Night \(night): \(status)")
                let journal = try await newestJournal(of: machine, in: status.plan.repository, key, stage)
                try #require(journal.good && journal.records > 0, "Night \(night), \(machine.name): \(journal)")
            }
            let own = statuses[0].machines[0]
            if let date = own.verifiedAt, own.verificationProblem == nil { verified.insert(date) }
        }
        #expect((4...5).contains(verified.count), "\(verified)")
        func nights(_ machine: GuestMachine) async throws -> [Int] {
            try await client.call(Endpoints.keptBackups, machine.name).map { Int($0.date.timeIntervalSince1970) / 86_400 - today }
        }
        // A week ends on Sunday, as 4 January 1970 was one.
        let sundays = (1...30).filter { (today + $0) % 7 == 3 }.suffix(2)
        #expect(try await nights(machines[0]) == Set([29, 30, 31] + sundays).sorted(by: >))
        #expect(try await nights(machines[1]) == (11...31).filter { $0 != 15 }.reversed())
        #expect(try await machines[0].journal().good)
        try await machines[1].checkImage()
    }

    /// - Returns: The plans, when all is done that was due in that night.
    private func play(
        _ night: Int, _ stage: ClusterStage, _ machines: [GuestMachine], _ server: BackupServer, _ client: NodeClient
    ) async throws -> [BackupPlanStatus] {
        let (trouble, due) = (Self.troubles[night], Date(timeIntervalSince1970: Double((today + night) * 86_400 + 5_400)))
        if trouble == .serverIsFull { try await server.fill(true) }
        server.hang(trouble == .serverHangs)
        try setClock(ahead: Int(due.timeIntervalSinceNow) + 60)
        var statuses: [BackupPlanStatus] = []
        func wait(until what: String, _ isSo: (BackupPlanStatus) -> Bool) async throws {
            try await requireEventually(within: 900, every: 100, "Night \(night): the runs do not \(what). \(statuses)") {
                statuses = (try? await client.call(Endpoints.backupPlans)) ?? []
                return statuses.count == 2 && statuses.allSatisfy { $0.run.map { $0.beganAt >= due } == true && isSo($0) }
            }
        }
        try await wait(until: "begin") { _ in true }
        switch trouble {
        case .nodeDies:
            try await Task.sleep(for: .milliseconds(1_500))
            try await stage.powerOff([n1])
        case .serverHangs, .serverIsFull:
            for machine in machines { try await machine.awaitRecords(beyond: machine.lastRecord() + 500) }
            server.hang(false)
        case nil: break
        }
        try await wait(until: "end") { status in
            let isToVerify = status.plan.isVerified != false && status.machines[0].verifiedAt.map { $0 < due - 7 * 86_400 + 50 } != false
            return status.run?.endedAt != nil && !isToVerify
        }
        if trouble == .serverIsFull { try await server.fill(false) }
        if trouble == .nodeDies {
            try await stage.powerOn([n1])
            try await machines[0].bring(to: n1)
            try await machines[0].awaitRecords(beyond: machines[0].lastRecord())
        }
        return statuses
    }

    /// As the manual has it.
    private func newestJournal(
        of machine: GuestMachine, in repository: String, _ key: Secret, _ stage: ClusterStage
    ) async throws -> JournalReport {
        let address = repository.replacing("://", with: "://\(BackupServer.login.user):\(BackupServer.login.password.exposed)@")
        let line =
            "restic -r \(address) --no-lock --no-cache dump --archive tar --tag machine=\(machine.name) latest /root | tar -xO >\(folder)/disk"
        try await stage.node(n2).check(["env", "RESTIC_PASSWORD=" + key.exposed, "bash", "-o", "pipefail", "-c", line])
        return try await stage.lab.journalReport(folder + "/disk", byteCount: GuestMachine.journalByteCount)
    }
}
