/// The link between the sites of a ``TwoSiteLab``.
///
/// A veth pair, `link0`, connects the VM switches of the sites, which stretches the VM network. The switch namespace of each site also
/// routes its cluster network over that pair. A cut detaches the end at `dr`, and a delay inserts `Lab/link-delay.c` at `hq`.
public struct LabLink: Sendable {
    /// The faults that are active on the link.
    public struct State: Hashable, Sendable, Codable, CustomStringConvertible {
        public var isCut = false
        /// The bandwidth of each direction, or nil without a limit.
        public var limit: BitRate?
        /// The delay of each direction.
        public var delayMilliseconds = 0

        public var description: String {
            let delay = delayMilliseconds == 0 ? "no delay" : "\(delayMilliseconds) ms delay in each direction"
            return "\(isCut ? "cut" : "connected"), \(limit.map { "limited to \($0)" } ?? "not limited"), \(delay)"
        }
    }

    let hq: Lab
    let dr: Lab

    /// Returns the faults that are active now.
    public func state() throws(LabError) -> State { try LabRecord.read(hq.folder).link ?? State() }

    /// Drops all traffic silently: connections time out and receive no error.
    public func cut() async throws(LabError) {
        try await change { state throws(LabError) in
            try await dr.networks.batch(["link set link0 nomaster"])
            state.isCut = true
        }
    }

    /// Ends a cut. The limit and the delay remain.
    public func restore() async throws(LabError) {
        try await change { state throws(LabError) in
            try await dr.networks.batch(["link set link0 master machine"])
            state.isCut = false
        }
    }

    /// Limits the bandwidth of each direction, or removes the limit.
    public func limit(to rate: BitRate?) async throws(LabError) {
        try await change { state throws(LabError) in
            for lab in [hq, dr] { try await lab.networks.limit(lab.keeper(.switches), interface: "link0", to: rate) }
            state.limit = rate
        }
    }

    /// Delays each direction. Zero removes the delay. The frames that are in transit during the change are lost.
    public func delay(milliseconds: Int) async throws(LabError) {
        guard (0...5_000).contains(milliseconds) else { throw .invalid("The delay must be 0 to 5000 ms, not \(milliseconds) ms.") }
        try await change { state throws(LabError) in
            try await hq.keeper(.switches).check([hq.tools.scripts + "/link-delay.sh", String(milliseconds)])
            state.delayMilliseconds = milliseconds
        }
    }

    /// Returns the total bytes that a site has sent over the link. Packets that the kernel has not segmented count as one header.
    public func sentBytes(from site: LabSite) async throws(LabError) -> UInt64 {
        let words = ["cat", "/sys/class/net/link0/statistics/tx_bytes"]
        let output = try await lab(site).keeper(.switches).check(words)
        guard let count = UInt64(output.dropLast()) else { throw .command(words: words, output: output) }
        return count
    }

    func create() async throws(LabError) {
        try await hq.networks.batch(["link add link0 type veth peer name link0 netns \(try dr.keeper(.switches).process())"])
        for site in LabSite.allCases {
            try await lab(site).keeper(.switches).script("echo 1 >/proc/sys/net/ipv4/ip_forward")
            try await lab(site).networks.batch([
                // By default, a bridge takes the MAC address of a port, which changes when a node is powered off.
                "link set cluster address \(site.routerMAC(on: .cluster))",
                "link set machine address \(site.routerMAC(on: .machine))",
                "link set link0 master machine up",
                "addr add \(site.gateway)/24 dev cluster",
                "addr add \(site.linkAddress)/30 dev machine",
                // Without a static entry, the router would report a cut to the nodes with ICMP errors.
                "neigh add \(site.peer.linkAddress) lladdr \(site.peer.routerMAC(on: .machine)) dev machine nud permanent",
                "route add \(site.peer.subnet) via \(site.peer.linkAddress)",
            ])
        }
        for lab in [hq, dr] {
            try await lab.keeper(.switches).script("until bridge link show dev link0 | grep -q forwarding; do sleep 0.05; done")
        }
    }

    private func lab(_ site: LabSite) -> Lab { site == .hq ? hq : dr }

    /// Runs a change under the lab's lock, and stores the new state.
    private func change(_ body: (inout State) async throws(LabError) -> Void) async throws(LabError) {
        let lock = try await LabLock.hold(prefix: hq.folder.prefix)
        var state = try state()
        try await body(&state)
        var record = try LabRecord.read(hq.folder)
        record.link = state
        try record.write(to: hq.folder)
        _ = consume lock
    }
}
