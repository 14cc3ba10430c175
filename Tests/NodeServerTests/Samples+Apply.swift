import ClusterAPI
import ClusterModel

extension Samples {
    private static let configurationFiles = [ConfigurationFile(name: "gone.yaml", text: "name: gone\nstate: absent\n")]

    static let apply: [any Described] = [
        ApplyRequest(files: configurationFiles), configurationFiles,
        [RelocatedVM(machine.definition, site: "dr", hasRemoteOrigin: true, hasLeft: false)],
        ApplyReport(steps: [ApplyStep(action: .delete, kind: .vm, name: "gone", summary: "Delete VM gone")], notices: []),
    ]
}
