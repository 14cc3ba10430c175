import ClusterModel

extension Endpoints {
    /// The web console builds its settings form from the reply.
    public static let vmSettings = Endpoint<NoContent, VMSettingTable>(
        .get, "/v1/vm-settings", "Describe the settings of a VM definition", for: .operators, allowsTagLimitedUsers: true,
        deadline: .seconds(5))
    /// `apus vm create`, `set` and `edit`, and the forms of the web console.
    public static let startOutlook = Endpoint<VMDefinition, StartOutlook>(
        .post, "/v1/vm-settings/check", "Check whether a node could start a VM with a definition", for: .operators,
        allowsTagLimitedUsers: true, deadline: .seconds(20), isRepeatable: true)
    /// `-WhatIf` in PowerShell. It fails as ``changeMachine`` would, except for a lack of space and for errors of QEMU.
    public static let previewChange = Endpoint<ChangeMachineRequest, DefinitionPreview>(
        .post, "/v1/machines/{name}/definition/preview", "Check a change of the definition of a VM without applying it", for: .operators,
        allowsTagLimitedUsers: true, deadline: .seconds(60), isRepeatable: true, canLowerProtection: true)
    /// The cloud-init forms of the web console. With a separate request, no task, definition or log entry ever contains the password.
    public static let hashGuestPassword = Endpoint<GuestPasswordRequest, GuestPasswordHash>(
        .post, "/v1/vm-settings/password-hash", "Hash the password of a guest account for cloud-init", for: .operators,
        allowsTagLimitedUsers: true, deadline: .seconds(20), isRepeatable: true, maxRequestBytes: 4 << 10)
}
