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
extension BalanceMove: Described {}
extension NodeAddress: Described {}
extension NodeAddresses: Described {}
extension JoinOffer: Described { public static var notes: [String: Note] { ["apiPort": .init(.integer(minimum: 1))] } }
extension MembershipBundle.CertificateFiles: Described { public static var schemaName: String? { "CertificateFiles" } }
extension MembershipBundle: Described { public static var notes: [String: Note] { ["image": .init(.text(format: "byte"))] } }
extension JoinState.Phase: Described { public static var schemaName: String? { "JoinPhase" } }

extension Schema {
    /// Bytes as base64.
    static let secret = Schema.text(format: "byte")
}
