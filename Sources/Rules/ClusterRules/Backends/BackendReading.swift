import ClusterModel

/// The result of one health query for a backend disk.
public enum BackendReading: Hashable, Sendable {
    case ceph(CephHealth, mayBlocklist: Bool)
    case fileSystem(availableBytes: UInt64, totalBytes: UInt64)
    /// The query failed, with the cause and its remedy.
    case failed(String)

    /// The free space of the pool or file system; nil if it is unknown.
    public var availableBytes: UInt64? {
        switch self {
        case .ceph(let health, _): health.statistics?.availableBytes
        case .fileSystem(let available, _): available
        case .failed: nil
        }
    }

    /// Evaluates the reading.
    public func condition(of backend: DiskBackend) -> BackendCondition {
        let subject = backend.rbd.map { "Ceph pool \($0.pool)" } ?? "The file system of \(backend.location)"
        switch self {
        case .failed(let reason):
            return BackendCondition(problems: [BackendProblem(.unreachable, "\(subject) is unreachable.", remedy: reason)])
        case .fileSystem(let available, let total):
            // The file is preallocated, and can occupy most of a large file system.
            guard available < min(total / 20, 10 << 30) else { return BackendCondition(problems: []) }
            let isFull = available < min(total / 100, 16 << 20)
            let problem = BackendProblem(
                isFull ? .full : .nearlyFull, "\(subject) is \(isFull ? "full" : "nearly full").",
                remedy: "VMs pause if the file system rejects their writes. Delete other files, or enlarge the file system.")
            return BackendCondition(problems: [problem])
        case .ceph(let health, mayBlocklist: true):
            // A fence reads from every placement group of the pool.
            let mayStall = health.blocksIO || health.statistics == nil && health.lacksOSDs
            return BackendCondition(problems: health.problems, canFence: mayStall ? nil : true)
        case .ceph(let health, mayBlocklist: false):
            let problem = BackendProblem(
                .cannotFence, "The Ceph user client.\(backend.rbd?.user ?? "") lacks the blocklist permission, which fencing requires.",
                remedy: "Give it the capability mon 'profile rbd' with `ceph auth caps`.")
            return BackendCondition(problems: [problem] + health.problems, canFence: false)
        }
    }
}
