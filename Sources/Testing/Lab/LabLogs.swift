import ClusterModel
import Foundation

/// Copies the logs and events of a lab, so that you can read them after the lab is removed.
public enum LabLogs {
    /// Saves the logs of all services, VMs and the SAN, and the event log of each node. It includes the second site.
    ///
    /// The lab can be incomplete, and its nodes can be off. The call blocks for up to five seconds per unresponsive node.
    ///
    /// - Parameter directory: Receives one subdirectory for each site. It is created only if the lab exists.
    /// - Returns: Whether the lab exists.
    public static func save(prefix: String, in directory: String) throws -> Bool {
        let sites = try sites(prefix: prefix)
        guard !sites.isEmpty else { return false }
        try Files.makeFolder(directory, mode: 0o700)
        for site in sites {
            let record = try LabRecord.read(site)
            let target = directory + "/" + site.prefix
            try copyFiles(in: site.path + "/san", to: target + "/san") { $0.hasSuffix(".log") }
            // The databases in the subdirectories also have .log files.
            if record.description.storage.hasCeph {
                try copyFiles(in: site.ceph, to: target + "/ceph") { $0.hasSuffix(".log") && !$0.contains("/") }
            }
            for node in record.description.nodes {
                for source in [site.run(node), site.corosync(node) + "/log"] {
                    try copyFiles(in: source, to: "\(target)/\(node)") { $0.hasSuffix(".log") }
                }
            }
            for node in record.description.nodes where record.nodes == .unjoined {
                if try saveEvents(of: node, in: site, with: record.tools, to: "\(target)/\(node)") { continue }
                // The database contains the events of a node that does not respond.
                try copyFiles(in: site.state(node), to: "\(target)/\(node)") { $0.contains("cluster.sqlite") }
            }
        }
        return true
    }

    /// Throws if `apusd` has crashed on a node of the lab or of its second site. A kill is no crash.
    public static func requireNoCrashes(prefix: String) throws {
        for site in try sites(prefix: prefix) {
            for node in try LabRecord.read(site).description.nodes {
                let log = FileManager.default.contents(atPath: site.run(node) + "/apusd.log") ?? Data()
                for signal in [SIGILL, SIGTRAP, SIGABRT, SIGBUS, SIGFPE, SIGSEGV]
                where log.range(of: Data("lab: apusd ended with code \(128 + signal),".utf8)) != nil {
                    throw LabError.refused("apusd crashed with signal \(signal) on \(node) of lab \(site.prefix).")
                }
            }
        }
    }

    private static func sites(prefix: String) throws -> [LabFolder] {
        try [prefix, prefix + LabSite.dr.suffix].map { try LabFolder.validating($0) }.filter { Files.exists($0.description) }
    }

    private static func copyFiles(in source: String, to target: String, where isIncluded: (String) -> Bool) throws {
        let paths = FileManager.default.enumerator(atPath: source)
        while let path = paths?.nextObject() as? String {
            // The lab is running, so a file can disappear after it was listed.
            guard isIncluded(path), let content = FileManager.default.contents(atPath: source + "/" + path) else { continue }
            try Files.makeFolder(((target + "/" + path) as NSString).deletingLastPathComponent)
            try Files.write(content, to: target + "/" + path)
        }
    }

    /// Writes the output of `apus events`, or its error, to `events.txt`.
    ///
    /// - Returns: Whether the node listed its events.
    private static func saveEvents(of node: NodeName, in site: LabFolder, with tools: LabTools, to target: String) throws -> Bool {
        try Files.makeFolder(target)
        let script = #"timeout --verbose --signal=KILL 5 "$0" events --socket "$1/apusd.sock" >"$2/events.txt" 2>&1"#
        let process = try Process.run(URL(filePath: "/bin/sh"), arguments: ["-c", script, tools.command, site.run(node), target])
        process.waitUntilExit()
        return process.terminationStatus == 0
    }
}
