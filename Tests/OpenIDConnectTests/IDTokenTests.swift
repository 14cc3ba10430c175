import ClusterModel
import Crypto
import CryptoExtras
import Foundation
import Testing

@testable import OpenIDConnect

@Suite("What a provider says of somebody")
struct IDTokenTests {
    private static let now = Date(timeIntervalSince1970: 1_800_000_000)
    private static let expected = IDToken.Expectation(
        issuer: "https://login.example.org", client: "apus", nonce: "n", groupsClaim: "groups", now: now)
    private static let claims: [String: any Sendable] = [
        "iss": "https://login.example.org", "aud": "apus", "sub": "7", "nonce": "n", "exp": 1_800_000_300, "iat": 1_799_999_990,
        "preferred_username": "anna", "groups": ["admins"],
    ]

    private static func token(_ claims: [String: Any], _ header: String, sign: (Data) throws -> Data) throws -> String {
        let text = Data(header.utf8).base64URL + "." + (try JSONSerialization.data(withJSONObject: claims)).base64URL
        return text + "." + (try sign(Data(text.utf8))).base64URL
    }

    @Test("Signed with either kind of key it is taken, and with another key it is not")
    func signatures() throws {
        let (elliptic, other, rsa) = (P256.Signing.PrivateKey(), P256.Signing.PrivateKey(), try _RSA.Signing.PrivateKey(keySize: .bits2048))
        let raw = elliptic.publicKey.rawRepresentation
        let primitives = try rsa.publicKey.getKeyPrimitives()
        let keys = [
            IDToken.Key(kty: "EC", kid: "e", crv: "P-256", x: raw.prefix(32).base64URL, y: raw.suffix(32).base64URL),
            IDToken.Key(kty: "RSA", kid: "r", n: primitives.modulus.base64URL, e: primitives.publicExponent.base64URL),
        ]
        let anna = ProvenIdentity(subject: "7", name: "anna", groups: ["admins"])
        let byElliptic = try Self.token(Self.claims, #"{"alg":"ES256","kid":"e"}"#) { try elliptic.signature(for: $0).rawRepresentation }
        let byRSA = try Self.token(Self.claims, #"{"alg":"RS256","kid":"r"}"#) {
            try rsa.signature(for: SHA256.hash(data: $0), padding: .insecurePKCS1v1_5).rawRepresentation
        }
        #expect(try IDToken.identity(in: byElliptic, keys, Self.expected) == anna)
        #expect(try IDToken.identity(in: byRSA, keys, Self.expected) == anna)
        let stranger = try Self.token(Self.claims, #"{"alg":"ES256","kid":"e"}"#) { try other.signature(for: $0).rawRepresentation }
        let unsigned = try Self.token(Self.claims, #"{"alg":"none"}"#) { _ in Data() }
        // The public key as a secret that both know.
        let confused = try Self.token(Self.claims, #"{"alg":"HS256","kid":"r"}"#) {
            Data(HMAC<SHA256>.authenticationCode(for: $0, using: SymmetricKey(data: primitives.modulus)))
        }
        for token in [stranger, unsigned, confused, byRSA + "A", "a.b", ""] {
            #expect(throws: SignOnError.self) { try IDToken.identity(in: token, keys, Self.expected) }
        }
    }

    @Test(
        "It is for this cluster, from this provider, for this question and of this moment",
        arguments: [
            ("iss", "https://login.example.org/"), ("aud", "other"), ("nonce", "m"), ("exp", "1799999000"), ("iat", "1800001000"),
            ("sub", ""),
        ])
    func claims(name: String, value: String) throws {
        let key = P256.Signing.PrivateKey()
        let raw = key.publicKey.rawRepresentation
        let keys = [IDToken.Key(kty: "EC", crv: "P-256", x: raw.prefix(32).base64URL, y: raw.suffix(32).base64URL)]
        var claims = Self.claims
        claims[name] = Int(value) ?? value
        let token = try Self.token(claims, #"{"alg":"ES256"}"#) { try key.signature(for: $0).rawRepresentation }
        #expect(throws: SignOnError.self) { try IDToken.identity(in: token, keys, Self.expected) }
    }

    @Test("The highest role of somebody's groups counts, for the machines of all that give it")
    func rights() {
        let (shop, bar) = (MachineTag(unchecked: "shop"), MachineTag(unchecked: "bar"))
        let provider = SignOnProvider(
            issuer: "https://login.example.org", client: "apus", secret: nil,
            groups: [
                .init(name: "all", role: .reader), .init(name: "shop", role: .operator, tags: [shop]),
                .init(name: "bar", role: .operator, tags: [bar]), .init(name: "operations", role: .operator),
            ])
        #expect(provider.mistake == nil && provider.groups.rights(of: ["other"]) == nil)
        #expect(
            provider.groups.rights(of: ["all", "shop"])?.tags == [shop] && provider.groups.rights(of: ["all", "shop"])?.role == .operator)
        #expect(provider.groups.rights(of: ["bar", "shop"])?.tags == [bar, shop])
        #expect(provider.groups.rights(of: ["bar", "operations"])?.tags == [])
        #expect(SignOnProvider(issuer: "http://login.example.org", client: "apus", secret: nil, groups: provider.groups).mistake != nil)
    }
}
