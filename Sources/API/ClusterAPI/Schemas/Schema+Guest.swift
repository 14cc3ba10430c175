import ClusterModel

extension GuestInfo: Described {}
extension HotAddedResources: Described {}
extension UnusedResources: Described {}
extension GuestInterface: Described {}
extension GuestFileSystem: Described {}
extension GuestMemoryUsage: Described {}
extension DynamicMemoryStatus: Described {}
extension BalloonState: Described {}
