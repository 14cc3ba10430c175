import ArgumentParser
import ClusterModel
import Foundation
import SeededRandom
import Testing

@testable import HostSetup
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
            [ "$3" != discovery ] || { printf '%s\\n' 'a:1,1 iqn.b' 'b:1,2 iqn.b' 'a:1,1 iqn.a' 'a:1,1 ../x'; exit \(loginCode); }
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
        var initiator = KernelInitiator()
        (initiator.root, initiator.commandPrefix) = (root, ["sh", root + "/sbin/iscsiadm"])
        return initiator
    }

    private func login(secret: KernelInitiator.CHAP.Source? = nil) -> KernelInitiator.Login {
        var login = KernelInitiator.Login(portal: "portal", target: "iqn.test")
        (login.requestedName, login.chap) = ("iqn.host", .init(user: "apus", secret: secret ?? .file(root + "/secret")))
        return login
    }

    @Test("Discovery lists each valid target once, and explains a failure") func discovery() async throws {
        #expect(try await initiator().discoverTargets(at: "a:1") == ["iqn.a", "iqn.b"])
        #expect(try read("/commands").contains("-o nonpersistent"))
        for (code, text) in [(4, "does not respond"), (24, "enter the target name")] {
            let initiator = try initiator(loginCode: code)
            let failure = await #expect(throws: SetupError.self) { try await initiator.discoverTargets(at: "a:1") }
            #expect(failure?.message.contains(text) == true)
        }
    }

    @Test("An accepted portal or target name is never an option, a path or several words") func addresses() throws {
        #expect(
            try ["san", "fd00::1", "10.0.0.1:860"].map { try ISCSIAddress.portal($0) } == ["san:3260", "[fd00::1]:3260", "10.0.0.1:860"])
        for text in ["", "san:0", "san:65536", "san:"] { #expect(throws: SetupError.self) { try ISCSIAddress.portal(text) } }
        var random = SeededGenerator(seed: 1)
        let parts = ["iqn.", "a", "1", ".", ":", "-", "/", " ", "\n", "[", "]", ","]
        for _ in 0..<300 {
            let text = (0..<Int.random(in: 1...4, using: &random)).compactMap { _ in parts.randomElement(using: &random) }.joined()
            guard ISCSIAddress.isName(text) || (try? ISCSIAddress.portal(text)) != nil else { continue }
            #expect(!text.hasPrefix("-") && !text.contains { "/ \n,".contains($0) }, "\(text)")
        }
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
    func session(code: Int) async throws {
        #expect(try await initiator(loginCode: code).connect(login(secret: code == 0 ? nil : .text(Secret(secret)))) == .connected)
        #expect(try read(record).contains("node.session.auth.password = \(secret)\n"))
        #expect(try read(record).contains("node.startup = automatic"))
        #expect(try !read("/commands").contains(secret))
    }

    @Test("An existing record keeps its credentials") func existingCredentials() async throws {
        try write("node.session.auth.password = old\n", to: record)
        #expect(try await initiator(loginCode: 15).connect(login()) == .keptCredentials)
        #expect(try read(record) == "node.session.auth.password = old\nnode.startup = automatic\n")
    }

    @Test("A failed login removes only a record that it created", arguments: [true, false])
    func failedLogin(hadRecord: Bool) async throws {
        let initiator = try initiator(loginCode: 24)
        if hadRecord { try write("", to: record) }
        let failure = await #expect(throws: SetupError.self) { try await initiator.connect(self.login()) }
        #expect(failure?.message.contains("rejected the login") == true)
        #expect(exists(record) == hadRecord)
    }

    @Test("No command runs if open-iscsi is missing or has another name", arguments: ["/sbin/iscsiadm", "/etc/iscsi/initiatorname.iscsi"])
    func unavailable(missing: String) async throws {
        let initiator = try initiator()
        try FileManager.default.removeItem(atPath: root + missing)
        let failure = await #expect(throws: SetupError.self) { try await initiator.connect(self.login()) }
        #expect(failure?.message.contains("open-iscsi is not") == true)
        #expect(!exists("/commands"))
    }
}
