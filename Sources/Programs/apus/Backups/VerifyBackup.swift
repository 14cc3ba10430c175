import ArgumentParser
import ClusterAPI
import ClusterModel
import Foundation
import NodeClient

struct VerifyBackup: RemoteCommand {
    static let configuration = CommandConfiguration(
        commandName: "verify", abstract: "Test a backup by booting it in an isolated network.",
        discussion: """
            The guest cannot reach any other system, and its disk writes are discarded. The test passes if the guest agent, SSH, HTTP, \
            HTTPS, SMB or Remote Desktop responds. Otherwise, the exit code is 1. Backup plans run this test automatically once a week.

            EXAMPLES
              apus backup verify web1
              apus backup verify db1 --port 5432 --address 192.0.2.20 --screen db1.png
              apus backup verify web1 --last --screen web1.png
            """)
    @OptionGroup var backup: BackupChoice
    @Option(help: "The TCP port that must respond.") var port: Int?
    @Option(
        help: "The IPv4 address of a guest that does not use DHCP. (default: the address in the VM definition)", transform: Self.address)
    var address: IPNetwork?
    @Option(
        help: ArgumentHelp("How long to wait for the guest to respond. (default: 5min)", valueName: "time"),
        transform: Units.parseMilliseconds)
    var wait: Int?
    @Flag(help: "Show the result of the last test without starting a new one.") var last = false
    @Option(help: ArgumentHelp("Save a PNG screenshot of the guest to this file.", valueName: "file"), completion: .file()) var screen:
        String?
    @OptionGroup var connection: ConnectionOptions

    static func address(_ text: String) throws -> IPNetwork {
        guard let address = IPNetwork(text) else {
            throw ValidationError("Invalid IP address \"\(text)\". Use an address such as 192.0.2.10.")
        }
        return address
    }

    private var request: VerifyBackupRequest {
        VerifyBackupRequest(machine: backup.machine, at: backup.at, port: port, address: address, seconds: wait.map { $0 / 1_000 })
    }

    func validate() throws {
        if let mistake = request.mistake { throw ValidationError(mistake) }
        if last, request != VerifyBackupRequest(machine: backup.machine) || backup.id != nil || backup.uuid != nil {
            throw ValidationError("--last cannot be combined with options other than --screen.")
        }
    }

    func run(asking client: NodeClient) async throws {
        var request = request
        if backup.id != nil || backup.uuid != nil {
            let selected = try await backup.select(asking: client)
            (request.machine, request.id) = (selected.machine, selected.id)
        }
        if !last, Console.isWatched { Console.progress("Booting the backup and waiting for the guest to respond.\n") }
        let report =
            try await last ? client.call(Endpoints.lastVerification, backup.machine) : client.call(Endpoints.verifyBackup, body: request)
        if let screen {
            do { try report.screen?.write(to: URL(filePath: screen)) } catch {
                throw CommandFailure(message: "\(screen) cannot be written: \(InputFile.reason(error))")
            }
        }
        try show(report) {
            Table.list([
                ("Backup", "\(report.backup.machine) from \(Units.time(report.backup.date)), plan \(report.backup.plan)"),
                ("Started", "\(Units.time(report.verifiedAt)) on \(report.node)"),
                ("Response", report.answeredBy.map { "\($0), after \(report.seconds) s" } ?? "none"),
                ("Screenshot", report.screen == nil ? nil : screen ?? "save it with --last --screen FILE.png"),
            ])
        }
        if let problem = report.problem { throw CommandFailure(message: connection.json ? nil : problem) }
    }
}
