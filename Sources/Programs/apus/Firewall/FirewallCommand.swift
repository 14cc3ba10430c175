import ArgumentParser
import ClusterAPI
import ClusterModel
import NodeClient

struct FirewallCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "firewall", abstract: "Manage the firewall rule sets that filter the traffic of VMs.",
        discussion: """
            A rule set applies to the VMs that have one of its tags, and to the adapters that name it. By default, these VMs receive only \
            the traffic that a rule accepts, and the replies to their own connections. For the rules of one VM, see: apus vm firewall --help

            \(FirewallText.syntax)

            EXAMPLES
              apus firewall add web --tag web --rule 'in accept tcp port 80,443'
              apus firewall set web --add-rule 'in accept tcp port 22 from 192.0.2.0/24'
              apus firewall list
            """,
        subcommands: [ListRuleSets.self, ShowRuleSet.self, AddRuleSet.self, SetRuleSet.self, RemoveRuleSet.self])
}

extension FirewallRule {
    /// Parses a rule of the command line.
    static func parse(_ text: String) throws -> Self {
        guard let rule = Self(text) else { throw ValidationError(problem(in: text) ?? "\"\(text)\" \(mistake)") }
        return rule
    }
}

extension [FirewallRule] {
    /// Inserts rules before a position that counts from 1, or at the end. Skips the rules that exist, so that a script can run twice.
    mutating func add(_ rules: [FirewallRule], at position: Int?) throws {
        if let position, !(1...count + 1).contains(position) {
            throw CommandFailure(message: "Position \(position) is out of range. Use 1 to \(count + 1).")
        }
        if position != nil, let index = firstIndex(where: rules.contains), index + 1 != position {
            throw CommandFailure(message: "\"\(self[index])\" is already rule \(index + 1). To move it, remove it first.")
        }
        insert(contentsOf: rules.filter { !contains($0) }, at: (position ?? count + 1) - 1)
    }

    /// Removes rules, each specified by its text or by its position before the first removal.
    mutating func remove(_ selectors: [String]) throws {
        let indices = try selectors.map { selector in
            let rule = Int(selector) == nil ? try FirewallRule.parse(selector) : nil
            // The comment can be omitted.
            let index = Int(selector).map { Swift.max($0, 0) - 1 } ?? firstIndex { $0 == rule || $0.uncommented == rule }
            guard let index, self.indices.contains(index) else {
                throw CommandFailure(message: "There is no rule \"\(selector)\". Specify the text or the position of an existing rule.")
            }
            return index
        }
        for index in Set(indices).sorted(by: >) { remove(at: index) }
    }
}

extension [RuleSetStatus] {
    fileprivate func named(_ name: RuleSetName) throws -> RuleSetStatus {
        guard let status = first(where: { $0.ruleSet.name == name }) else {
            throw CommandFailure(message: "There is no rule set \(name). See: apus firewall list")
        }
        return status
    }
}

extension RemoteCommand {
    /// Saves a rule set unless another user has changed it, and lists the VMs that it affects.
    fileprivate func save(_ ruleSet: FirewallRuleSet, replacing old: RuleSetStatus?, _ client: NodeClient) async throws {
        let status = try await client.expecting(old?.revision ?? .absent).call(Endpoints.setRuleSet, body: ruleSet).named(ruleSet.name)
        try show(status) { FirewallText.ruleSet(status, previousVMs: old?.vms ?? []) }
    }
}

struct ListRuleSets: RemoteCommand {
    static let configuration = CommandConfiguration(
        commandName: "list", abstract: "List the rule sets in the order of evaluation.",
        discussion: """
            EXAMPLE
              apus firewall list
            """)
    @OptionGroup var connection: ConnectionOptions

    func run(asking client: NodeClient) async throws {
        let all = try await client.call(Endpoints.ruleSets)
        try show(all) { FirewallText.ruleSets(all) }
    }
}

struct ShowRuleSet: RemoteCommand {
    static let configuration = CommandConfiguration(
        commandName: "show", abstract: "Show the rules of a rule set, and the VMs that it applies to.",
        discussion: """
            EXAMPLE
              apus firewall show web
            """)
    @Argument(help: "The rule set.", completion: Completions.ruleSets, transform: RuleSetName.parse) var name: RuleSetName
    @OptionGroup var connection: ConnectionOptions

    func run(asking client: NodeClient) async throws {
        let status = try await client.call(Endpoints.ruleSets).named(name)
        try show(status) { FirewallText.ruleSet(status) }
    }
}

struct AddRuleSet: RemoteCommand {
    static let configuration = CommandConfiguration(
        commandName: "add", abstract: "Add a rule set. It applies immediately to the VMs that have its tags.",
        discussion: """
            \(FirewallText.syntax)

            EXAMPLES
              apus firewall add web --tag web --rule 'in accept tcp port 80,443'
              apus firewall add no-mail --tag web --priority 10 --rule 'out drop tcp port 25'
            """)
    @Argument(help: "The name of the new rule set.", transform: RuleSetName.parse) var name: RuleSetName
    @Option(help: "Add this rule. You can repeat the option.", transform: FirewallRule.parse) var rule: [FirewallRule] = []
    @Option(help: "Apply the rule set to the VMs with this tag. You can repeat the option.", transform: MachineTag.parse)
    var tag: [MachineTag] = []
    @Option(help: "Set the priority, 0 to 1000. Lower numbers are evaluated first. (default: 100)") var priority: Int?
    @Option(name: .customLong("description"), help: ArgumentHelp("Set a description.", valueName: "text")) var note: String?
    @OptionGroup var connection: ConnectionOptions

    func run(asking client: NodeClient) async throws {
        var ruleSet = FirewallRuleSet(name: name, description: note, tags: tag, rules: rule)
        if let priority { ruleSet.priority = priority }
        let current = try await client.call(Endpoints.ruleSets).first { $0.ruleSet.name == name }
        if let current, current.ruleSet != ruleSet {
            throw CommandFailure(message: "Rule set \(name) already exists. To change it, see: apus firewall set --help")
        }
        try await save(ruleSet, replacing: current, client)
    }
}

struct SetRuleSet: LossAcceptingCommand {
    static let configuration = CommandConfiguration(
        commandName: "set", abstract: "Change a rule set. The change also applies to running VMs.",
        discussion: """
            Settings that you omit keep their value. Established connections are not affected. You can repeat the options for rules and \
            tags. Rules are removed before others are added.

            EXAMPLES
              apus firewall set web --add-rule 'in accept tcp port 22 from 192.0.2.0/24'
              apus firewall set web --add-rule 'in drop from 203.0.113.9' --position 1
              apus firewall set web --remove-rule 2
              apus firewall set web --tag web --tag shop --priority 50
            """)
    @Argument(help: "The rule set.", completion: Completions.ruleSets, transform: RuleSetName.parse) var name: RuleSetName
    @Option(help: ArgumentHelp("Add this rule at the end.", valueName: "rule"), transform: FirewallRule.parse)
    var addRule: [FirewallRule] = []
    @Option(help: ArgumentHelp("Add the rules at this position instead. The first is 1.", valueName: "number")) var position: Int?
    @Option(help: ArgumentHelp("Remove the rule with this text or position.", valueName: "rule")) var removeRule: [String] = []
    @Option(help: "Replace the tags with this one.", transform: MachineTag.parse) var tag: [MachineTag] = []
    @Flag(help: "Remove all tags.") var noTags = false
    @Option(help: "Set the priority, 0 to 1000. Lower numbers are evaluated first.") var priority: Int?
    @Option(name: .customLong("description"), help: ArgumentHelp("Set the description, or none.", valueName: "text")) var note: String?
    @OptionGroup var losses: AcceptLossOption
    @OptionGroup var connection: ConnectionOptions

    func validate() throws {
        if position != nil, addRule.isEmpty { throw ValidationError("--position requires --add-rule.") }
        if noTags, !tag.isEmpty { throw ValidationError("Specify --tag or --no-tags, not both.") }
        if addRule.isEmpty, removeRule.isEmpty, tag.isEmpty, !noTags, priority == nil, note == nil {
            throw ValidationError("Specify a change: --add-rule, --remove-rule, --tag, --no-tags, --priority or --description.")
        }
    }

    func run(asking client: NodeClient) async throws {
        let current = try await client.call(Endpoints.ruleSets).named(name)
        var ruleSet = current.ruleSet
        try ruleSet.rules.remove(removeRule)
        try ruleSet.rules.add(addRule, at: position)
        if noTags || !tag.isEmpty { ruleSet.tags = tag }
        if let priority { ruleSet.priority = priority }
        if let note { ruleSet.description = note.lowercased() == "none" ? nil : note }
        try await save(ruleSet, replacing: current, client)
    }
}

struct RemoveRuleSet: LossAcceptingCommand {
    static let configuration = CommandConfiguration(
        commandName: "remove", abstract: "Remove a rule set that no adapter names.",
        discussion: """
            If the rule set selects VMs by tag, the command asks for confirmation and needs --accept-loss firewall. Their adapters stay \
            filtered: without other rules, they drop all inbound connections.

            EXAMPLE
              apus firewall remove web
            """)
    @Argument(help: "The rule set.", completion: Completions.ruleSets, transform: RuleSetName.parse) var name: RuleSetName
    @Flag(help: "Do not ask for confirmation.") var yes = false
    @OptionGroup var losses: AcceptLossOption
    @OptionGroup var connection: ConnectionOptions

    func run(asking client: NodeClient) async throws {
        let vms = try await client.call(Endpoints.ruleSets).named(name).vms
        if !vms.isEmpty, !yes {
            let text = "Remove rule set \(name), which applies to \(FirewallText.list(vms))?"
            try Question(text: text, refusal: "Nothing was changed.").confirm()
        }
        let all = try await client.call(Endpoints.removeRuleSet, name)
        try show(all) { "Rule set \(name) was removed." + (vms.isEmpty ? "" : " It no longer applies to \(FirewallText.list(vms)).") }
    }
}
