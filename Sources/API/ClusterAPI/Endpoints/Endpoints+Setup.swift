import ClusterModel

/// These endpoints apply to the host that receives the request.
extension Endpoints {
    /// `apus node console`, and the setup pages of the web console.
    public static let hostSetup = Endpoint<NoContent, HostSetupStatus>(
        .get, "/v1/setup", "Get the console URL, certificate fingerprint, initiator name and setup defaults of this host", for: .operators,
        role: .administrator, deadline: .seconds(30))
    /// `apus init`. A repeated request skips the completed steps.
    public static let setUpSingleServer = Endpoint<SingleServerRequest, ClusterChange>(
        .post, "/v1/setup/single-server", "Set up this host as a single server with a local volume", for: .operators,
        role: .administrator, deadline: .seconds(60))
    /// Uses SendTargets without authentication, and stores no node record.
    public static let discoverTargets = Endpoint<TargetDiscoveryRequest, DiscoveredTargets>(
        .post, "/v1/setup/iscsi/discovery", "Discover the iSCSI targets of a portal from this host", for: .operators,
        role: .administrator, deadline: .seconds(240), isRepeatable: true)
    /// The same login as in `apus node setup --add-san`.
    public static let logInToTarget = Endpoint<TargetLoginRequest, TargetLogin>(
        .post, "/v1/setup/iscsi/login", "Log this host in to an iSCSI target, now and at every boot", for: .operators,
        role: .administrator, deadline: .seconds(400), isRepeatable: true, task: { request, _ in "Connecting to \(request.target)" })
}
