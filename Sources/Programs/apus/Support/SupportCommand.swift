import ArgumentParser
import ClusterAPI
import ClusterModel
import Foundation
import NodeClient

struct SupportCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "support", abstract: "Collect diagnostic data for troubleshooting.",
        discussion: """
            EXAMPLE
              apus support bundle
            """,
        subcommands: [SupportBundle.self])
}

struct SupportBundle: RemoteCommand {
    static let configuration = CommandConfiguration(
        commandName: "bundle", abstract: "Create a support bundle with the logs and state of this node and its cluster.",
        discussion: """
            Run this command as root on each affected node. The bundle excludes passwords, tokens, keys, cloud-init data and guest console \
            output. It includes names, addresses and the event log. To create one bundle for all nodes, use the web console.

            EXAMPLES
              apus support bundle
              apus support bundle /tmp/apus.tar.gz --days 14
            """)
    @Argument(help: "The file to write. (default: ./apus-support-NODE-TIME.tar.gz)", completion: .file()) var file: String?
    @Option(help: "Include this many days of logs.", transform: Units.parser(of: .days)) var days = 3
    @OptionGroup var connection: ConnectionOptions

    func run(asking client: NodeClient) async throws {
        let host = ProcessInfo.processInfo.hostName.split(separator: ".").first.map(String.init) ?? "node"
        let time = Date().formatted(.iso8601.dateSeparator(.omitted).timeSeparator(.omitted))
        let name = "apus-support-\(host)-\(time)"
        let folder = FileManager.default.temporaryDirectory.appending(component: name)
        try FileManager.default.createDirectory(at: folder, withIntermediateDirectories: true, attributes: [.posixPermissions: 0o700])
        defer { try? FileManager.default.removeItem(at: folder) }

        // A part that cannot be had says why, in its place.
        let state = client.waiting(.seconds(10))
        await write("nodes.json", in: folder) { try Self.json(await state.nodes()) }
        await write("machines.json", in: folder) { try Self.json(await state.machines().map(Self.withoutSecrets)) }
        await write("disks.json", in: folder) { try Self.json(await state.disks()) }
        await write("events.json", in: folder) { try Self.json(await state.events(after: 0)) }
        await write("migrations.json", in: folder) { try Self.json(await state.migrations()) }
        await write("cluster.json", in: folder) { try Self.json(await state.clusterStatus()) }
        await write("sites.json", in: folder) { try Self.json(await state.call(Endpoints.sites)) }
        await write("tasks.json", in: folder) { try Self.json(await state.tasks()) }
        for (part, command) in HostEvidence.commands(days: days) {
            Console.progress(Console.isWatched ? "\r\u{1b}[K\(part)" : "")
            await write(part + ".txt", in: folder) {
                let result = try await HostProgram.run(["sh", "-c", command], seconds: 30)
                return Data(result.text.utf8)
            }
        }
        Console.progress(Console.isWatched ? "\r\u{1b}[K" : "")

        let path = file ?? name + ".tar.gz"
        let packed = try await HostProgram.run(
            ["tar", "--create", "--gzip", "--file", path, "--directory", folder.deletingLastPathComponent().path, name], seconds: 120)
        guard packed.isSuccess else { throw CommandFailure(message: "Cannot write \(path): \(packed.text)") }
        chmod(path, 0o600)
        try show(["file": path]) { "Created the support bundle \(path). Review its contents before you share it." }
    }

    private func write(_ part: String, in folder: URL, _ content: () async throws -> Data) async {
        let data: Data
        do { data = try await content() } catch { data = Data("Not available: \(error)\n".utf8) }
        try? data.write(to: folder.appending(component: part))
    }

    private static func json(_ value: some Encodable) throws -> Data { try APICoding.readableEncoder.encode(value) }

    private static func withoutSecrets(_ status: VMStatus) -> VMStatus {
        var status = status
        if status.machine.definition.cloudInit != nil { status.machine.definition.cloudInit = CloudInit() }
        if status.planned?.cloudInit != nil { status.planned?.cloudInit = CloudInit() }
        return status
    }
}
