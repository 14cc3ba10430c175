import ClusterModel
import Crypto
import CryptoExtras
import Foundation
import NodeIdentity

extension PasswordHash {
    /// 32 MiB and a tenth of a second for each guess, on hosts of today (RFC 7914, with r = 8).
    static let usualRounds = 1 << 15
    private static let keyByteCount = 32

    /// Takes a tenth of a second of a processor.
    static func make(of password: Secret) throws -> PasswordHash {
        let salt = Data(JoinSecret.random(byteCount: 16))
        return PasswordHash(salt: salt, key: try key(password, salt, rounds: usualRounds), rounds: usualRounds)
    }

    /// Compares in constant time.
    func matches(_ password: Secret) throws -> Bool {
        let given = try Self.key(password, salt, rounds: rounds)
        return given.count == key.count && zip(given, key).reduce(0) { $0 | ($1.0 ^ $1.1) } == 0
    }

    /// Of no password. Whoever tries names must not learn by the time that it takes which of them there are.
    static let ofNobody = PasswordHash(
        salt: Data(repeating: 0, count: 16), key: Data(repeating: 0, count: keyByteCount), rounds: usualRounds)

    private static func key(_ password: Secret, _ salt: Data, rounds: Int) throws -> Data {
        // The same letters may come composed or not, as keyboards and systems like it.
        let text = Data(password.exposed.precomposedStringWithCompatibilityMapping.utf8)
        let key = try KDF.Scrypt.deriveKey(
            from: text, salt: salt, outputByteCount: keyByteCount, rounds: rounds, blockSize: 8, parallelism: 1)
        return key.withUnsafeBytes { Data($0) }
    }
}
