extension Endpoints {
    /// The owner of a fault-tolerant VM calls it on the node that the log has assigned. No request removes the standby.
    public static let prepareStandby = Endpoint<StandbyOffer, IncomingReady>(
        .post, "/v1/peer/standbys", "Start the standby of a fault-tolerant VM", for: .peers, deadline: .seconds(60))
    /// The owner calls it after it has dropped a standby for an operation.
    public static let awaitStandbyRemoval = Endpoint<NoContent, NoContent>(
        .post, "/v1/peer/standbys/{id}/await-removal", "Wait until this node has removed the dropped standby of a VM", for: .peers,
        deadline: .seconds(5), isRepeatable: true)
}
