import ClusterModel

extension Endpoints {
    /// `apus replica rehearsal list` and `show`.
    public static let rehearsals = Endpoint<NoContent, [RehearsalStatus]>(
        .get, "/v1/rehearsals", "List the rehearsal schedules and their results", for: .operators, deadline: .seconds(10))
    /// `apus replica rehearsal add`.
    public static let setRehearsal = Endpoint<RehearsalSchedule, RehearsalStatus>(
        .post, "/v1/rehearsals", "Create or replace a rehearsal schedule", for: .operators, role: .administrator, deadline: .seconds(30),
        maxRequestBytes: 1 << 20)
    /// `apus replica rehearsal remove`.
    public static let removeRehearsal = Endpoint<NoContent, NoContent>(
        .delete, "/v1/rehearsals/{name}", "Remove a rehearsal schedule, and cancel its rehearsal", for: .operators, role: .administrator,
        deadline: .seconds(30))
    /// `apus replica rehearsal run`.
    public static let runRehearsal = Endpoint<NoContent, RehearsalStatus>(
        .post, "/v1/rehearsals/{name}/run", "Start a rehearsal now, and respond when it is queued", for: .operators, deadline: .seconds(30))

    /// Like ``readiness``, but a VM is ready only if its guest responds.
    public static let guestReadiness = Endpoint<NoContent, ReadinessStatus>(
        .get, "/v1/peer/machines/{name}/guest-readiness", "Check that the guest of a VM is ready and responds", for: .peers,
        deadline: .seconds(15))
}
