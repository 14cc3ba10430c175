import ClusterModel

extension Acceleration: Described {}
extension HostPackage: Described {}
extension NodeFacts: Described { public static var notes: [String: Note] { ["layouts": .init(.list(.integer(minimum: 1)))] } }
extension NodeCondition: Described {}
extension VolumeCondition: Described {}
extension NodeFault: Described {}
extension NodeFault.Severity: Described {}
extension BridgeFault: Described {}
extension BridgeFault.Kind: Described {}
extension VolumeCondition.Access: Described {}
extension BackendCondition: Described {}
extension BackendProblem: Described {}
extension BackendProblem.Kind: Described {}
extension LinkCondition: Described {}
extension LinkCondition.Kind: Described {}
extension NodeStatus: Described {}
extension DiskID: Described { public static var schema: Schema { .text() } }
extension Extent: Described {}
extension NamedExtent: Described {}
extension OwnershipSlot: Described {}

extension DiskContent: Described {
    public static var schema: Schema {
        .oneOf([
            .enumCase("empty"),
            .enumCase("clusterSharedVolume", [.init("id", .uuid), .init("label", .text())]),
            .enumCase("foreign", [.init("description", .text(), "The content that was detected.")]),
            .enumCase("damaged", [.init("description", .text(), "Description of the damage.")]),
        ])
    }
}

extension SharedDiskStatus: Described {}
