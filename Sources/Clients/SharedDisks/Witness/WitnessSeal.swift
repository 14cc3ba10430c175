import Crypto
import Foundation

/// Keeps what lies on a witness from everybody who reaches its disk, or its share, and is no member.
///
/// The configuration is encrypted and authenticated (AES-GCM, NIST SP 800-38D) under a key of its own for each write, which is made from what
/// only members have (HKDF, RFC 5869). It belongs to its place, too: the witness, the slot, the number of the write, and how far the
/// configuration is. Put anywhere else it does not open. Docs/decisions/0033 has the reasons.
public struct WitnessSeal: Hashable, Sendable {
    /// What only members have, the newest first. The first is written with, all are read with.
    public var secrets: [[UInt8]]

    public init(secrets: [[UInt8]]) { self.secrets = secrets }

    /// In the place of the version with which a configuration in clear begins.
    private static let version: UInt8 = 2
    private static let nameByteCount = 8
    private static let saltByteCount = 16
    /// By how much a payload grows.
    static let byteCount = 1 + nameByteCount + saltByteCount + 12 + 16

    static func isSealed(_ payload: [UInt8]) -> Bool { payload.first == version }

    func close(_ payload: [UInt8], at place: [UInt8]) throws(WitnessSealError) -> [UInt8] {
        guard let secret = secrets.first else { throw .noKey }
        let salt = (0..<Self.saltByteCount).map { _ in UInt8.random(in: 0 ... .max) }
        let head = [Self.version] + Self.name(of: secret) + salt
        // The library draws a nonce for each.
        guard let box = try? AES.GCM.seal(payload, using: Self.key(secret, salt), authenticating: head + place).combined else {
            throw .noKey
        }
        return head + box
    }

    func open(_ sealed: [UInt8], at place: [UInt8]) throws(WitnessSealError) -> [UInt8] {
        let headByteCount = 1 + Self.nameByteCount + Self.saltByteCount
        guard sealed.count >= Self.byteCount, Self.isSealed(sealed) else { throw .forged }
        let name = Array(sealed[1..<1 + Self.nameByteCount])
        guard let secret = secrets.first(where: { Self.name(of: $0) == name }) else { throw .unknownKey }
        let head = Array(sealed[..<headByteCount])
        let key = Self.key(secret, Array(head.suffix(Self.saltByteCount)))
        guard let box = try? AES.GCM.SealedBox(combined: sealed[headByteCount...]),
            let payload = try? AES.GCM.open(box, using: key, authenticating: head + place)
        else { throw .forged }
        return [UInt8](payload)
    }

    /// By which a reader finds the secret; it says nothing about it.
    private static func name(of secret: [UInt8]) -> [UInt8] {
        HKDF<SHA256>.deriveKey(
            inputKeyMaterial: SymmetricKey(data: secret), info: Array("apus witness name".utf8), outputByteCount: nameByteCount
        ).withUnsafeBytes { Array($0) }
    }
    private static func key(_ secret: [UInt8], _ salt: [UInt8]) -> SymmetricKey {
        HKDF<SHA256>.deriveKey(
            inputKeyMaterial: SymmetricKey(data: secret), salt: salt, info: Array("apus witness key".utf8), outputByteCount: 32)
    }
}

/// Why the configuration on a witness was not opened.
public enum WitnessSealError: Error, Hashable, CustomStringConvertible {
    /// This node has nothing to write with.
    case noKey
    case unknownKey
    case forged
    /// In clear, although every member encrypts, and with changes that this node does not know.
    case clear

    public var description: String {
        switch self {
        case .noKey: "This node has no key for the witness. The file /etc/corosync/authkey is missing or cannot be read."
        case .unknownKey:
            "The configuration on the witness is encrypted with a key that this node does not have, because this node was offline when "
                + "another node was evicted. Start a node that has been active in the cluster since then. That node provides the key."
        case .forged:
            "The configuration on the witness was not written by a member of this cluster, or was copied from another location. Check "
                + "which other systems can write to the witness."
        case .clear:
            "The configuration on the witness is not encrypted and contains changes that this node does not know, so it may not come from "
                + "this cluster. Start another node that was among the last active in the cluster."
        }
    }
}

extension WitnessContent {
    /// As it is written. Nothing stays nothing, which has no secrets.
    func closed(with seal: WitnessSeal?, at place: [UInt8], on witness: String) throws(WitnessError) -> WitnessContent {
        guard let seal, !payload.isEmpty else { return self }
        var closed = self
        do throws(WitnessSealError) { closed.payload = try seal.close(payload, at: place) } catch { throw .sealed(witness, error) }
        return closed
    }
}

extension WitnessReading {
    public var isSealed: Bool { WitnessSeal.isSealed(content.payload) }

    /// The configuration as it was before it was encrypted.
    public func opened(with seal: WitnessSeal) throws(WitnessSealError) -> [UInt8] {
        isSealed ? try seal.open(content.payload, at: place) : content.payload
    }
}
