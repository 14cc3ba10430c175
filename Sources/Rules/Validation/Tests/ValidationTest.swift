/// What is said of a test before it is carried out. How that is done stands in `NodeValidation`, under the same name.
public struct ValidationTest: Hashable, Sendable, Identifiable {
    public let id: ValidationTestID
    /// What the administrator reads in lists: "Arbitration of shared disks".
    public let title: String
    /// What a pass proves: a sentence.
    public let proves: String
    /// Without all of these the test is not applicable.
    public let needs: [ValidationNeed]
    /// What others notice of it while it runs.
    public let disturbance: Disturbance
    /// What the operator can do when a finding has no better advice of its own: a sentence or two.
    public let cure: String

    /// - Parameter name: Becomes `category/name`.
    public init(
        _ category: ValidationCategory, _ name: String, _ title: String, proves: String, needs: [ValidationNeed] = [],
        disturbance: Disturbance = .none, cure: String
    ) {
        id = ValidationTestID(category, name)
        self.title = title
        self.proves = proves
        self.needs = needs
        self.disturbance = disturbance
        self.cure = cure
    }

    public var category: ValidationCategory { id.category }
}

/// What others notice of a test while it runs. Decides what may run beside it, and what the operator is told beforehand.
public enum Disturbance: String, Hashable, Sendable, Codable, CaseIterable {
    /// It only reads.
    case none
    /// It fills the network between nodes, or measures it.
    case networkLoad = "network-load"
    /// It fills a disk's queue, or measures it, by reading.
    case diskLoad = "disk-load"
    /// It writes to a scratch area of a disk or registers keys there; nothing else may use the disk meanwhile.
    case scratch
    /// Nodes drop their sessions to the storage and log in again.
    case sessionLoss = "session-loss"
    /// It runs a guest of its own on one or two nodes.
    case guest

    /// What the operator should expect: a sentence.
    public var sentence: String {
        switch self {
        case .none: "Only reads data and has no impact."
        case .networkLoad: "Saturates the network between the nodes for a few seconds."
        case .diskLoad: "Reads from the disk at full speed for a few seconds."
        case .scratch: "Writes to the scratch area of the disk and registers reservation keys, then reverts both changes."
        case .sessionLoss: "Drops the nodes' storage sessions for a few seconds. The disk must not be in use by a VM."
        case .guest: "Runs a test VM with one vCPU and 64 MiB of memory for a few seconds."
        }
    }
}
