import ClusterAPI
import ClusterModel
import Foundation
import Lab
import NodeClient
import Testing

@testable import ClusterTesting

/// Goal: local and Ceph volumes survive the loss of their cluster, a failed command leaves nothing behind, and the key stays secret.
@Suite(.enabled(if: geteuid() == 0, "The lab needs root."))
struct BackendVolumeTests {
    @Test("One server gets local and Ceph volumes, is restored, and grows to two nodes", .timeLimit(.minutes(12)))
    func lifeCycle() async throws {
        try await TestLab.run(prefix: labPrefix.own, nodes: 2, storage: .ceph) { lab in
            try await lab.formCluster(of: [lab.nodes[0]], witness: .none)
            let shell = ShellLab(lab: lab, folder: "/var/lib/apus")
            try await addLocal(shell)
            try await listUnreadable(shell)
            try await addCeph(shell)
            try await restore(shell)
            try await addNode(shell)
            try await changeKey(shell)
        }
    }

    private func add(_ arguments: String, _ shell: ShellLab) throws -> String {
        "apus disk add ceph \(arguments) " + (try shell.lab.ceph().connectionArguments.joined(separator: " "))
    }

    private func addLocal(_ shell: ShellLab) async throws {
        let (path, other) = (shell.lab.localVolumePath("local"), shell.lab.localVolumePath("other"))
        for _ in 1...2 { try await shell.run("apus disk add local \(path) --size 64M --label local") }
        try await shell.refuse("apus disk add local other.img --size 64M --label other", with: "absolute path")
        try await shell.refuse("apus disk add local \(other) --size 1M --label other", with: "32 MiB")
        try await shell.refuse("apus disk add local \(other) --size 64M --label local", with: "already has the label")
        try await shell.run("test ! -e \(other); echo foreign >\(other)")
        try await shell.refuse("apus disk add local \(other) --size 64M --label other", with: other)
        #expect(try await shell.run("cat \(other)") == "foreign\n")
        try await shell.refuse("apus disk grow local --size 32M", with: "cannot shrink")
        #expect(try await shell.run("apus disk grow local --size 96M; apus disk show local").contains("local disk \(path)"))
        #expect(try await shell.client.disks().map(\.byteCount) == [96 << 20])
        try await shell.createMachine("one", mebibytes: 2)
    }

    /// The only disk loses its file, and its data path restarts.
    private func listUnreadable(_ shell: ShellLab) async throws {
        let path = shell.lab.localVolumePath("local")
        try await shell.run("mv \(path) \(path).moved")
        for process in shell.lab.nodes[0].member.processes(named: "apus-diskd") { kill(process, SIGKILL) }
        try await requireEventually(within: 60, every: 500) { try await shell.client.disks().map(\.byteCount) == [0] }
        for command in ["list", "show local"] {
            #expect(try await shell.run("apus disk \(command)").contains("volume local is unreadable: "))
        }
        try await shell.run("mv \(path).moved \(path)")
        try await requireEventually(within: 60, every: 500) { try await shell.client.disks().first?.freeByteCount != nil }
    }

    private func addCeph(_ shell: ShellLab) async throws {
        let ceph = try shell.lab.ceph()
        _ = try await ceph.rbd(["create", "apus/foreign", "--size", "64M", "--image-feature", "layering"])
        try await shell.refuse(add("apus/foreign --size 64M --label other", shell), with: "already exists")
        _ = try await ceph.rbd(["bench", "apus/foreign", "--io-type", "write", "--io-size", "1M", "--io-total", "1M"])
        try await shell.refuse(add("apus/foreign --label other", shell), with: "not empty")
        try await shell.refuse(add("typo/ceph1 --size 64M --label ceph1", shell), with: "typo")
        for _ in 1...2 { try await shell.run(add("apus/ceph1 --size 256M --label ceph1", shell)) }
        #expect(try await shell.client.disks().count == 2)
        try await shell.createMachine("two", mebibytes: 2)
    }

    private func restore(_ shell: ShellLab) async throws {
        try await shell.run("apus cluster backup saved.json; apus cluster destroy lab --yes")
        let report = try await shell.run(
            "apus cluster create new --nodes n1 --skip-validation --from-backup saved.json --former-nodes-are-off")
        #expect(report.contains("1 of the 2 VMs") && report.contains("apus disk add ceph apus/ceph1"), "\(report)")
        try await shell.refuse(add("apus/ceph1 --label other", shell), with: "contains the volume ceph1")
        #expect(try await shell.run(add("apus/ceph1 --label ceph1", shell)).contains("apus cluster restore"))
        #expect(try await shell.run("apus cluster restore saved.json --former-nodes-are-off").contains("2 of the 2 VMs"))
    }

    private func addNode(_ shell: ShellLab) async throws {
        let (second, ceph) = (shell.lab.nodes[1], try shell.lab.ceph())
        let token = try await NodeClient(socketPath: second.apiSocket).call(Endpoints.makeToken, body: TokenRequest()).token
        let join = "apus node add \(token) --skip-validation"
        let refusal = try await shell.run("apus node add \(token)", succeeds: false)
        #expect(refusal.contains("apus disk drain local") && !refusal.contains("Validat"), "\(refusal)")
        let error = await #expect(throws: APIError.self) {
            try await shell.client.call(Endpoints.addNode, body: AddNodeRequest(token: token))
        }
        #expect(error?.message.contains("apus disk drain local") == true)
        try await shell.refuse("apus disk remove local", with: "VM one")
        try await shell.run("apus disk drain local; apus disk remove local; test -s \(shell.lab.localVolumePath("local"))")
        try await second.cut(.storage)
        try await shell.refuse(join, with: "n2 cannot use the Ceph image")
        try await second.restore(.storage)
        try await shell.run(join)

        try await shell.refuse("apus disk add local \(shell.lab.localVolumePath("local")) --label local", with: "cluster of one node")
        try await shell.run("apus disk grow ceph1 --size 4T")
        let disk = try #require(try await shell.client.disks().first)
        #expect(disk.byteCount == 4 << 40)
        try await shell.refuse("apus cluster quorum set --witness disk:\(disk.id) --force", with: "cannot be the witness")
        try await second.cut(.storage)
        try await shell.refuse(add("apus/ceph2 --size 64M --label ceph2", shell), with: "n2 cannot use the Ceph image")
        try await second.restore(.storage)
        #expect(try await ceph.rbd(["ls", "apus"]).split(separator: "\n").sorted() == ["ceph1", "foreign"])
    }

    private func changeKey(_ shell: ShellLab) async throws {
        let ceph = try shell.lab.ceph()
        let keyring = try await ceph.admin(["auth", "get-or-create", "client.next", "mon", "profile rbd", "osd", "profile rbd pool=apus"])
        let key = try #require(CephFile(keyring).key(of: "next")).exposed
        try await shell.refuse("echo \(key) | apus disk set ceph1 --keyring -", with: "keeps its settings")
        try await shell.run("echo '\(keyring)' | iconv -t UTF-16 | apus disk set ceph1 --keyring -")
        #expect(try await shell.client.disks().map { $0.backend?.user } == ["next"])
        _ = try await ceph.admin(["auth", "rm", "client.apus"])
        for name in ["one", "two"] { try await shell.compare(name, with: name) }
        let published = try await shell.run(
            """
            apus support bundle bundle.tar.gz
            { apus disk list --json; apus events --json; apus tasks --json; apus export; cat saved.json; tar xOf bundle.tar.gz; } >published
            grep -q ceph1 published
            tr -d '\\\\' <published | grep -acF -e "\(key)" -e "\(ceph.key)" || true
            """)
        #expect(published.hasSuffix("\n0\n"), "\(published)")
    }
}
