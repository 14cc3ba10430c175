import ClusterAPI

extension Samples {
    private static let configurationFiles = [ConfigurationFile(name: "gone.yaml", text: "name: gone\nstate: absent\n")]

    static let apply: [any Described] = [
        ApplyRequest(files: configurationFiles), configurationFiles,
        ApplyReport(steps: [ApplyStep(action: .delete, kind: .vm, name: "gone", summary: "Delete VM gone")], notices: []),
    ]
}
