import ClusterModel
import Foundation
import VMDefinitions

/// What Proxmox tells a cloud image at its start (qm.conf(5), "Cloud-Init").
extension ProxmoxConfiguration {
    /// - Returns: nil for a machine that is told nothing.
    static func cloudInit(_ options: Options, _ leftOut: inout [String]) -> CloudInit? {
        let addresses = options.values.filter { $0.key.wholeMatch(of: /ipconfig[0-9]{1,2}/) != nil }
        let words = ["ciuser", "cipassword", "sshkeys", "nameserver", "searchdomain"].compactMap { options[$0] }
        guard !words.isEmpty || !addresses.isEmpty else { return nil }
        var seed = CloudInit(user: options["ciuser"])
        seed.sshKeys = (options["sshkeys"]?.removingPercentEncoding ?? "").split(whereSeparator: \.isNewline).map(String.init)
        if let password = options["cipassword"] {
            if seed.user == nil {
                leftOut.append(
                    """
                    The password of the image's default user is not imported. Set a password in the guest, or specify a user in \
                    cloudInit.
                    """)
            } else {
                seed.passwordHash = password
            }
        }
        seed.network = network(options, addresses, &leftOut)
        return seed
    }

    /// As cloud-init reads it, version 2. `ipconfig0` belongs to `net0`, the first adapter.
    private static func network(
        _ options: Options, _ addresses: [(key: String, value: String)], _ leftOut: inout [String]
    ) -> String? {
        let adapters = options.values.map(\.key).filter { $0.wholeMatch(of: /net[0-9]{1,2}/) != nil }
        let servers = list(options["nameserver"], of: /[0-9A-Fa-f.:]+/)
        let domains = list(options["searchdomain"], of: /[0-9A-Za-z_][0-9A-Za-z_.-]*/)
        var lines = ["version: 2", "ethernets:"]
        for (index, adapter) in adapters.enumerated() {
            let text = addresses.first { $0.key.dropFirst("ipconfig".count) == adapter.dropFirst("net".count) }?.value
            guard let text else { continue }
            let fields = properties(text, first: "ip")
            lines += ["  net\(index):", "    match:", "      macaddress: net\(index)"]
            let known = [fields["ip"], fields["ip6"]].compactMap(\.self)
            if fields["ip"] == "dhcp" { lines.append("    dhcp4: true") }
            if fields["ip6"] == "dhcp" { lines.append("    dhcp6: true") }
            let fixed = known.filter { $0.wholeMatch(of: /[0-9A-Fa-f.:]+\/[0-9]{1,3}/) != nil }
            if !fixed.isEmpty { lines += ["    addresses:"] + fixed.map { "    - \($0)" } }
            for (key, name) in [("gw", "gateway4"), ("gw6", "gateway6")] {
                if let gateway = fields[key], gateway.wholeMatch(of: /[0-9A-Fa-f.:]+/) != nil { lines.append("    \(name): \(gateway)") }
            }
            let strange = known.filter { !["dhcp", "auto"].contains($0) && !fixed.contains($0) }
            if !strange.isEmpty { leftOut.append("\(adapter) has an invalid IP address: \(Remarks.list(strange)).") }
            if !servers.isEmpty || !domains.isEmpty { lines.append("    nameservers:") }
            if !servers.isEmpty { lines += ["      addresses:"] + servers.map { "      - \($0)" } }
            if !domains.isEmpty { lines += ["      search:"] + domains.map { "      - \($0)" } }
        }
        // Without an address Proxmox lets the image ask for one, as it does here.
        return lines.count > 2 ? lines.joined(separator: "\n") + "\n" : nil
    }

    private static func list(_ text: String?, of word: Regex<Substring>) -> [String] {
        (text ?? "").split { $0 == " " || $0 == "," || $0 == ";" }.map(String.init).filter { $0.wholeMatch(of: word) != nil }
    }
}
