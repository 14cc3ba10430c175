import ArgumentParser
import ClusterModel
import DataPath
import DataPathServer
import Foundation
import ISCSI

@main
struct DataPathCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "apus-diskd",
        abstract: "Run the data path of an Apus node, which transfers the disk I/O of its VMs to and from the SAN.",
        discussion: """
            apusd starts this program and configures its exports. The program keeps running when apusd exits. If the program itself \
            exits, the disk I/O of the VMs waits until apusd restarts it.
            """, version: ApusVersion.current)

    @Option(help: "The directory for the sockets and the list of exports.") var folder: String
    @Option(help: "ADDRESS:PORT of the target.") var portal: String
    @Option(help: "The target's iSCSI qualified name.") var target: String
    @Option(help: "This node's iSCSI qualified name.") var initiator: String
    @Option(help: "The seed for the iSCSI session ID. It must be the same at each start.") var identity: String
    @Option(help: "The CHAP user name.") var user: String?
    @Option(help: "A file with the CHAP secret.") var secretFile: String?
    @Option(help: "The user ID that all VMs started by earlier versions run as.") var machineUser: UInt32
    @Option(name: .customLong("machine-ids"), help: "The range of user IDs for VMs. Each VM runs under its own ID.")
    var machineIDs: UserIDRange

    func run() throws {
        try ISCSILibrary.check()
        var credentials: ISCSITarget.Credentials?
        if let user, let secretFile {
            let secret = try String(contentsOfFile: secretFile, encoding: .utf8).trimmingCharacters(in: .whitespacesAndNewlines)
            credentials = .init(user: user, secret: secret)
        }
        // A client that goes away in the middle of an answer must not end the others' disks.
        signal(SIGPIPE, SIG_IGN)
        let server = try DataPathServer(
            folder: DataPathFolder(path: folder),
            target: ISCSITarget(portal: portal, name: target, initiator: initiator, credentials: credentials),
            identity: ISCSISessionIdentity(stableFor: identity), machineUser: machineUser, machineIDs: machineIDs)
        try server.run()
    }
}

extension UserIDRange: ExpressibleByArgument {
    public init?(argument: String) { self.init(argument) }
}
