import CCrypt
import ClusterAPI
import ClusterModel
import Foundation
import NodeContext

/// Hashes the passwords of guest accounts with libcrypt, in the crypt(5) format that cloud-init expects.
enum GuestPassword {
    /// SHA-512, which every Linux and BSD guest can verify. Older and musl-based guests lack yescrypt.
    private static let method = "$6$"
    /// About 50 ms for each guess. The default of the method is 5,000.
    private static let rounds: UInt = 100_000
    /// libcrypt rejects 512 bytes and more.
    private static let byteCounts = 1...256

    /// Explains why a password is invalid, without repeating it; nil if it is valid.
    static func problem(with password: Secret) -> String? {
        guard byteCounts.contains(password.exposed.utf8.count) else {
            return "A guest password must have \(byteCounts.lowerBound) to \(byteCounts.upperBound) bytes."
        }
        let hasControlCharacter = password.exposed.unicodeScalars.contains { $0.properties.generalCategory == .control }
        return hasControlCharacter ? "A guest password cannot contain tabs, line breaks or other control characters." : nil
    }

    /// Hashes a password with a random salt.
    static func hash(_ password: Secret) throws -> String {
        guard let setting = crypt_gensalt_ra(method, rounds, nil, 0) else { throw lastError() }
        defer { free(setting) }
        return try hash(password, setting: String(cString: setting))
    }

    /// - Parameter setting: The method and the salt, or a complete hash.
    static func hash(_ password: Secret, setting: String) throws -> String {
        var (buffer, size): (UnsafeMutableRawPointer?, Int32) = (nil, 0)
        defer { free(buffer) }
        guard let hash = crypt_ra(password.exposed, setting, &buffer, &size) else { throw lastError() }
        return String(cString: hash)
    }

    private static func lastError() -> POSIXError { POSIXError(POSIXErrorCode(rawValue: errno) ?? .EINVAL) }
}

extension UserService {
    /// Handles ``Endpoints/hashGuestPassword``.
    func hashGuestPassword(_ request: GuestPasswordRequest) async throws(APIError) -> GuestPasswordHash {
        if let problem = GuestPassword.problem(with: request.password) { throw error(.invalid, problem) }
        return GuestPasswordHash(passwordHash: try await hashing { try GuestPassword.hash(request.password) })
    }
}
