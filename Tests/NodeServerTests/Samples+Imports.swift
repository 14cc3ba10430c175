import ClusterAPI
import ClusterModel

extension Samples {
    /// The requests and replies of imports.
    static var imports: [any Described] {
        let key = "ssh-ed25519 AAAA apus-import@n1"
        var host = ImportHost(node: n1, access: .ready, publicKey: key)
        host.vms = [ImportCandidate(name: "web", source: "ssh://root@old/web", state: .running)]
        var request = ImportRequest(source: "ssh://root@old/web")
        (request.isWarm, request.firmware, request.diskBus, request.bridges) = (true, .uefi, .sata, ["LAN": "network:office"])
        var preview = ImportPreview(definition: definition)
        preview.findings = [ImportFinding(.dropped, "The sound card is not imported.", settings: ["devices/sound"])]
        (preview.networks, preview.warnings) = ([ImportNetwork(name: "LAN", bridge: "br0")], ["The sound card is not imported."])
        var status = ImportStatus(name: definition.name, node: n1, source: request.source, isWarm: true, startedAt: moment)
        (status.phase, status.task, status.syncedAt) = (.ready, task, moment)
        let statuses: [ImportStatus] = [status]
        return [
            ImportKey(node: n1, publicKey: key), ImportHostRequest(host: "root@old", hostKey: "SHA256:abc"), host, request, preview,
            status, statuses, CutoverRequest(start: true, force: false, timeoutSeconds: 60), CancelImportRequest(force: true),
        ]
    }
}
