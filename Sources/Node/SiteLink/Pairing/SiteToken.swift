import ClusterAPI
import Foundation
import NodeIdentity

/// A one-time pairing token. The fingerprint authenticates the cluster that created it, and the secret authenticates its holder.
struct SiteToken: Hashable, Sendable {
    private static let prefix = "apussite1"
    private static let secretBytes = 16
    private static let checksumBytes = 4

    var cluster: UUID
    /// The fingerprint of the cluster's site certificate, hexadecimal.
    var fingerprint: String
    var secret = Data(JoinSecret.random(byteCount: secretBytes))

    /// The hash that the cluster stores in place of the secret.
    var digest: Data { Data(JoinSecret(secret).digest) }

    /// The prefix, the fingerprint, and the remaining fields with a checksum in Base32.
    var text: String {
        let bytes = withUnsafeBytes(of: cluster.uuid) { Array($0) } + Array(secret)
        return Self.prefix + fingerprint + Base32.text(of: bytes + JoinSecret(bytes + fingerprint.utf8).digest.prefix(Self.checksumBytes))
    }
}

extension SiteToken {
    /// Parses a token, and ignores white space in it.
    init(_ input: String) throws(APIError) {
        let compact = input.prefix(1_024).lowercased().filter { !$0.isWhitespace }
        guard compact.hasPrefix(Self.prefix) else {
            throw APIError(
                .invalid,
                "Invalid pairing token. Tokens start with \"\(Self.prefix)\". Run `apus site token --quota SIZE` at the other "
                    + "site.")
        }
        let mistyped = APIError(
            .invalid, "The pairing token is incomplete or mistyped. Copy the whole token from the other site.")
        let fields = compact.dropFirst(Self.prefix.count)
        guard let bytes = Base32.bytes(of: fields.dropFirst(64)), bytes.count == 16 + Self.secretBytes + Self.checksumBytes else {
            throw mistyped
        }
        self.init(
            cluster: UUID(uuid: bytes.withUnsafeBytes { $0.loadUnaligned(as: uuid_t.self) }), fingerprint: String(fields.prefix(64)),
            secret: Data(bytes.dropFirst(16).prefix(Self.secretBytes)))
        guard text == compact else { throw mistyped }
    }
}
