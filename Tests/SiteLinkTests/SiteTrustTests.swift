import ClusterAPI
import ClusterModel
import Foundation
import Synchronization
import Testing

@testable import SiteLink

@Suite("Authentication between sites", .timeLimit(.minutes(2)))
struct SiteTrustTests {
    @Test("A token survives line breaks, and any changed character is detected")
    func tokenText() throws {
        let token = try LoopbackSite("dr").createToken()
        #expect(try SiteToken(token.text.prefix(40) + "\n " + token.text.dropFirst(40)) == token)
        for index in 0..<token.text.count {
            var characters = Array(token.text)
            characters[index] = characters[index] == "a" ? "b" : "a"
            #expect(throws: APIError.self) { try SiteToken(String(characters)) }
            #expect(throws: APIError.self) { try SiteToken(String(token.text.prefix(index))) }
        }
    }

    @Test("A token pairs one cluster before it expires, and that cluster can repeat the request")
    func tokenUse() async throws {
        try await LoopbackSite.withPair { hq, dr in
            let (first, second) = (try LoopbackSite("first"), try LoopbackSite("second"))
            let (token, expired) = (try dr.createToken(), try dr.createToken(lifetime: -1))
            for secret in [expired.secret, Data()] {
                await expectError(.refused, "expired") {
                    try await first.connector.call(.pair(secret: secret, name: first.name), at: hq.peer)
                }
            }
            for _ in 0..<2 { try await first.connector.call(.pair(secret: token.secret, name: first.name), at: hq.peer) }
            await expectError(.refused, "used") {
                try await second.connector.call(.pair(secret: token.secret, name: second.name), at: hq.peer)
            }
            await expectError(.unreachable, "connection") {
                try await second.connector.call(.pair(secret: Data(count: 1 << 20), name: second.name), at: hq.peer)
            }
            #expect(dr.state.sites?.peers.keys.sorted() == [first.name, hq.name])
        }
    }

    @Test("The client does not send a token to a server with another key")
    func wrongServer() async throws {
        try await LoopbackSite.withPair { hq, dr in
            var site = try hq.peer
            site.fingerprint = try hq.key.fingerprint
            await expectError(.unreachable, "certificate") {
                try await hq.connector.call(.pair(secret: dr.createToken().secret, name: hq.name), at: site)
            }
            #expect(dr.state.sites?.invitations.count == 1)
        }
    }

    @Test("A peer follows missed renewals, and then rejects old, forked and unsigned keys")
    func renewal() async throws {
        try await LoopbackSite.withPair { hq, dr in
            let old = try hq.key
            for _ in 0..<15 { try hq.renewKey() }
            try await hq.connector.call(.announce(members: LoopbackSite.nodes), at: hq.peer)
            #expect(try dr.peer.fingerprint == hq.key.fingerprint)
            #expect(try dr.peer.nodes["n1"]?.host == "127.0.0.1")
            var unsigned = try SiteKey(succeeding: nil, authority: "")
            unsigned.chain += try hq.key.chain
            for key in [old, try SiteKey(succeeding: old, authority: ""), unsigned] {
                hq.configuration.withLock { $0.sites?.key = key }
                await expectError(.forbidden, "key") { try await hq.reach() }
            }
        }
    }
}
