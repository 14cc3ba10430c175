import ClusterModel
import Foundation
import ValidationReport
import Yams

/// Reads `/etc/apus/node.yaml`.
public enum NodeConfigurationFile {
    /// - Throws: ``NodeConfigurationError`` that names the file and what to correct.
    public static func load(_ path: String) throws(NodeConfigurationError) -> NodeSettings { try settings(of: text(at: path), path) }

    static func text(at path: String) throws(NodeConfigurationError) -> String {
        guard let data = FileManager.default.contents(atPath: path) else {
            throw NodeConfigurationError(file: path, problem: "The file cannot be read. Create it, or specify another file with --config.")
        }
        do { return try TextFile.text(of: data) } catch { throw NodeConfigurationError(file: path, problem: "\(error)") }
    }

    static func settings(of text: String, _ path: String) throws(NodeConfigurationError) -> NodeSettings {
        let settings: NodeSettings
        let root: Yams.Node?
        // The decoder reports a syntax error below.
        if hasFixedList(try? Yams.compose(yaml: text)) { throw NodeConfigurationError(file: path, problem: fixedListRefusal(path)) }
        do {
            settings = try YAMLDecoder().decode(NodeSettings.self, from: text)
            root = try Yams.compose(yaml: text)
        } catch {
            throw NodeConfigurationError(file: path, problem: "\(ConfigurationMistake(error, in: text))")
        }
        if let ignored = ignoredSetting(in: root, of: settings) { throw NodeConfigurationError(file: path, problem: ignored) }
        if let problem = problem(of: settings) {
            throw NodeConfigurationError(file: path, problem: "\(ConfigurationMistake(problem, in: text))")
        }
        return settings
    }

    static func problem(of settings: NodeSettings) -> String? {
        let addresses = [settings.addresses.cluster, settings.addresses.cluster2, settings.addresses.migration].compactMap(\.self)
        for address in addresses where !isIPAddress(address) {
            return "addresses: \"\(address)\" is not an IP address. Use the form 10.71.0.1 or fd00::1. "
                + "Host names are not supported because they require DNS at boot."
        }
        if let watchdog = settings.watchdog {
            let limits = WatchdogSettings.seconds
            if !limits.contains(watchdog.seconds) {
                return "watchdog: seconds: \(watchdog.seconds) is out of range. Use \(limits.lowerBound) to \(limits.upperBound)."
            }
            if !watchdog.device.hasPrefix("/") {
                return "watchdog: device: \"\(watchdog.device)\" is not an absolute path. Use the form /dev/watchdog."
            }
        }
        if let problem = problem(of: settings.console) { return problem }
        if !(1...65_535).contains(settings.apiPort) { return "apiPort: \(settings.apiPort) is not a valid TCP port. Use 1 to 65535." }
        if settings.outgoingMigrations ?? 1 < 1 || settings.incomingMigrations ?? 1 < 1 {
            return "outgoingMigrations and incomingMigrations: must be at least 1."
        }
        if let count = settings.migrationConnections, !(1...8).contains(count) {
            return "migrationConnections: \(count) is out of range. Use 1 to 8."
        }
        // sun_path holds 108 bytes (unix(7)); machine folders add up to 90.
        if settings.directories.runtime.utf8.count > 40 { return "directories.runtime: must be at most 40 characters long." }
        return nil
    }

    private static func problem(of console: ConsoleSettings) -> String? {
        if !(0...65_535).contains(console.port) {
            return "console: port: \(console.port) is not a valid TCP port. Use 1 to 65535, or 0 to disable the web console."
        }
        if let address = console.address, !isIPAddress(address) {
            return "console: address: \"\(address)\" is not an IP address. Omit it to listen on all addresses of the host."
        }
        if let url = console.urls?.values.sorted().first(where: { $0.wholeMatch(of: /https:\/\/[A-Za-z0-9.:\[\]-]+\/?/) == nil }) {
            return "console: urls: \"\(url)\" is not a valid console URL. Use the form https://HOST:PORT/."
        }
        if (console.certificate == nil) != (console.key == nil) {
            return "console: certificate: and key: must be set together. Both are PEM files."
        }
        return nil
    }

    private static func isIPAddress(_ text: String) -> Bool {
        var octets = [UInt8](repeating: 0, count: 16)
        return [AF_INET, AF_INET6].contains { inet_pton($0, text, &octets) == 1 }
    }
}

extension NodeConfigurationFile {
    /// Describes the first setting that would have no effect. A misspelled key could otherwise disable the watchdog or CHAP.
    private static func ignoredSetting(in root: Yams.Node?, of settings: NodeSettings) -> String? {
        guard let root else { return nil }
        if let first = unknownKeys(in: root, decoded: settings, prefix: "").first { return first }
        if settings.watchdog == nil, let key = root.mapping?.first(where: { $0.key.string == "watchdog" })?.key {
            return (key.mark.map { "line \($0.line): " } ?? "")
                + "watchdog: is empty. To enable the watchdog, set watchdog.device. Otherwise, remove the line."
        }
        guard let san = settings.san, (san.user == nil) != (san.secretFile == nil) else { return nil }
        return "san.\(san.user == nil ? "user" : "secretFile"): is missing. For CHAP, set both san.user and san.secretFile."
    }

    /// The valid keys are the stored properties of the decoded value, so a new setting needs no change here.
    private static func unknownKeys(in node: Yams.Node, decoded value: Any, prefix: String) -> [String] {
        let mirror = Mirror(reflecting: value)
        if mirror.displayStyle == .optional {
            return mirror.children.flatMap { unknownKeys(in: node, decoded: $0.value, prefix: prefix) }
        }
        guard mirror.displayStyle == .struct, let mapping = node.mapping else { return [] }
        var problems: [String] = []
        for (key, child) in mapping {
            guard let name = key.string, name != "<<" else { continue }
            if let property = mirror.children.first(where: { $0.label == name }) {
                problems += unknownKeys(in: child, decoded: property.value, prefix: prefix + name + ".")
            } else {
                let line = key.mark.map { "line \($0.line): " } ?? ""
                let advice = suggestion(for: name, among: mirror.children.compactMap { $0.label })
                problems.append("\(line)\(prefix)\(name): is an unknown key. \(advice)")
            }
        }
        return problems
    }

    /// Names the nearest key, or all keys if none is similar.
    private static func suggestion(for name: String, among keys: [String]) -> String {
        func distance(_ key: String) -> Int { key.lowercased().difference(from: name.lowercased()).count }
        if let nearest = keys.min(by: { distance($0) < distance($1) }), distance(nearest) <= max(2, nearest.count / 2) {
            return "Did you mean \(nearest)?"
        }
        return "Valid keys: \(keys.joined(separator: ", "))."
    }
}

public struct NodeConfigurationError: Error, CustomStringConvertible {
    public var file: String
    public var problem: String
    public init(file: String, problem: String) {
        self.file = file
        self.problem = problem
    }
    public var description: String { "\(file): \(problem)" }
}

extension NodeSettings {
    /// The reports of validations that this node keeps.
    package var reports: ReportFolder { ReportFolder(directories.state + "/reports") }
}
