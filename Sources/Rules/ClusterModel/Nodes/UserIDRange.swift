public import Foundation

/// Numbers of users that a node keeps for its machines, written as `2100000000-2100065535`. Each machine that runs has one of its own.
public struct UserIDRange: Hashable, Sendable, WrittenAsText {
    public static let mistake = "is not a valid range of user IDs above 65535. Example: \(standard)."

    public let first: UInt32
    public let last: UInt32

    /// Nobody else gives these away: systemd and containers use lower ones (systemd's UIDS-GIDS), and sssd maps users of a directory to those below
    /// 2000200000.
    public static let standard = UserIDRange(uncheckedFirst: 2_100_000_000, last: 2_100_065_535)

    private init(uncheckedFirst first: UInt32, last: UInt32) { (self.first, self.last) = (first, last) }

    /// - Returns: nil for anything but two numbers in their order. Up to 65535 are the users of the host.
    public init?(_ text: String) {
        let numbers = text.split(separator: "-", omittingEmptySubsequences: false).map { UInt32($0) }
        guard numbers.count == 2, let first = numbers[0], let last = numbers[1], first > 65_535, first <= last, last < .max else {
            return nil
        }
        self.init(uncheckedFirst: first, last: last)
    }

    public var description: String { "\(first)-\(last)" }
    public func contains(_ user: UInt32) -> Bool { (first...last).contains(user) }

    /// Whom a machine is run as: the same user each time, unless somebody else is that. So what it leaves behind is nobody else's, also by chance.
    ///
    /// - Returns: nil when all are taken.
    public func user(for machine: UUID, besides taken: Set<UInt32>) -> UInt32? {
        let count = UInt64(last - first) + 1
        let start = withUnsafeBytes(of: machine.uuid) { $0.reduce(0 as UInt64) { $0 &* 1_099_511_628_211 ^ UInt64($1) } } % count
        for step in 0..<count {
            let user = first + UInt32((start + step) % count)
            if !taken.contains(user) { return user }
        }
        return nil
    }
}
