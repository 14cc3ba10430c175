/// A way to make sure that a lost node writes nothing any more. An operator's word comes after all of them.
public enum FencingLevel: String, Hashable, Sendable, Codable, CaseIterable {
    /// The volumes are reserved for registered nodes, and the node's registration is removed.
    case reservations
    /// The node's fence device switches it off.
    case agent
    /// The node's own watchdog has reset it, since nothing feeds that without quorum.
    case watchdog

    /// Every level once: first those that are named, then the others.
    public static func order(beginningWith first: [FencingLevel]) -> [FencingLevel] {
        first + allCases.filter { !first.contains($0) }
    }
}

/// What switches a node off: its management board, a power switch, a hypervisor. A fence agent, one of the programs `fence_*`, speaks to it.
public struct FenceDevice: Hashable, Sendable, Codable {
    /// Name of the fence agent, for example `fence_ipmilan`.
    public var agent: String
    /// Options, with the names from the fence agent's metadata.
    public var options: [String: String]
    public var password: Secret?
    public init(agent: String, options: [String: String], password: Secret? = nil) {
        self.agent = agent
        self.options = options
        self.password = password
    }

    /// Whether a text can be the name of an agent. It becomes part of a path.
    public static func isAgent(_ text: String) -> Bool {
        text.hasPrefix("fence_") && text.utf8.count <= 64 && text.utf8.allSatisfy { $0.isSmallLetterOrDigit || $0 == UInt8(ascii: "_") }
    }

    /// What is wrong with it, whatever the agent knows; nil when nothing is.
    public var mistake: String? {
        guard Self.isAgent(agent) else {
            return "\"\(agent)\" is not a valid fence agent. Agent names start with fence_, for example fence_ipmilan."
        }
        guard options.count <= 32 else { return "A fence device can have at most 32 options, not \(options.count)." }
        for (name, value) in options.sorted(by: { $0.key < $1.key }) {
            if let mistake = Self.mistake(inOption: name) { return mistake }
            guard value.isOneLine else {
                return "The value of option \(name) must be one line of at most 1024 bytes, without leading or trailing spaces."
            }
        }
        if let password, !password.exposed.isOneLine {
            return "The password must be one line of at most 1024 bytes, without leading or trailing spaces."
        }
        return nil
    }

    private static func mistake(inOption name: String) -> String? {
        guard (1...64).contains(name.utf8.count), name.utf8.allSatisfy({ $0.isSmallLetterOrDigit || $0 == UInt8(ascii: "_") }) else {
            return "\"\(name)\" is not a valid fence agent option. Use lowercase letters, digits and underscores."
        }
        if name == "password" || name == "passwd" {
            return "The password cannot be an option, because all users can see the options. Use --password-file."
        }
        if ["action", "help", "version", "quiet"].contains(name) || name.hasPrefix("verbose") || name.hasPrefix("debug") {
            return "The option \(name) cannot be set, because Apus controls the action and the output of the agent."
        }
        // Whoever may set an option must not have programs run as root by it.
        if name.hasSuffix("_path") || name.hasSuffix("_script") || name == "ssh_options" {
            return "The option \(name) cannot be set, because it would let the agent run other programs."
        }
        return nil
    }
}
