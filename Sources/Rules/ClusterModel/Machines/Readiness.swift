extension MachinePolicy {
    /// The check that a running VM must pass before the VMs that depend on it start.
    public enum Readiness: Hashable, Sendable, WrittenAsText {
        /// The guest agent responds.
        case agent
        /// A TCP port accepts connections. Without an address, the node uses the addresses that it knows for the guest.
        case port(UInt16, address: IPNetwork?)
        /// The VM has been running for this time.
        case delay(seconds: Int)

        /// Parses `agent`, `port:389`, `port:192.0.2.5/24:389` or `120s`.
        public init?(_ text: String) {
            let parts = text.lowercased().split(separator: ":", omittingEmptySubsequences: false)
            if parts == ["agent"] {
                self = .agent
            } else if let seconds = Self.seconds(text) {
                self = .delay(seconds: seconds)
            } else {
                guard (2...3).contains(parts.count), parts[0] == "port", let port = UInt16(parts[parts.count - 1]), port > 0 else {
                    return nil
                }
                let address = parts.count == 3 ? IPNetwork(String(parts[1])) : nil
                guard parts.count == 2 || address != nil else { return nil }
                self = .port(port, address: address)
            }
        }

        /// The form that ``init(_:)`` parses.
        public var description: String {
            switch self {
            case .agent: "agent"
            case .port(let port, let address): "port:\(address.map { "\($0):" } ?? "")\(port)"
            case .delay(let seconds): "\(seconds)s"
            }
        }

        /// The error message for text that cannot be parsed.
        public static var mistake: String {
            "is not a valid readiness check. Use agent, port:389, port:192.0.2.5/24:389, or a time from 1s to 60min."
        }

        /// The valid delays and timeouts, in seconds.
        public static let secondsRange = 1...3_600
        /// The readiness timeout of a VM whose policy sets none.
        public static let defaultTimeoutSeconds = 300

        /// Parses a time such as `90s` or `5min`. Returns nil if it is not within ``secondsRange``.
        public static func seconds(_ text: String) -> Int? {
            Quantity.duration(text, in: .seconds).flatMap { secondsRange.contains($0) ? $0 : nil }
        }
    }

    /// How long other VMs wait for this VM. A fixed delay does not count toward the timeout.
    public var readinessTimeout: Duration {
        let delay = if case .delay(let seconds) = readiness { seconds } else { 0 }
        return .seconds(delay + (readinessTimeoutSeconds ?? Readiness.defaultTimeoutSeconds))
    }

    /// The error in the start order settings that can be found without knowing the other VMs.
    var startOrderMistake: String? {
        let names = startAfter ?? []
        if names.count > 16 { return "A VM can start after at most 16 other VMs." }
        if Set(names).count < names.count { return "A start dependency is listed twice. Specify each VM once." }
        if let seconds = readinessTimeoutSeconds, !Readiness.secondsRange.contains(seconds) {
            return "The readiness timeout must be between 1 and 3600 seconds."
        }
        return nil
    }
}

/// The result of the readiness check of a VM.
public struct ReadinessStatus: Hashable, Sendable, Codable {
    /// Whether the VMs that depend on a VM can start.
    public enum State: String, Hashable, Sendable, Codable, CaseIterable {
        /// The VM runs and passes its check.
        case ready
        /// The VM has not started, because it waits for its own dependencies.
        case waiting
        /// The VM does not run, or fails its check.
        case notReady = "not-ready"
    }

    /// The state is waiting while the VM waits for its own dependencies.
    public var state: State
    /// What the check found.
    public var detail: String

    /// Creates a result.
    public init(_ state: State, _ detail: String) { (self.state, self.detail) = (state, detail) }
}
