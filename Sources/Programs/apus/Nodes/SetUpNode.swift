import ArgumentParser
import ClusterModel
import Foundation

struct SetUpNode: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "setup", abstract: "Make this host a node: write its node.yaml and start the node service.",
        discussion: """
            Run it as root on each host, once. What is left out is taken from the host: its name, its address, and the shared disks that the \
            kernel has, by Fibre Channel or open-iscsi. Where it has none, name the SAN's iSCSI target, and Apus logs in itself.

            EXAMPLES
              apus node setup
              apus node setup --address 10.71.0.1 --migration-address 10.73.0.1
              apus node setup --portal 10.74.0.100 --target iqn.2001-05.com.example:storage
            """)
    @Option(help: "What the cluster calls it. (default: the name of the host)") var name: String?
    @Option(help: "Where the other nodes reach it. (default: the address of the host, if it has one)") var address: String?
    @Option(help: "The same in a second network, which all nodes have or none.") var secondAddress: String?
    @Option(help: "Where the memory of machines that move comes in. (default: --address)") var migrationAddress: String?
    @Option(help: ArgumentHelp("The SAN's iSCSI portal.", valueName: "address[:port]")) var portal: String?
    @Option(help: ArgumentHelp("The SAN's iSCSI target.", valueName: "iqn")) var target: String?
    @Option(help: ArgumentHelp("How the host calls itself there. (default: as open-iscsi does)", valueName: "iqn")) var initiator: String?
    @Option(help: "The user that the target asks for (CHAP).") var user: String?
    @Option(help: ArgumentHelp("A file with that user's secret, which only root may read.", valueName: "file"), completion: .file())
    var secretFile: String?
    @Option(
        help: ArgumentHelp("How to run VMs. (default: kvm if the CPU supports it, otherwise auto)", valueName: "kvm|tcg|auto"),
        transform: { text in
            guard let setting = AccelerationSetting(text) else { throw ValidationError("\"\(text)\" \(AccelerationSetting.mistake)") }
            return setting
        })
    var acceleration: AccelerationSetting?
    @Option(help: "Where it is written.", completion: .file()) var file = "/etc/apus/node.yaml"
    @Flag(help: "Replace the file that is there.") var force = false
    @Flag(help: "Write the file only.") var noStart = false

    func validate() throws {
        guard (portal == nil) == (target == nil) else { throw ValidationError("--portal and --target go together.") }
        guard (user == nil) == (secretFile == nil) else { throw ValidationError("--user and --secret-file go together.") }
    }

    func run() async throws {
        if !force, FileManager.default.fileExists(atPath: file) {
            throw CommandFailure(message: "\(file) is there already: this host is a node. --force replaces it.")
        }
        let text = try settings()
        let draft = file + ".new"
        do {
            try FileManager.default.createDirectory(
                atPath: (file as NSString).deletingLastPathComponent, withIntermediateDirectories: true)
            try Data(text.utf8).write(to: URL(filePath: draft))
        } catch { throw CommandFailure(message: "\(file) cannot be written; run this as root: \(error.localizedDescription)") }
        defer { unlink(draft) }
        // The node service knows what is right.
        let check = try await HostProgram.run(["apusd", "--check", "--config", draft])
        guard check.isSuccess else {
            throw CommandFailure(
                message: check.text.replacingOccurrences(of: draft, with: file).replacingOccurrences(of: "apusd: ", with: ""))
        }
        guard rename(draft, file) == 0 else {
            throw CommandFailure(message: "\(file) cannot be written: \(String(cString: strerror(errno)))")
        }
        Console.print("\(file):\n\n" + text.split(separator: "\n").map { "    " + $0 }.joined(separator: "\n") + "\n")
        if noStart { return }
        let start = try await HostProgram.run(["systemctl", "enable", "--now", "apusd"], seconds: 60)
        guard start.isSuccess else {
            throw CommandFailure(message: "The node service does not start: \(start.text) See: journalctl -u apusd")
        }
        Console.print(
            """
            The node service runs. When the other hosts are set up, form a cluster on one of them:
              apus cluster create NAME --nodes \(try ownName()),OTHER --token $(ssh OTHER apus node token)
            """)
    }

    // MARK: What stands in the file

    private func settings() throws -> String {
        let address = try address ?? onlyAddress()
        var lines = ["node: \(try ownName())", "addresses:", "  cluster: \(address)"]
        if let secondAddress { lines.append("  cluster2: \(secondAddress)") }
        lines.append("  migration: \(migrationAddress ?? address)")
        if let portal, let target {
            lines += [
                "san:", "  portal: \"\(Self.withPort(portal))\"", "  target: \"\(target)\"", "  initiator: \"\(try ownInitiator())\"",
            ]
            if let user, let secretFile { lines += ["  user: \"\(user)\"", "  secretFile: \"\(secretFile)\""] }
        }
        lines.append("acceleration: \(try acceleration ?? defaultAcceleration())")
        return lines.joined(separator: "\n") + "\n"
    }

    private func defaultAcceleration() throws -> AccelerationSetting {
        HostCPU(cpuinfo: try String(contentsOfFile: "/proc/cpuinfo", encoding: .utf8)).kvmModule == nil ? .auto : .kvm
    }

    private func ownName() throws -> String {
        let given = name ?? ProcessInfo.processInfo.hostName.split(separator: ".").first.map { $0.lowercased() } ?? ""
        do { return try NodeName(given).rawValue } catch { throw CommandFailure(message: "\(error) Name the node with --name.") }
    }

    private static func withPort(_ portal: String) -> String {
        // An IPv6 address has colons of its own, and stands in brackets with a port.
        if portal.hasPrefix("[") { return portal.hasSuffix("]") ? portal + ":3260" : portal }
        let colons = portal.count { $0 == ":" }
        return colons == 0 ? portal + ":3260" : colons == 1 ? portal : "[\(portal)]:3260"
    }

    /// As open-iscsi has it, so that the array's access lists fit.
    private func ownInitiator() throws -> String {
        if let initiator { return initiator }
        let text = (try? String(contentsOfFile: "/etc/iscsi/initiatorname.iscsi", encoding: .utf8)) ?? ""
        let known = text.split(separator: "\n").first { $0.hasPrefix("InitiatorName=") }?.dropFirst("InitiatorName=".count)
        if let known { return String(known) }
        return "iqn.1993-08.org.debian:\(try ownName())"
    }

    /// The address of a host that has one; link-local ones and those of bridges for guests do not count.
    private func onlyAddress() throws -> String {
        var first: UnsafeMutablePointer<ifaddrs>?
        guard getifaddrs(&first) == 0 else { throw CommandFailure(message: "The addresses of this host cannot be read. Give --address.") }
        defer { freeifaddrs(first) }
        var found: [String] = []
        for entry in sequence(first: first, next: { $0?.pointee.ifa_next }) {
            guard let interface = entry?.pointee, let address = interface.ifa_addr, interface.ifa_flags & UInt32(IFF_LOOPBACK) == 0,
                address.pointee.sa_family == sa_family_t(AF_INET)
            else { continue }
            var text = [CChar](repeating: 0, count: Int(NI_MAXHOST))
            guard
                getnameinfo(
                    address, socklen_t(MemoryLayout<sockaddr_in>.size), &text, socklen_t(text.count), nil, 0, NI_NUMERICHOST) == 0
            else { continue }
            found.append(String(decoding: text.prefix { $0 != 0 }.map { UInt8(bitPattern: $0) }, as: UTF8.self))
        }
        guard found.count == 1, let only = found.first else {
            throw CommandFailure(
                message: found.isEmpty
                    ? "This host has no IPv4 address. Give one: --address"
                    : "This host has the addresses \(found.joined(separator: ", ")). Say which is for the cluster, and perhaps which for the memory "
                        + "of machines: --address \(found[0]) --migration-address \(found[found.count - 1])")
        }
        return only
    }
}
