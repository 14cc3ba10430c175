import ClusterModel

extension DeployRequest: Described {}
extension DeployedVM: Described {}
