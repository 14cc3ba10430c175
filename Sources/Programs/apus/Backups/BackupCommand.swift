import ArgumentParser
import ClusterAPI
import ClusterModel
import Executors
import Foundation
import NodeClient

struct BackupCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "backup", abstract: "Machines that are backed up by themselves, and brought back.",
        discussion: """
            A plan says which machines are backed up and when, into a repository of restic: encrypted, and only what has changed. The cluster carries it \
            out, whichever nodes are up.

            EXAMPLES
              apus backup add nightly --to /mnt/nas/apus --at 01:30 --keep 7d,4w,12m
              apus backup run nightly
              apus backup list web1
              apus backup restore web1 --at "yesterday 18:00" --as web1-old
              apus backup verify web1
            """,
        subcommands: [
            AddPlan.self, ListPlans.self, ShowPlan.self, RunPlan.self, RemovePlan.self, RestoreBackup.self, VerifyBackup.self,
            CheckRepository.self, RecoverCluster.self, RepositoryCommand.self, ShowBackupKey.self,
        ])
}

struct ListPlans: RemoteCommand {
    static let configuration = CommandConfiguration(
        commandName: "list", abstract: "The backup plans; or what there is of one machine.",
        discussion: """
            A machine that was deleted is found by the name that it had.

            EXAMPLES
              apus backup list
              apus backup list web1
            """)
    @Argument(help: "The machine whose backups are listed.", completion: Completions.machines, transform: VMName.parse) var machine: VMName?
    @OptionGroup var connection: ConnectionOptions

    func run(asking client: NodeClient) async throws {
        guard let machine else {
            let plans = try await client.backupPlans()
            return try show(plans) { BackupText.plans(plans) }
        }
        let backups = try await client.keptBackups(of: machine)
        try show(backups) { BackupText.backups(backups, none: "There is no backup of \(machine).") }
    }
}

struct ShowPlan: RemoteCommand {
    static let configuration = CommandConfiguration(
        commandName: "show", abstract: "A backup plan, with its machines and what came of their last backups.",
        discussion: """
            EXAMPLE
              apus backup show nightly
            """)
    @Argument(help: "The plan.", completion: Completions.backupPlans, transform: BackupPlanName.parse) var name: BackupPlanName
    @OptionGroup var connection: ConnectionOptions

    func run(asking client: NodeClient) async throws {
        guard let status = try await client.backupPlans().first(where: { $0.plan.name == name }) else { throw AddPlan.unknown(name) }
        try show(status) { BackupText.plan(status) }
    }
}

struct RunPlan: RemoteCommand {
    static let configuration = CommandConfiguration(
        commandName: "run", abstract: "Make the backups of a plan now.",
        discussion: """
            Waits until all machines had their turn, and fails when there is no backup of one. Ctrl-C ends the waiting and not the backups; `apus vm backup \
            NAME --cancel` ends one.

            EXAMPLE
              apus backup run nightly
            """)
    @Argument(help: "The plan.", completion: Completions.backupPlans, transform: BackupPlanName.parse) var name: BackupPlanName
    @Flag(help: "Do not wait.") var detach = false
    @OptionGroup var connection: ConnectionOptions

    func run(asking client: NodeClient) async throws {
        var plans = try await client.runBackupPlan(name)
        if detach {
            guard let status = plans.first(where: { $0.plan.name == name }) else { throw AddPlan.unknown(name) }
            return try show(status) { "\(name) makes its backups. See how far it is with: apus backup show \(name)" }
        }
        var silentSince: ContinuousClock.Instant?
        while true {
            guard let status = plans.first(where: { $0.plan.name == name }) else { throw AddPlan.unknown(name) }
            if let run = status.run, run.endedAt != nil { return try end(status) }
            if Console.isWatched, let run = status.run {
                Console.progress("\r\(run.doneCount) backups are made, \(run.leftCount) machines wait for theirs.\u{1B}[K")
            }
            try await Task.sleep(for: .seconds(1))
            // The node that is asked may restart: the others go on.
            do {
                plans = try await client.backupPlans()
                silentSince = nil
            } catch {
                guard [.unreachable, .timeout].contains(error.code), ContinuousClock.now - (silentSince ?? .now) < .seconds(120) else {
                    throw error
                }
                silentSince = silentSince ?? .now
            }
        }
    }

    private func end(_ status: BackupPlanStatus) throws {
        if Console.isWatched { Console.progress("\r\u{1B}[K") }
        try show(status) { BackupText.plan(status) }
        let missing =
            status.machines.filter { $0.problem != nil }.map(\.name.rawValue)
            + (status.configurationProblem == nil ? [] : ["the configuration"])
        if missing.isEmpty, let findings = status.repository?.findings {
            throw CommandFailure(
                message: connection.json ? nil : "The repository failed its check. \(findings) See: apus backup repository list")
        }
        if !missing.isEmpty {
            throw CommandFailure(message: connection.json ? nil : "There is no new backup of \(missing.joined(separator: ", ")).")
        }
    }
}

struct RemovePlan: RemoteCommand {
    static let configuration = CommandConfiguration(
        commandName: "remove", abstract: "Back up nothing by a plan any more. Its backups stay.",
        discussion: """
            EXAMPLE
              apus backup remove nightly
            """)
    @Argument(help: "The plan.", completion: Completions.backupPlans, transform: BackupPlanName.parse) var name: BackupPlanName
    @OptionGroup var connection: ConnectionOptions

    func run(asking client: NodeClient) async throws {
        let folder = try await client.backupPlans().first { $0.plan.name == name }?.plan.repository
        let plans = try await client.removeBackupPlan(name)
        try show(plans) { "\(name) backs up nothing any more." + (folder.map { " What it has made is still in \($0)." } ?? "") }
    }
}

struct ShowBackupKey: RemoteCommand {
    static let configuration = CommandConfiguration(
        commandName: "key", abstract: "Show the key of the cluster's backups.",
        discussion: """
            Whoever has it can read all backups, with restic alone; without it nobody can. The history says who was shown it.

            EXAMPLES
              apus backup key
              apus backup key /mnt/old-nas/apus
            """)
    @Argument(help: "Show the key of this repository. (default: the key of new repositories)") var location: String?
    @OptionGroup var connection: ConnectionOptions

    func run(asking client: NodeClient) async throws {
        let keys = try await client.backupKey()
        guard let location else {
            for other in (keys.repositories ?? [:]).keys.sorted() {
                Console.progress("\(other) has another key. See: apus backup key \(other)\n")
            }
            return try show(keys) { keys.key.exposed }
        }
        let known = try await client.repository(at: connection.repositoryLocation(location)).location
        let key = BackupKey(key: keys.repositories?[known] ?? keys.key)
        try show(key) { key.key.exposed }
    }
}
