import ClusterModel
import Foundation

/// A traffic control filter on a tap that drops all frames to the guest that the firewall has not marked.
///
/// `nft flush ruleset` removes the firewall but not this filter, so the adapter fails closed.
enum FirewallGuard {
    private static let priority: UInt32 = 0x4150

    /// The input for `tc -batch` that installs the filter. It is idempotent.
    static func installation(on tap: TapDevice) -> String {
        // Classic BPF: load the mark (SKF_AD_MARK), and return TC_ACT_UNSPEC if it matches, or else TC_ACT_SHOT.
        let program = "4,32 0 0 4294963220,21 0 1 \(AdapterFirewall.mark),6 0 0 4294967295,6 0 0 2"
        return """
            qdisc replace dev \(tap.name) clsact
            filter replace dev \(tap.name) egress protocol all pref \(priority) handle 1 bpf direct-action bytecode "\(program)"

            """
    }

    /// The input for `tc -batch` that removes the filter.
    static func removal(from tap: TapDevice) -> String { "filter delete dev \(tap.name) egress pref \(priority)\n" }

    /// Whether the interface with an index has the filter. It blocks.
    static func isInstalled(on device: UInt32) throws(NetfilterError) -> Bool {
        // RTM_GETTFILTER with a `struct tcmsg`: family, interface, handle, parent (the egress side of clsact), and priority.
        let request = [0, device, 0, 0xffff_fff3, priority << 16].flatMap { (field: UInt32) in field.bytes }
        var socket = try NetlinkSocket(.route)
        do { return try !socket.exchange(NetlinkSocket.message(46, flags: NetlinkSocket.Flag.dump, request)).isEmpty } catch {
            // The kernel has no traffic control filters.
            if error.code == EOPNOTSUPP { return false }
            throw error
        }
    }
}
