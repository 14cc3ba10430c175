import ArgumentParser
import ClusterAPI
import ClusterModel
import NodeClient
import SourceHosts
import VMImport

/// Imports that the node runs as a job.
extension ImportMachine {
    private var needsJob: Bool { warm || detach || hostKey != nil }
    private var needsLocalFiles: Bool { staging != nil || !disk.isEmpty }

    func validate() throws {
        if needsJob, needsLocalFiles {
            throw ValidationError("--staging and --disk cannot be combined with --warm, --detach or --host-key.")
        }
        if warm || hostKey != nil, !file.lowercased().hasPrefix("ssh://") {
            throw ValidationError("--warm and --host-key need a source host, such as ssh://root@oldhost/web1.")
        }
    }

    /// - Returns: False if this command must read the source itself, for example because the login needs a password.
    func runOnNode(from vm: SourceVM?, asking client: NodeClient) async throws -> Bool {
        let isRequired = needsJob || (vm != nil && connection.node != nil)
        guard !needsLocalFiles, isRequired || (vm != nil && !dryRun) else { return false }
        let request = request(source: try vm?.address ?? connection.pathOnNode(file))
        let running: ImportStatus?
        var preview: ImportPreview?
        do {
            running = try await client.call(Endpoints.imports).first { isRepeated($0, by: request) }
            if running == nil { preview = try await self.preview(request, on: vm?.host, asking: client) }
        } catch let error where !isRequired {
            Console.progress("The disks are staged on this host, because the node cannot read them directly. \(error)\n\n")
            return false
        }
        if let running {
            Console.progress("This import is already in progress, and keeps its settings.\n")
            try await follow(running, asking: client)
        } else if let preview {
            try await start(request, preview, asking: client)
        }
        return true
    }

    private func isRepeated(_ status: ImportStatus, by request: ImportRequest) -> Bool {
        guard !dryRun, !status.phase.isFinal, status.phase != .canceling else { return false }
        return status.source == request.source && status.isWarm == warm && (name == nil || name?.name == status.name)
    }

    private func preview(_ request: ImportRequest, on host: SourceHost?, asking client: NodeClient) async throws -> ImportPreview {
        if let host {
            let reply = try await client.call(Endpoints.inspectImportHost, body: ImportHostRequest(host: host.address, hostKey: hostKey))
            if let problem = ImportText.accessProblem(of: reply, at: host.address) { throw CommandFailure(message: problem) }
        }
        return try await client.call(Endpoints.previewImport, body: request)
    }

    private func start(_ request: ImportRequest, _ preview: ImportPreview, asking client: NodeClient) async throws {
        let networks = preview.networks.map(\.name)
        if let unknown = request.bridges?.keys.sorted().first(where: { !networks.contains($0) }) {
            let names = networks.isEmpty ? "none" : ImportPlan.visible(networks.joined(separator: ", "))
            throw CommandFailure(message: "\(file) has no network \"\(unknown)\" for --bridge. Available networks: \(names)")
        }
        let machine = ImportedMachine(
            definition: preview.definition, images: preview.images, findings: preview.findings ?? [], hardware: preview.hardware)
        guard try await approve(machine, from: request.source, preview: preview, asking: client) else { return }
        try await follow(client.call(Endpoints.startImport, body: request), asking: client)
    }

    private func follow(_ started: ImportStatus, asking client: NodeClient) async throws {
        let status = detach ? started : try await ImportDisplay(name: started.name, client: client).waitForSuccess()
        if detach || warm { return try show(status) { ImportText.summary(status) } }
        if let problem = status.problem { Console.progress(ImportPlan.visible(problem) + "\n") }
        try show(await client.machine(status.name)) { "\(status.name) was created. Start it with: apus vm start \(status.name)" }
    }
}
