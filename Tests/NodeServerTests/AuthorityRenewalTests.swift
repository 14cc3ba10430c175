import ClusterAPI
import ClusterModel
import Foundation
import NodeClient
import NodeIdentity
import TestSupport
import Testing

/// Goal: while the nodes of a cluster go from one authority to the next, each calls each, and people who trust the old one go on.
@Suite("TLS across authorities", .timeLimit(.minutes(1)))
struct AuthorityRenewalTests {
    @Test(
        "Nodes with certificates of different generations call each other, and curl with the first authority's file", arguments: [0, 1, 3])
    func generations(server: Int) async throws {
        let folder = try TemporaryPath.directory("api", in: "/tmp")
        let now = Date()
        var authority = try CertificateAuthority.create(cluster: "ours", now: now)
        for generation in 0...3 {
            try authority.issueNodeCertificate(node: "n1", addresses: ["127.0.0.1"], now: now).write(to: "\(folder)/n1-\(generation)")
            try authority.issueNodeCertificate(node: "n2", addresses: [], now: now).write(to: "\(folder)/n2-\(generation)")
            authority = try authority.successor(now: now)
        }
        try await RunningServer.with(identity: "\(folder)/n1-\(server)") { running in
            let port = try #require(running.port)
            for generation in 0...3 {
                let client = try running.client(as: "\(folder)/n2-\(generation)")
                #expect(try await client.nodes() == Samples.nodeStatuses, "a client of generation \(generation)")
                await client.close()
            }
            let (status, text) = await CommandRun.run(
                "/usr/bin/curl",
                [
                    "-sS", "--max-time", "5", "--cacert", folder.path + "/n1-0/ca-cert.pem", "--cert", folder.path + "/n2-0/node-cert.pem",
                    "--key",
                    folder.path + "/n2-0/node-key.pem", "https://127.0.0.1:\(port)/v1/nodes",
                ])
            #expect(status == 0, "\(text)")
        }
    }
}
