import ClusterModel

/// The name of a test: `category/name`, for instance `storage/arbitration`. It never changes, because reports are compared by it.
public struct ValidationTestID: Hashable, Sendable, Comparable, WrittenAsText {
    public let category: ValidationCategory
    /// Lower-case letters, digits and hyphens; unique within the category.
    public let name: String

    public init(_ category: ValidationCategory, _ name: String) {
        self.category = category
        self.name = name
    }

    /// - Returns: nil unless the text is `category/name` with a category that exists and a name of lower-case letters, digits and hyphens,
    ///   64 at most. The test itself need not exist: a report of another version may know tests that this one does not.
    public init?(_ text: String) {
        let parts = text.split(separator: "/", maxSplits: 1, omittingEmptySubsequences: false)
        guard parts.count == 2, let category = ValidationCategory(rawValue: String(parts[0])), (1...64).contains(parts[1].utf8.count),
            parts[1].utf8.allSatisfy({ $0.isSmallLetterOrDigit || $0 == UInt8(ascii: "-") })
        else { return nil }
        self.init(category, String(parts[1]))
    }

    public static var mistake: String { "is not a test ID. Use category/name, for example storage/arbitration." }
    public var description: String { "\(category.rawValue)/\(name)" }
    public static func < (left: Self, right: Self) -> Bool { (left.category, left.name) < (right.category, right.name) }
}

/// What a group of tests looks at. In the order in which reports list them.
public enum ValidationCategory: String, Hashable, Sendable, Codable, OrderedCases {
    case inventory, network, storage, system, hypervisor, cluster

    public var title: String {
        switch self {
        case .inventory: "Inventory"
        case .network: "Network"
        case .storage: "Storage"
        case .system: "System Configuration"
        case .hypervisor: "Hypervisor"
        case .cluster: "Cluster Configuration"
        }
    }

    /// What all tests of the category together are for: a sentence.
    public var purpose: String {
        switch self {
        case .inventory: "Lists the hardware and software of each node and shows differences."
        case .network: "Checks that the nodes can reach each other on every network, with the speed and reliability that the cluster needs."
        case .storage: "Checks that the shared disks support the commands that control which node can write."
        case .system: "Checks that the operating systems of the nodes are consistent and configured for a cluster."
        case .hypervisor: "Checks that VMs can run on each node and migrate between all nodes."
        case .cluster: "Checks that a running cluster is healthy, and reports failures that it cannot tolerate."
        }
    }
}
