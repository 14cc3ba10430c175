import ClusterModel

extension RuleSetName: Described {
    /// A name is text in JSON.
    public static var schema: Schema { .operatorName }
}
extension FirewallRule: Described {
    /// A rule is one line of text in JSON.
    public static var schema: Schema { .text(pattern: "^ *[A-Za-z]+ +[A-Za-z]+( .*)?$") }
}
extension FirewallPacket: Described {
    /// The addresses are required, so they need a pattern that selects a valid example.
    public static var notes: [String: Note] {
        let address = Note(.text(pattern: "^[0-9A-Fa-f]*[.:][0-9A-Fa-f.:/]+$"))
        return ["source": address, "destination": address]
    }
}
extension FirewallDirection: Described {}
extension FirewallAction: Described {}
extension FirewallRuleSet: Described {}
extension FirewallEntry: Described {}
extension FirewallEntry.Origin: Described {}
extension FlowBatch: Described {}
