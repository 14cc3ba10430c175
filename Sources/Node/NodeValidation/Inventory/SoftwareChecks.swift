import ClusterModel
import Corosync
import Foundation
import NodeHost
import Validation

/// What runs on the nodes.
enum SoftwareTests: TestFamily {
    static let tests = [
        NodeTest(InventoryCatalogue.kernel, .facts(kernel)),
        NodeTest(InventoryCatalogue.distribution, .facts(distribution)),
        NodeTest(InventoryCatalogue.packages, .facts(packages)),
        NodeTest(InventoryCatalogue.services, .facts(services)),
        NodeTest(InventoryCatalogue.environment, .facts(environment)),
        NodeTest(InventoryCatalogue.timeSource, .facts(timeSource)),
        NodeTest(InventoryCatalogue.pendingReboot, .facts(pendingReboot)),
    ]

    static func kernel(_ facts: CollectedFacts) -> TestOutcome {
        TestOutcome(facts.compare("kernel version") { $0.software.kernelRelease })
    }

    static func distribution(_ facts: CollectedFacts) -> TestOutcome {
        TestOutcome(
            facts.compare("distribution") { node in
                guard let id = node.software.distributionID else { return nil }
                return [id, node.software.distributionVersion].compactMap { $0 }.joined(separator: " ")
            })
    }

    static func packages(_ facts: CollectedFacts) -> TestOutcome {
        let findings = facts.eachNode { node in
            let software = node.software
            var missing: [String] = []
            if software.qemuVersion == nil { missing.append("qemu-system-x86") }
            if software.corosyncVersion == nil { missing.append("corosync") }
            guard missing.isEmpty else {
                return .failure(
                    .node(node.node), "\(node.node) lacks \(NodeList.text(missing)).",
                    cure: "Run `apt-get install \(missing.joined(separator: " "))` on \(node.node).")
            }
            if software.packages.isEmpty { return node.unknown("packages") }
            return .pass(.node(node.node), "QEMU, Corosync and Apus are installed.")
        }
        let names = facts.answers.flatMap { $0.software.packages.map(\.name) }
        let rows = Set(names).sorted().map { name in
            [name] + facts.answers.map { node in node.software.packages.first { $0.name == name }?.version ?? "" }
        }
        let table = FactTable("Packages", columns: [.init("Package")] + facts.answers.map { .init($0.node.rawValue) }, rows: rows)
        return .judged(findings, tables: rows.isEmpty ? [] : [table]) { "required packages are missing on \($0)" }
    }

    static func services(_ facts: CollectedFacts) -> TestOutcome {
        let findings = facts.eachNode { node in
            let services = node.software.services
            if services.isEmpty { return node.unknown("services") }
            let failed = services.filter { $0.activeState == "failed" }.map(\.name)
            guard let first = failed.first else {
                return .pass(
                    .node(node.node),
                    "No relevant service has failed (\(services.count { $0.activeState == "active" }) running).")
            }
            return .warning(
                .node(node.node), "\(NodeList.text(failed)) failed on \(node.node).",
                cure: "Run `systemctl status \(first)` on \(node.node) to see the cause.")
        }
        let tables = facts.answers.filter { !$0.software.services.isEmpty }.map { node in
            FactTable(
                "Services", node: node.node, columns: [.init("Unit"), .init("State"), .init("At boot")],
                rows: node.software.services.map { [$0.name, $0.activeState ?? "not installed", $0.enabledState ?? ""] })
        }
        return TestOutcome(findings, tables: tables)
    }

    static func environment(_ facts: CollectedFacts) -> TestOutcome {
        let names = Set(facts.answers.flatMap { $0.software.environment.keys }).sorted()
        if names.isEmpty { return .notApplicable("No node sets a locale, a time zone or a proxy for its services.") }
        // Unset is a value like others: that one node has a proxy and the other has none is what matters.
        return TestOutcome(names.flatMap { name in facts.compare(name, item: name) { $0.software.environment[name] ?? "not set" } })
    }

    static func timeSource(_ facts: CollectedFacts) -> TestOutcome {
        TestOutcome(
            facts.eachNode { node in
                let time = node.system.time
                guard let service = time.service else {
                    return .warning(.node(node.node), "No time synchronization service is running on \(node.node).")
                }
                let source = time.source.map { " from \($0)" } ?? ""
                let stratum = time.stratum.map { ", stratum \($0)" } ?? ""
                return .pass(.node(node.node), "\(service)\(source)\(stratum).")
            })
    }

    static func pendingReboot(_ facts: CollectedFacts) -> TestOutcome {
        TestOutcome(
            facts.eachNode { node in
                let reasons = node.software.pendingReboot
                return reasons.isEmpty
                    ? ValidationFinding.pass(.node(node.node), "No reboot is pending.")
                    : ValidationFinding.warning(.node(node.node), "\(node.node) needs a reboot because of \(NodeList.text(reasons)).")
            })
    }
}

/// What runs on the node.
struct SoftwareFacts: Hashable, Sendable, Codable {
    /// uname(2): `6.1.0-18-amd64` and the build.
    var kernelRelease: String?
    var kernelVersion: String?
    var kernelCommandLine: String?
    /// os-release(5): `debian`, `12`, `Debian GNU/Linux 12 (bookworm)`.
    var distributionID: String?
    var distributionVersion: String?
    var distributionName: String?
    var packages: [PackageFacts] = []
    var apusVersion: String?
    var qemuVersion: String?
    var corosyncVersion: String?
    /// Its configuration is the example of its package: a cluster of this node alone that serves nobody. Apus puts its own in the place.
    var hasCorosyncExample: Bool?
    var services: [ServiceFacts] = []
    /// Modules that are loaded or built in, of those that matter here.
    var modules: [String] = []
    /// Of `locale`, `timezone`, `http_proxy` and their like: what services inherit.
    var environment: [String: String] = [:]
    /// Why a restart is pending; empty when none is.
    var pendingReboot: [String] = []
    /// Seconds since the node was started.
    var uptimeSeconds: Int?
}

/// A package as dpkg or rpm knows it.
struct PackageFacts: Hashable, Sendable, Codable {
    var name: String
    /// nil when it is not installed.
    var version: String?
}

/// A unit as `systemctl show` tells.
struct ServiceFacts: Hashable, Sendable, Codable {
    var name: String
    /// `active`, `inactive`, `failed`; nil when there is no such unit.
    var activeState: String?
    /// `enabled`, `disabled`, `static`, `masked`.
    var enabledState: String?
}

/// What runs on the node.
enum SoftwareCollector {
    static func collect(_ reader: inout FactReader, _ tools: ToolAnswers, _ host: HostCapabilities) -> SoftwareFacts {
        var facts = SoftwareFacts()
        var names = utsname()
        if uname(&names) == 0 {
            facts.kernelRelease = withUnsafeBytes(of: &names.release) { HardwareCollector.text($0) }
            facts.kernelVersion = withUnsafeBytes(of: &names.version) { HardwareCollector.text($0) }
        }
        facts.kernelCommandLine = reader.optionalLine("/proc/cmdline")
        let release = reader.text("/etc/os-release", for: "distribution").map(SettingText.assignments) ?? [:]
        facts.distributionID = release["ID"]
        facts.distributionVersion = release["VERSION_ID"]
        facts.distributionName = release["PRETTY_NAME"]
        facts.apusVersion = ApusVersion.current
        facts.qemuVersion = host.qemuVersion
        // Corosync Cluster Engine, version '3.1.7'
        facts.corosyncVersion = tools.corosync.text?.split(separator: "'").dropFirst().first.map(String.init)
        facts.hasCorosyncExample = (try? CorosyncFiles().content()) == .packageExample
        switch tools.packages {
        case .success(let text): facts.packages = SettingText.packages(text, names: ToolAnswers.packageNames)
        case .failure(let problem): reader.note("packages", problem.description)
        }
        switch tools.units {
        case .success(let text): facts.services = SettingText.units(text)
        case .failure(let problem): reader.note("services", problem.description)
        }
        facts.modules = modules(&reader, release: facts.kernelRelease ?? "")
        facts.environment = environment(reader, tools)
        facts.pendingReboot = pendingReboot(reader)
        facts.uptimeSeconds = reader.optionalLine("/proc/uptime")?.split(separator: " ").first.flatMap { Double($0) }
            .flatMap { $0.isFinite && $0 >= 0 && $0 < 1e10 ? Int($0) : nil }
        return facts
    }

    static let modulesThatMatter = [
        "kvm", "kvm_intel", "kvm_amd", "tun", "bridge", "8021q", "bonding", "vhost_net", "iscsi_tcp", "dm_multipath", "softdog", "vfio_pci",
    ]

    /// Loaded as a module, or built into the kernel. A kernel without modules shows what it has below `/sys/module` all the same.
    private static func modules(_ reader: inout FactReader, release: String) -> [String] {
        let loaded = Set(reader.names(in: "/sys/module"))
        let builtin = Set(
            (reader.optional("/lib/modules/\(release)/modules.builtin") ?? "").split(separator: "\n").compactMap {
                $0.split(separator: "/").last.map { String($0).replacing(".ko", with: "").replacing("-", with: "_") }
            })
        if loaded.isEmpty { reader.note("kernel modules", "/sys/module cannot be read.") }
        return modulesThatMatter.filter { loaded.contains($0) || builtin.contains($0) || worksWithout($0, reader) }
    }

    /// Built in without a folder of its own: known by what it gives.
    private static func worksWithout(_ module: String, _ reader: FactReader) -> Bool {
        switch module {
        case "tun": reader.exists("/dev/net/tun")
        case "kvm": reader.exists("/dev/kvm")
        case "vhost_net": reader.exists("/dev/vhost-net")
        case "bridge": reader.exists("/proc/sys/net/bridge") || !HostFacts.bridges().isEmpty
        default: false
        }
    }

    private static func environment(_ reader: FactReader, _ tools: ToolAnswers) -> [String: String] {
        var values: [String: String] = [:]
        let locale = (reader.optional("/etc/default/locale") ?? reader.optional("/etc/locale.conf")).map(SettingText.assignments) ?? [:]
        values["LANG"] = locale["LANG"]
        values["timezone"] = tools.timedate.text.map(SettingText.assignments)?["Timezone"] ?? reader.optionalLine("/etc/timezone")
        let all = reader.optional("/etc/environment").map(SettingText.assignments) ?? [:]
        for name in ["http_proxy", "https_proxy", "no_proxy"] { values[name] = all[name] ?? all[name.uppercased()] }
        return values
    }

    /// Debian's packages write these files (update-notifier); a new kernel in /boot tells it too.
    private static func pendingReboot(_ reader: FactReader) -> [String] {
        guard reader.exists("/run/reboot-required") else { return [] }
        let packages = (reader.optional("/run/reboot-required.pkgs") ?? "").split(separator: "\n").map(String.init)
        return packages.isEmpty ? ["the file /run/reboot-required"] : Array(Set(packages)).sorted()
    }
}
