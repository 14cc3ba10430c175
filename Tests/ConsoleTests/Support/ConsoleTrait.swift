import BrowserTesting
import ClusterAPI
import ClusterModel
import Foundation
import Lab
import LabTesting
import NodeClient
import Testing

/// One lab and one browser for all stories, taken down whatever happened.
struct ConsoleTrait: SuiteTrait, TestScoping {
    /// Names the labs of these tests.
    private static let prefix = LabPrefix(letter: "b")
    /// For everything together, on a slow machine.
    private static let mostSeconds = 3_600

    func provideScope(for test: Test, testCase: Test.Case?, performing function: @Sendable () async throws -> Void) async throws {
        let disks = LabDisk.standard + [LabDisk(product: "WITNESS", byteCount: 64 << 20), LabDisk(product: "CSV", byteCount: 8 << 30)]
        try await TestLab.run(prefix: Self.prefix.own, nodes: 6, disks: disks) { lab in
            try await lab.plugInClient()
            for name in ["n1", "n4", "n6"] { try await lab.node(name).addConsoleUser() }
            try await lab.formCluster(of: Array(lab.nodes.prefix(2)), witness: .disk(lab.diskID(lun: 1)))
            try await lab.makeVolume()
            try await MinimalGuest.build(lab.tools).makeImage(at: lab.node("n1").stateFolder + "/guest.img")
            let keys = [try await lab.node("n1").publicKey(), try await lab.node("n2").publicKey()]
            try await Chromium.run(by: lab.client.entering([]), trusting: keys, seconds: Self.mostSeconds) { browser in
                try await ConsoleStage.$current.withValue(ConsoleStage(lab: lab, browser: browser)) { try await function() }
            }
        }
    }
}

extension Trait where Self == ConsoleTrait {
    static var console: ConsoleTrait { ConsoleTrait() }
}

extension ConsoleStage {
    /// Runs a test in a cluster of its own, with a browser that trusts n1. A cluster of two nodes has a witness.
    ///
    /// - Parameters:
    ///   - volume: The label of the cluster's volume; nil creates none.
    ///   - seconds: The time limit of the browser.
    static func withCluster(
        nodes: Int, storage: LabStorage = .iscsi, volume: String? = "csv1", seconds: Int = 600,
        _ body: @Sendable (ConsoleStage, Browser) async throws -> Void
    ) async throws {
        try await TestLab.run(prefix: LabPrefix(letter: "w").own, nodes: nodes, storage: storage) { lab in
            try await lab.plugInClient()
            try await lab.nodes[0].addConsoleUser()
            try await lab.formCluster(witness: nodes == 2 ? .disk(lab.diskID(lun: 1)) : .none)
            if let volume { try await lab.makeVolume(label: volume) }
            try await Chromium.run(by: lab.client.entering([]), trusting: [lab.nodes[0].publicKey()], seconds: seconds) { browser in
                let stage = ConsoleStage(lab: lab, browser: browser)
                try await $current.withValue(stage) { try await body(stage, browser) }
            }
        }
    }
}

extension LabNode {
    /// Adds the administrator of the tests. A cluster begins with the users of its first node.
    func addConsoleUser() async throws {
        let user = UserRequest(role: .administrator, password: Secret(ConsoleStage.password))
        try await client.call(Endpoints.setUser, ConsoleStage.user, body: user)
    }

    /// Of the certificate that the console of a member shows: the SHA-256 of its public key, base64.
    func publicKey() async throws -> String {
        let key = "openssl x509 -in /var/lib/apus/cluster/identity/node-cert.pem -pubkey -noout | openssl pkey -pubin -outform der"
        let result = try await exec(["sh", "-c", "\(key) | openssl dgst -sha256 -binary | openssl base64"])
        try #require(result.isSuccess, "\(result.errors)")
        return result.output.trimmingCharacters(in: .whitespacesAndNewlines)
    }
}

extension Lab {
    /// Connects the client with the network of the nodes, as an administrator's computer is.
    func plugInClient() async throws {
        // Names the client's network to ip(8).
        let sleeper = try client.start(["sleep", "60"])
        defer { sleeper.terminate() }
        _ = try await eventually(within: 10) { !client.processes(named: "sleep").isEmpty }
        let process = try #require(client.processes(named: "sleep").first)
        let address = try #require(LabNetwork.cluster.address(ofNode: 250))
        func check(_ member: LabMember, _ words: String) async throws {
            try await member.check(words.split(separator: " ").map(String.init))
        }
        try await check(switches, "ip link add desk master cluster type veth peer name desk0 netns \(process)")
        try await check(switches, "ip link set desk up")
        try await check(client, "ip addr add \(address)/24 dev desk0")
        // Chromium aborts its requests when an address appears, and a link-local address appears after about two seconds.
        try await check(client, "ip link set desk0 addrgenmode none")
        try await check(client, "ip link set desk0 up")
    }
}
