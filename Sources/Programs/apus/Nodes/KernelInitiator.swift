import Foundation
import Processes

/// Configures open-iscsi to log in to one target, now and at every boot.
struct KernelInitiator {
    struct Failure: Error { var message: String }

    var portal: String
    var target: String
    /// The initiator name that the user requested.
    var requestedName: String?
    var user: String?
    var secretFile: String?
    /// The directory that contains the files of open-iscsi. Tests replace it, together with ``commandPrefix``.
    var root = ""
    var commandPrefix: [String] = []

    /// Exit codes of iscsiadm(8).
    private static let sessionExists: Int32 = 15
    private static let noRecords: Int32 = 21

    /// The initiator name of open-iscsi; nil if it has none.
    static func name(root: String = "") -> String? {
        let text = (try? String(contentsOfFile: root + "/etc/iscsi/initiatorname.iscsi", encoding: .utf8)) ?? ""
        return text.split(separator: "\n").first { $0.hasPrefix("InitiatorName=") }.map { String($0.dropFirst("InitiatorName=".count)) }
    }

    /// Logs in. If that fails, it removes the node record that it created.
    func connect() async throws {
        try await startService()
        let isNew = try await run(record, accepting: Self.noRecords) == Self.noRecords
        if isNew { try await run(record + ["-o", "new"]) }
        do {
            if isNew {
                // Without a session, QEMU blocks in its requests for this long. The default is 120 s.
                try await set("node.session.timeo.replacement_timeout", "15")
                // Report an unreachable portal quickly. Later logins use the default again.
                try await set("node.session.initial_login_retry_max", "1")
            }
            // A session that exists would not verify new credentials, so a wrong secret would fail only at the next boot.
            if isNew || !hasCredentials {
                try await storeCredentials()
            } else if user != nil {
                Console.print("open-iscsi keeps its existing CHAP credentials for this target. Use iscsiadm to change them.")
            }
            try await run(record + ["--login"], accepting: Self.sessionExists, seconds: 150)
            if isNew { try await set("node.session.initial_login_retry_max", "8") }
            try await set("node.startup", "automatic")
        } catch let failure as Failure where isNew {
            do {
                try await run(record + ["--logout"], accepting: Self.noRecords)
                try await run(record + ["-o", "delete"])
            } catch let cleanup as Failure {
                throw Failure(message: "\(failure.message) The node record of open-iscsi remains: \(cleanup.message)")
            }
            throw failure
        }
    }

    private func startService() async throws {
        guard ["/usr/sbin", "/sbin", "/usr/bin"].contains(where: { FileManager.default.fileExists(atPath: root + $0 + "/iscsiadm") }) else {
            throw Failure(message: "The package open-iscsi is not installed. Install it with: apt install open-iscsi")
        }
        // Other sessions of the host depend on the name, so Apus never changes it.
        if let requestedName, requestedName != Self.name(root: root) {
            throw Failure(
                message: "The initiator name of open-iscsi is not \(requestedName). Set it in /etc/iscsi/initiatorname.iscsi.")
        }
        try await run(["modprobe", "iscsi_tcp"])
        try await run(["systemctl", "start", "iscsid"])
        try await run(["systemctl", "enable", "iscsid", "open-iscsi"])
    }

    /// Every user can read the arguments of a process. So iscsiadm stores a placeholder, which this method replaces in the node record.
    private func storeCredentials() async throws {
        guard let user, let secretFile else { return }
        guard let data = FileManager.default.contents(atPath: secretFile) else {
            throw Failure(message: "Cannot read the CHAP secret from \(secretFile). Check the path.")
        }
        let secret = String(decoding: data, as: UTF8.self).trimmingCharacters(in: .whitespacesAndNewlines)
        guard (12...255).contains(secret.utf8.count), !secret.contains(where: \.isNewline) else {
            throw Failure(message: "The CHAP secret in \(secretFile) must be one line of 12 to 255 bytes.")
        }
        guard !recordFiles.isEmpty else {
            throw Failure(message: "Cannot find the node record of \(target) to store the CHAP secret.")
        }
        let placeholder = UUID().uuidString
        try await set("node.session.auth.authmethod", "CHAP")
        try await set("node.session.auth.username", user)
        try await set("node.session.auth.password", placeholder)
        for file in recordFiles {
            do {
                let text = try String(contentsOfFile: file, encoding: .utf8)
                guard text.contains(placeholder) else { continue }
                try FileManager.default.setAttributes([.posixPermissions: 0o600], ofItemAtPath: file)
                try Data(text.replacingOccurrences(of: placeholder, with: secret).utf8).write(to: URL(filePath: file))
            } catch { throw Failure(message: "Cannot store the CHAP secret in \(file): \(error.localizedDescription)") }
        }
    }

    private var hasCredentials: Bool {
        recordFiles.compactMap(FileManager.default.contents).contains {
            String(decoding: $0, as: UTF8.self).contains("node.session.auth.password = ")
        }
    }

    /// The location of the node records depends on the version of open-iscsi.
    private var recordFiles: [String] {
        ["/etc/iscsi/nodes/", "/var/lib/iscsi/nodes/"].flatMap { (base: String) -> [String] in
            let directory = root + base + target
            return (FileManager.default.subpaths(atPath: directory) ?? []).map { "\(directory)/\($0)" }.filter { path in
                (try? FileManager.default.attributesOfItem(atPath: path))?[.type] as? FileAttributeType == .typeRegular
            }
        }
    }

    private var record: [String] { ["iscsiadm", "-m", "node", "-T", target, "-p", portal] }

    private func set(_ key: String, _ value: String) async throws { try await run(record + ["-o", "update", "-n", key, "-v", value]) }

    @discardableResult
    private func run(_ words: [String], accepting code: Int32 = 0, seconds: Int = 60) async throws -> Int32 {
        let result = try await Program(commandPrefix + words, timeout: .seconds(seconds)).run()
        guard result.isSuccess || result.exitCode == code else {
            let reason = result.timedOut ? "timed out after \(seconds) s." : "failed: \(result.text)"
            throw Failure(message: "`\(words.joined(separator: " "))` \(reason)")
        }
        return result.exitCode
    }
}
