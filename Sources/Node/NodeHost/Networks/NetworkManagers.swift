import ClusterRules
import Foundation

/// What the host's own tools say of its interfaces.
package struct NetworkManagers {
    private let root: String
    /// Those that ifupdown gives addresses, now or when it gets to them.
    private let addressed: Set<String>

    /// - Parameter root: Before all paths.
    package init(root: String = "") {
        self.root = root
        let folder = root + "/etc/network/interfaces.d"
        let files =
            [root + "/etc/network/interfaces"]
            + ((try? FileManager.default.contentsOfDirectory(atPath: folder)) ?? []).map { folder + "/" + $0 }
        // `iface eth0 inet static` (interfaces(5))
        let stanzas = files.flatMap(Self.lines).map { $0.split(whereSeparator: \.isWhitespace) }.filter { $0.count > 3 && $0[0] == "iface" }
        addressed = Set(stanzas.filter { $0[3] != "manual" }.map { String($0[1]) })
    }

    /// - Parameter index: The kernel's number of it, under which the services keep their notes.
    func manager(of name: String, index: Int) -> HostInterface.Manager? {
        if Self.lines("\(root)/run/NetworkManager/devices/\(index)").contains("managed=true") { return .networkManager }
        if Self.lines("\(root)/run/systemd/netif/links/\(index)").contains(where: { $0.hasPrefix("NETWORK_FILE=") }) { return .networkd }
        return addressed.contains(name) ? .ifupdown : nil
    }

    /// None where the tool is not there.
    private static func lines(_ path: String) -> [String] {
        String(decoding: FileManager.default.contents(atPath: path) ?? Data(), as: UTF8.self).split(whereSeparator: \.isNewline).map(
            String.init)
    }
}
