import ClusterModel

extension HostUpdate.Phase: Described {}
extension HostUpdate: Described {}
extension UpgradeOutlook: Described {}
extension UpgradeRoom: Described {}
extension HostWork.Action: Described {}
extension HostWork: Described {}
