import ClusterModel

extension Endpoints {
    /// The web console builds its settings form from the reply.
    public static let vmSettings = Endpoint<NoContent, VMSettingTable>(
        .get, "/v1/vm-settings", "Describe the settings of a VM definition", for: .operators, allowsTagLimitedUsers: true,
        deadline: .seconds(5))
}
