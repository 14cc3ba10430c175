import ClusterModel

extension ClusterName: Described { public static var schema: Schema { .operatorName } }
extension NodeID: Described { public static var schema: Schema { .integer(minimum: 1) } }
extension WitnessChoice: Described { public static var schema: Schema { .text(pattern: "^(auto|none|disk:.+|share:/.*)$") } }
extension ClusterChange.Kind: Described {}
extension ClusterChange.Outcome: Described {}
extension ClusterChange.Step: Described {}
extension ClusterChange: Described {}
extension Membership.State: Described {}
extension Membership: Described {}
extension TokenRequest: Described { public static var notes: [String: Note] { ["lifetimeSeconds": .init(.integer(minimum: 60))] } }
extension TokenReply: Described { public static var notes: [String: Note] { ["port": .init(.integer(minimum: 1))] } }
extension CreateClusterRequest: Described {}
extension PriorValidation: Described {}
extension AddNodeRequest: Described {}
extension ForceRequest: Described {}
extension PauseNodeRequest: Described {}
extension ResumeNodeRequest: Described {}
extension BalanceMove: Described {}
extension DestroyClusterRequest: Described {}
extension NodeAddress: Described {}
extension NodeAddresses: Described {}
extension JoinPreparation: Described {}
extension JoinOffer: Described { public static var notes: [String: Note] { ["apiPort": .init(.integer(minimum: 1))] } }
extension JoinOrder: Described {}
extension MembershipDelivery: Described {}
extension MembershipBundle.CertificateFiles: Described { public static var schemaName: String? { "CertificateFiles" } }
extension MembershipBundle: Described { public static var notes: [String: Note] { ["image": .init(.text(format: "byte"))] } }
extension MemberOrder.Action: Described {}
extension MemberOrder: Described {}
extension CorosyncFilesReply: Described {}
extension JoinState.Phase: Described { public static var schemaName: String? { "JoinPhase" } }
extension JoinState: Described {}

extension Schema {
    /// Bytes as base64.
    static let secret = Schema.text(format: "byte")
}
