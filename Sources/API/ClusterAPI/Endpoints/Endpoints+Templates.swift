import ClusterModel

extension Endpoints {
    /// `apus vm deploy`.
    public static let deployTemplate = Endpoint<DeployRequest, [VMStatus]>(
        .post, "/v1/machines/{name}/deploy", "Create VMs from a template", for: .operators, deadline: .seconds(3_600), isCancelable: true,
        task: { "Deploying VMs from \($1)" })
}
