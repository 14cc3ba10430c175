import ArgumentParser
import Foundation
import Testing

@testable import apus

/// A script replaces the host's programs here. `Lab/hosts/initiator.sh` tests the real open-iscsi.
@Suite("The iSCSI initiator of a new node")
final class NodeSetupTests {
    private let root = NSTemporaryDirectory() + "apus-setup-\(UUID())"
    private let record = "/etc/iscsi/nodes/iqn.test/portal"
    private let secret = "test-secret-123456"

    deinit { try? FileManager.default.removeItem(atPath: root) }

    private func write(_ text: String, to path: String) throws {
        let url = URL(filePath: root + path)
        try FileManager.default.createDirectory(at: url.deletingLastPathComponent(), withIntermediateDirectories: true)
        try Data(text.utf8).write(to: url)
    }
    private func read(_ path: String) throws -> String { try String(contentsOfFile: root + path, encoding: .utf8) }
    private func exists(_ path: String) -> Bool { FileManager.default.fileExists(atPath: root + path) }

    private func initiator(loginCode: Int = 0) throws -> KernelInitiator {
        let script = """
            echo "$*" >>\(root)/commands
            record=\(root + record)
            [ "$1" = iscsiadm ] || exit 0
            shift 7
            case $* in
              "") [ -e $record ] || exit 21 ;;
              "-o new") mkdir -p ${record%/*}; : >$record ;;
              "-o update"*) echo "$4 = $6" >>$record ;;
              "-o delete") rm $record ;;
              --login) exit \(loginCode) ;;
              --logout) exit 21 ;;
            esac
            """
        try write(script, to: "/sbin/iscsiadm")
        try write(secret + "\n", to: "/secret")
        try write("InitiatorName=iqn.host\n", to: "/etc/iscsi/initiatorname.iscsi")
        return KernelInitiator(
            portal: "portal", target: "iqn.test", requestedName: "iqn.host", user: "apus", secretFile: root + "/secret", root: root,
            commandPrefix: ["sh", root + "/sbin/iscsiadm"])
    }

    @Test("New hosts prefer the kernel, and existing hosts keep the built-in initiator") func selection() throws {
        func prefersKernel(_ options: String..., existing: String = "") throws -> Bool {
            try SetUpNode.parse(["--portal", "portal", "--target", "iqn.test"] + options).prefersKernelInitiator(existing: existing)
        }
        for text in ["", "node: san\n# san:\n", "#san:\n"] { #expect(try prefersKernel(existing: text)) }
        for text in ["node: a\nsan:\n  portal: p\n", #"{"node":"a","san":{}}"#] { #expect(try !prefersKernel(existing: text)) }
        #expect(try !prefersKernel("--no-start"))
        #expect(try !prefersKernel("--file", "other.yaml"))
        #expect(try !prefersKernel("--initiator-type", "built-in"))
        #expect(try prefersKernel("--initiator-type", "kernel", "--no-start", existing: "san:\n"))
        #expect(throws: (any Error).self) { try SetUpNode.parse(["--initiator-type", "kernel"]) }
    }

    @Test("Adding a SAN keeps the other settings, and never replaces a SAN") func addSAN() throws {
        let options = ["--add-san", "--portal", "portal", "--target", "iqn.test", "--initiator", "iqn.host"]
        let command = try SetUpNode.parse(options)
        let text = try command.addingSAN(to: "node: a\n# A comment")
        #expect(text.hasPrefix("node: a\n# A comment\nsan:\n  portal: \"portal:3260\"\n"))
        #expect(throws: CommandFailure.self) { try command.addingSAN(to: text) }
        #expect(throws: (any Error).self) { try SetUpNode.parse(["--add-san"]) }
        #expect(throws: (any Error).self) { try SetUpNode.parse(options + ["--name", "b"]) }
    }

    @Test("A new or existing session becomes permanent, and the secret is on no command line", arguments: [0, 15])
    func login(code: Int) async throws {
        try await initiator(loginCode: code).connect()
        #expect(try read(record).contains("node.session.auth.password = \(secret)\n"))
        #expect(try read(record).contains("node.startup = automatic"))
        #expect(try !read("/commands").contains(secret))
    }

    @Test("An existing record keeps its credentials") func existingCredentials() async throws {
        try write("node.session.auth.password = old\n", to: record)
        try await initiator(loginCode: 15).connect()
        #expect(try read(record) == "node.session.auth.password = old\nnode.startup = automatic\n")
    }

    @Test("A failed login removes only a record that it created", arguments: [true, false])
    func failedLogin(hadRecord: Bool) async throws {
        let initiator = try initiator(loginCode: 24)
        if hadRecord { try write("", to: record) }
        let failure = await #expect(throws: KernelInitiator.Failure.self) { try await initiator.connect() }
        #expect(failure?.message.contains("--login") == true)
        #expect(exists(record) == hadRecord)
    }

    @Test("No command runs if open-iscsi is missing or has another name", arguments: ["/sbin/iscsiadm", "/etc/iscsi/initiatorname.iscsi"])
    func unavailable(missing: String) async throws {
        let initiator = try initiator()
        try FileManager.default.removeItem(atPath: root + missing)
        let failure = await #expect(throws: KernelInitiator.Failure.self) { try await initiator.connect() }
        #expect(failure?.message.contains("open-iscsi is not") == true)
        #expect(!exists("/commands"))
    }
}
