import CPAM
import Executors
import Foundation
import Synchronization

/// Asks the host about its users, by PAM, which knows its own, and whatever directory an administrator told it of.
public final class HostPasswords: Sendable {
    private let folder: String?
    private let underWay = Mutex<[Question: Int]>([:])
    /// PAM cannot be interrupted. A directory that does not answer holds so many threads for each kind of question, and no more.
    private static let mostUnderWay = 4
    public static let service = "apus"

    private enum Question: Hashable { case password, account }

    /// - Parameter folder: Of PAM's rules; nil for `/etc/pam.d`.
    public init(folder: String? = nil) { self.folder = folder }

    /// - Parameter limit: How long PAM's modules may take.
    /// - Returns: False for a wrong name or password, and for an account that may not be used.
    /// - Throws: ``HostPasswordError`` when nobody can say.
    public func isRight(_ password: String, of user: String, within limit: Duration = .seconds(20)) async throws(HostPasswordError) -> Bool
    {
        try await ask(.password, within: limit) { folder, reason in
            cpam_check(Self.service, folder, user, password, &reason, reason.count)
        }
    }

    /// Whether an account may be used now, as far as the host and its directory say so without a password: it is there, not locked, not expired.
    ///
    /// - Throws: ``HostPasswordError`` when nobody can say.
    public func isOpen(_ user: String, within limit: Duration = .seconds(5)) async throws(HostPasswordError) -> Bool {
        try await ask(.account, within: limit) { folder, reason in cpam_account(Self.service, folder, user, &reason, reason.count) }
    }

    private func ask(
        _ question: Question, within limit: Duration, _ call: @escaping @Sendable (String?, inout [CChar]) -> Int32
    ) async throws(HostPasswordError) -> Bool {
        let rules = "\(folder ?? "/etc/pam.d")/\(Self.service)"
        guard access(rules, R_OK) == 0 else { throw .noRules(path: rules) }
        guard mayAsk(question) else { throw .silent }
        // PAM modules block.
        let answer = await runBlocking(within: limit) { [self] () -> (code: Int32, reason: String) in
            defer { underWay.withLock { $0[question, default: 1] -= 1 } }
            var reason = [CChar](repeating: 0, count: 256)
            let code = call(folder, &reason)
            return (code, String(decoding: reason.prefix { $0 != 0 }.map(UInt8.init(bitPattern:)), as: UTF8.self))
        }
        guard let (code, reason) = answer else { throw .silent }
        guard code == 0 || cpam_is_refusal(code) == 1 else { throw .failed(reason: reason) }
        return code == 0
    }

    private func mayAsk(_ question: Question) -> Bool {
        underWay.withLock { counts in
            guard counts[question, default: 0] < Self.mostUnderWay else { return false }
            counts[question, default: 0] += 1
            return true
        }
    }
}

/// Why it is not known whether a password is right, or an account open.
public enum HostPasswordError: Error, Hashable, CustomStringConvertible {
    case noRules(path: String)
    case failed(reason: String)
    case silent

    public var description: String {
        switch self {
        case .noRules(let path):
            "PAM has no rules for Apus on this node. Create \(path), for example with the lines `@include common-auth` and `@include "
                + "common-account`."
        case .failed(let reason): "PAM failed on this node: \(reason). Check the host's system log for details."
        case .silent: "PAM does not respond on this node. If PAM uses a directory service, check that the service is reachable."
        }
    }
}
