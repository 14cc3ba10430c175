import ClusterAPI
import ClusterRules
import Foundation
import Processes

/// The host's interfaces, read and changed by the programs of iproute2.
package enum IPRoute {
    private static let timeout = 20

    /// In their order, up to the first that fails. Those of one program that follow each other take one process.
    static func run(_ steps: [[String]]) async throws(APIError) {
        var left = steps[...]
        while let first = left.first {
            // In a batch no line has options of the program.
            let batch = left.prefix { $0[0] == first[0] && !$0[1].hasPrefix("-") }
            if batch.count > 1 {
                try await output(of: [first[0], "-batch", "-"], given: batch.map { $0.dropFirst().joined(separator: " ") + "\n" }.joined())
            } else {
                try await output(of: first)
            }
            left = left.dropFirst(max(batch.count, 1))
        }
    }

    /// Ignores cancellation, because a partial network change is worse than a complete one.
    @discardableResult
    static func output(of words: [String], given input: String = "") async throws(APIError) -> String {
        let tool = Program(
            words, timeout: .seconds(timeout), termination: .immediate, environment: Program.systemEnvironment, outputLimit: 64 << 20)
        let result: ProgramResult
        do { result = try await Task { try await tool.run(input: input) }.value } catch {
            throw APIError(.failed, "\(words[0]) cannot be run: \(error)")
        }
        if result.isSuccess { return result.output }
        if result.timedOut { throw APIError(.timeout, "\(words[0]) timed out after \(timeout) s.") }
        throw APIError(.failed, failure(of: words, input: input, errors: result.errors))
    }

    /// Describes a failed command in a sentence. For a batch, it describes the line that failed.
    package static func failure(of words: [String], input: String, errors: String) -> String {
        var step = words
        if let line = errors.firstMatch(of: /Command failed -:(\d+)/).flatMap({ Int($0.1) }), line > 0,
            let text = input.split(separator: "\n").dropFirst(line - 1).first
        {
            step = [words[0]] + text.split(separator: " ").map(String.init)
        }
        func value(after key: String) -> String? { step.drop { $0 != key }.dropFirst().first }
        let reason = String(errors.split(separator: "\n").first ?? "no reason given")
            .replacing(/^(RTNETLINK answers|Error): |\.$/, with: "")
        let (action, device) = (step.dropFirst().drop { $0.hasPrefix("-") }.prefix(2).joined(separator: " "), value(after: "dev"))
        if action == "link add", let name = value(after: "name") {
            let isUnsupported = step.contains("vlan_filtering") && reason.contains("not supported")
            let remedy = isUnsupported ? " Use a kernel with VLAN filtering for bridges, or use an existing bridge as the uplink." : ""
            return "Cannot create the bridge \(name): \(reason).\(remedy)"
        }
        guard let device else { return "The command \(words[0]) failed: \(reason)." }
        if let bridge = value(after: "master"), action == "link set" { return "Cannot add \(device) to the bridge \(bridge): \(reason)." }
        return "Cannot configure \(action.hasPrefix("vlan") ? "the VLANs of" : "the interface") \(device): \(reason)."
    }

    package static func interfaces() async throws(APIError) -> [HostInterface] {
        let links = try await output(of: ["ip", "-json", "-details", "address", "show"])
        let vlans = try await output(of: ["bridge", "-json", "-compressvlans", "vlan", "show"])
        let routes = (
            try await output(of: ["ip", "-json", "-4", "route", "show"]), try await output(of: ["ip", "-json", "-6", "route", "show"])
        )
        do {
            return try interfaces(links: links, vlans: vlans, routes: routes, managers: NetworkManagers()).map { interface in
                var interface = interface
                interface.hasIPv6 = HostFacts.line(of: "/proc/sys/net/ipv6/conf/\(interface.name)/disable_ipv6").map { $0 == "0" }
                return interface
            }
        } catch {
            throw APIError(.failed, "Cannot parse the interface list from `ip`: \(error)")
        }
    }

    /// - Parameter routes: Of IPv4 and IPv6.
    package static func interfaces(
        links: String, vlans: String, routes: (String, String), managers: NetworkManagers
    ) throws -> [HostInterface] {
        func list<Entry: Decodable>(_ text: String) throws -> [Entry] {
            let decoder = JSONDecoder()
            decoder.keyDecodingStrategy = .convertFromSnakeCase
            return text.allSatisfy(\.isWhitespace) ? [] : try decoder.decode([Entry].self, from: Data(text.utf8))
        }
        let ports = Dictionary((try list(vlans) as [Port]).map { ($0.ifname, $0.vlans ?? []) }) { $0 + $1 }
        let ways = try [(false, list(routes.0)), (true, list(routes.1))] as [(Bool, [Route])]
        return (try list(links) as [Link]).map { link in
            var interface = HostInterface(link.ifname, link.kind, master: link.master)
            (interface.isUp, interface.mac, interface.mtu) = (link.flags.contains("UP"), link.address ?? "", link.mtu)
            let addresses = link.addrInfo.filter { $0.scope == "global" }
            interface.addresses = addresses.map { "\($0.local)/\($0.prefixlen)" }
            interface.hasDynamicAddress = addresses.contains { $0.dynamic == true }
            interface.routes = ways.flatMap { isSix, routes in
                routes.filter { $0.dev == link.ifname && $0.protocol != "kernel" && $0.protocol != "ra" }
                    .map { HostInterface.Route(isSix: isSix, destination: $0.dst, options: $0.options) }
            }
            // A gateway is reached by a route without one.
            interface.routes =
                interface.routes.filter { !$0.options.contains("via") } + interface.routes.filter { $0.options.contains("via") }
            for entry in ports[link.ifname] ?? [] {
                interface.vlans.formUnion(entry.vlan...max(entry.vlanEnd ?? 0, entry.vlan))
                if entry.flags?.contains("PVID") == true { interface.nativeVLAN = entry.vlan }
            }
            if link.linkinfo?.infoKind == "bond" { interface.bondMode = link.linkinfo?.infoData?.mode?.name }
            interface.manager = managers.manager(of: link.ifname, index: link.ifindex)
            return interface
        }
    }

    private struct Link: Decodable {
        struct Facts: Decodable {
            struct Details: Decodable {
                var vlanFiltering, id: Int?
                var mode: Mode?
            }
            /// The name of a mode. Some kinds of links report a number instead.
            struct Mode: Decodable {
                var name: String?
                init(from decoder: any Decoder) { name = try? decoder.singleValueContainer().decode(String.self) }
            }
            var infoKind: String?
            var infoData: Details?
        }
        struct Address: Decodable {
            var local, scope: String
            var prefixlen: Int
            var dynamic: Bool?
        }
        var ifname: String
        var ifindex, mtu: Int
        var flags: [String]
        var master, link, address: String?
        var linkinfo: Facts?
        var addrInfo: [Address]

        var kind: HostInterface.Kind {
            switch linkinfo?.infoKind {
            case "bridge": .bridge(filtersVLANs: linkinfo?.infoData?.vlanFiltering == 1)
            case "vlan": .vlan(parent: link ?? "", id: linkinfo?.infoData?.id ?? 0)
            case "tun": .tap
            default: .adapter
            }
        }
    }

    private struct Port: Decodable {
        struct Entry: Decodable {
            var vlan: Int
            var vlanEnd: Int?
            var flags: [String]?
        }
        var ifname: String
        var vlans: [Entry]?
    }

    private struct Route: Decodable {
        var dst: String
        var dev, gateway, prefsrc, `protocol`: String?
        var metric: Int?
        var flags: [String]?

        var options: [String] {
            [("via", gateway), ("src", prefsrc), ("metric", metric.map(String.init))].flatMap { word, value in
                value.map { [word, $0] } ?? []
            }
                + (flags ?? []).filter { $0 == "onlink" }
        }
    }
}
