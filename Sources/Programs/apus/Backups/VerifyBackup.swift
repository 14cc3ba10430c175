import ArgumentParser
import ClusterAPI
import ClusterModel
import Foundation
import NodeClient

struct VerifyBackup: RemoteCommand {
    static let configuration = CommandConfiguration(
        commandName: "verify", abstract: "Start a backup in a network of its own, to see that it works.",
        discussion: """
            Its guest reaches nothing, and what it writes is thrown away. The backup is good when the guest's agent answers, or SSH, HTTP, HTTPS, SMB \
            or Remote Desktop. Else the exit code is 1. Plans do this by themselves once a week.

            EXAMPLES
              apus backup verify web1
              apus backup verify db1 --port 5432 --address 192.0.2.20 --screen db1.png
              apus backup verify web1 --last --screen web1.png
            """)
    @OptionGroup var backup: BackupChoice
    @Option(help: "The TCP port that has to answer.") var port: Int?
    @Option(help: "The IPv4 address of a guest that takes none by DHCP. (default: the one in its definition)", transform: Self.address)
    var address: IPNetwork?
    @Option(help: ArgumentHelp("How long its guest is waited for. (default: 5min)", valueName: "time"), transform: Units.parseMilliseconds)
    var wait: Int?
    @Flag(help: "Start nothing: show what came of it the last time.") var last = false
    @Option(help: ArgumentHelp("Write the picture of its screen there, as PNG.", valueName: "file"), completion: .file()) var screen:
        String?
    @OptionGroup var connection: ConnectionOptions

    static func address(_ text: String) throws -> IPNetwork {
        guard let address = IPNetwork(text) else { throw ValidationError("\"\(text)\" is no IP address; write it as 192.0.2.10.") }
        return address
    }

    private var request: VerifyBackupRequest {
        VerifyBackupRequest(machine: backup.machine, at: backup.at, port: port, address: address, seconds: wait.map { $0 / 1_000 })
    }

    func validate() throws {
        if let mistake = request.mistake { throw ValidationError(mistake) }
        if last, request != VerifyBackupRequest(machine: backup.machine) || backup.id != nil || backup.uuid != nil {
            throw ValidationError("--last goes with no option but --screen.")
        }
    }

    func run(asking client: NodeClient) async throws {
        var request = request
        if backup.id != nil || backup.uuid != nil {
            let selected = try await backup.select(asking: client)
            (request.machine, request.id) = (selected.machine, selected.id)
        }
        if !last, Console.isWatched { Console.progress("The backup is started, and its guest is waited for.\n") }
        let report = try await last ? client.lastVerification(of: backup.machine) : client.verifyBackup(request)
        if let screen {
            do { try report.screen?.write(to: URL(filePath: screen)) } catch {
                throw CommandFailure(message: "\(screen) cannot be written: \(CreateMachine.reason(error))")
            }
        }
        try show(report) {
            Table.list([
                ("Backup", "\(report.backup.machine) as it was at \(Units.time(report.backup.date)), by \(report.backup.plan)"),
                ("Started", "\(Units.time(report.verifiedAt)) on \(report.node)"),
                ("Answered", report.answeredBy.map { "\($0), after \(report.seconds) s" } ?? "nothing"),
                ("Screen", report.screen == nil ? nil : screen ?? "get it with --last --screen FILE.png"),
            ])
        }
        if let problem = report.problem { throw CommandFailure(message: connection.json ? nil : problem) }
    }
}
