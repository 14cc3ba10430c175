import ArgumentParser
import ClusterAPI
import ClusterModel
import NodeClient
import VMDefinitions

struct SetMachine: RemoteCommand {
    static let configuration = CommandConfiguration(
        commandName: "set", abstract: "Change a machine, and where and when the cluster runs it by itself.",
        discussion: """
            It may run meanwhile. What is not named stays as it is. What cannot change while it runs waits until it is started the next time.

              memory=4GiB  vcpus=2  cpu=MODEL  machine=TYPE  firmware=bios|uefi  vnc=yes|no  onCrash=restart|stop  clock=utc|local
              secureBootKeys=2023   its firmware starts what Microsoft signs today; have BitLocker's recovery key at hand
              backupFreeze=yes|no   whether the guest agent freezes the guest's file systems for a backup
              description=TEXT      what it is there for; none for nothing
              tags=shop,web         by which `apus vm list --tag` finds it; none for none
              disk.NAME=40GiB       a disk grows, or is added; with none it is taken out, and what is on it is kept
              network.NAME=BRIDGE   a network adapter goes to another bridge, or is added; none takes it out
              network.NAME=network:office   the same with a network of the cluster
              vlans.NAME=20,30-39   what a guest that is a router gets there with tags; or none
              macFilter.NAME=yes|no whether its guest sends from the machine's own MAC addresses alone
              addresses.NAME=IP,IP  the only IP addresses that its guest sends from; any for all
              queues.NAME=4         number of queue pairs of a network adapter (multiqueue), 1 to 16
              cdrom=IMAGE|empty     what is in the CD-ROM drives, separated by commas; none for no drive
              boot=cdrom,root       where it looks for a system first

              start=auto|manual     started elsewhere when its node is lost, or left off
              priority=high|normal|low      start order after a failover, and share of CPU time on a busy host
              owners=n1,n2|any      the only nodes it may be placed on
              prefer=n1,n2|none     the best first
              apart=WORD|none       machines with the same word run on different nodes, as far as there are enough
              together=WORD|none    machines with the same word run on one node, as far as it has room
              failures=3/6h|any     after so many failovers within so many hours it is left off
              failback=never|always|22-6
                                    whether, or at which hours of the day, it goes back to the node it prefers
              drain=live|quick|stop how it leaves a node that is drained; with stop its guest shuts down, and is started when the node \
            takes machines again

            EXAMPLES
              apus vm set web memory=4GiB vcpus=2
              apus vm set web cdrom=debian-12
              apus vm set db priority=high prefer=n1 failback=22-6
              apus vm set dc1 apart=domain-controllers tags=directory description="Signs everybody in."
            """)
    @Argument(help: "The machine.", completion: Completions.machines, transform: VMName.parse) var name: VMName
    @Argument(help: ArgumentHelp("What to change.", valueName: "key=value")) var settings: [String]
    @OptionGroup var connection: ConnectionOptions

    func run(asking client: NodeClient) async throws {
        let before = try await client.machine(name)
        var policy = before.policy ?? MachinePolicy()
        let basis = before.planned ?? before.machine.definition
        var definition = basis
        for setting in settings {
            let parts = setting.split(separator: "=", maxSplits: 1, omittingEmptySubsequences: false).map(String.init)
            guard parts.count == 2 else { throw ValidationError("\"\(setting)\" is no setting; write KEY=VALUE.") }
            do {
                if let changed = try VMDefinitionFile.change(definition, parts[0], to: parts[1]) {
                    definition = changed
                } else {
                    try PolicyText.change(&policy, parts[0], parts[1])
                }
            } catch let errors as DefinitionErrors { throw ValidationError(errors.description) }
        }
        var status = before
        if policy != before.policy ?? MachinePolicy() { status = try await client.setPolicy(of: name, policy) }
        if definition != basis { status = try await client.changeMachine(name, ChangeMachineRequest(definition: definition, basis: basis)) }
        let (after, hasDefinition) = (status, definition != basis)
        try show(after) {
            let settings = PolicyText.settings(of: after.policy ?? MachinePolicy()).joined(separator: " ")
            return hasDefinition ? ChangeText.text(before: before, after: after) : "\(name): \(settings)"
        }
    }
}

/// What became of a change of a machine's definition.
enum ChangeText {
    static func text(before: VMStatus, after: VMStatus) -> String {
        let name = after.machine.name
        var lines = after.machine.definition.differences(from: before.machine.definition)
        if lines.isEmpty, after.planned == before.planned { return "\(name) is as it was." }
        if let planned = after.planned {
            lines += planned.differences(from: after.machine.definition).map { "\($0), when it is started the next time" }
        }
        return (["\(name) was changed."] + lines.map { "  " + $0 }).joined(separator: "\n")
    }
}

/// A machine's policy as `apus vm set` takes it and `apus vm show` prints it.
enum PolicyText {
    static func change(_ policy: inout MachinePolicy, _ key: String, _ value: String) throws {
        func wrong(_ allowed: String) -> ValidationError { ValidationError("\(key) cannot be \"\(value)\"; write \(allowed).") }
        func nodes(_ none: String) throws -> [NodeName] {
            try value.lowercased() == none ? [] : value.split(separator: ",").map { try NodeName.parse(String($0)) }
        }
        func word() -> String? { value.lowercased() == "none" ? nil : value }
        switch key.lowercased() {
        case "start":
            guard ["auto", "manual"].contains(value.lowercased()) else { throw wrong("auto or manual") }
            policy.startsByItself = value.lowercased() == "auto"
        case "priority":
            guard let priority = MachinePolicy.Priority(rawValue: value.lowercased()) else { throw wrong("high, normal or low") }
            policy.priority = priority
        case "owners": policy.possibleOwners = try nodes("any")
        case "prefer": policy.preferredOwners = try nodes("none")
        case "apart": policy.apart = word()
        case "together": policy.together = word()
        case "failures":
            let numbers = value.lowercased().split(separator: "/").map(String.init)
            if value.lowercased() == "any" {
                policy.failureLimit = nil
            } else if numbers.count == 2, numbers[1].hasSuffix("h"), let count = Int(numbers[0]), let hours = Int(numbers[1].dropLast()) {
                policy.failureLimit = .init(count: count, hours: hours)
            } else {
                throw wrong("a number and hours, as 3/6h, or any")
            }
        case "failback":
            let hours = value.split(separator: "-").map { Int($0) }
            switch value.lowercased() {
            case "never": policy.failback = nil
            case "always": policy.failback = .always
            default:
                guard hours.count == 2, let from = hours[0], let to = hours[1] else {
                    throw wrong("never, always, or two hours of the day, as 22-6")
                }
                policy.failback = .init(from: from, to: to)
            }
        case "drain":
            guard let departure = MachinePolicy.Departure(rawValue: value.lowercased()) else { throw wrong("live, quick or stop") }
            policy.departure = departure == .live ? nil : departure
        default:
            throw ValidationError(
                "There is no setting \"\(key)\"; there are start, priority, owners, prefer, apart, together, failures, failback and drain, and "
                    + VMDefinitionFile.settings.map(\.key).joined(separator: ", ") + ".")
        }
        if let mistake = policy.mistake { throw ValidationError(mistake) }
    }

    static func settings(of policy: MachinePolicy) -> [String] {
        func list(_ nodes: [NodeName], _ none: String) -> String { nodes.isEmpty ? none : nodes.map(\.rawValue).joined(separator: ",") }
        let failback = policy.failback.map { $0 == .always ? "always" : "\($0.from)-\($0.to)" } ?? "never"
        return [
            "start=\(policy.startsByItself ? "auto" : "manual")", "priority=\(policy.priority.rawValue)",
            "owners=\(list(policy.possibleOwners, "any"))", "prefer=\(list(policy.preferredOwners, "none"))",
            "apart=\(policy.apart ?? "none")", "together=\(policy.together ?? "none")",
            "failures=\(policy.failureLimit.map { "\($0.count)/\($0.hours)h" } ?? "any")", "failback=\(failback)",
            "drain=\((policy.departure ?? .live).rawValue)",
        ]
    }
}
