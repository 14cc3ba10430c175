import ClusterModel
import Executors
import Foundation
import SCSI
import Synchronization

/// The node's one session to its target, as the node service uses it: by way of `apus-diskd`, which also serves the machines through it.
///
/// As every transport it is one nexus: when the data path logs in anew, or ends, this one is dead for good.
public final class DataPathSession: SCSITransport {
    public let name: String
    /// ``DataPathStatus/session``.
    public let number: UInt64
    private let line: DataPathLine

    private init(name: String, number: UInt64, line: DataPathLine) {
        self.name = name
        self.number = number
        self.line = line
    }
    deinit { line.close() }

    /// Connects to the data path, and waits until it has logged in.
    ///
    /// - Parameters:
    ///   - name: Of the target, for messages.
    ///   - onChange: Told whenever ``status`` changes; must return at once.
    public static func open(
        _ folder: DataPathFolder, name: String, within limit: Duration, onChange: @escaping @Sendable (DataPathStatus) -> Void = { _ in }
    ) async throws(DataPathError) -> DataPathSession {
        let line = try DataPathLine(folder.controlSocket, onChange: onChange)
        let end = ContinuousClock.now + limit
        func isDecided() -> Bool { line.loss != nil || (line.status?.session ?? 0) != 0 }
        await poll(within: limit, every: .milliseconds(5)) { isDecided() || line.status?.problem != nil }
        // A data path that cannot log in keeps trying. The caller waits only briefly for that.
        await poll(within: min(end - .now, .milliseconds(300)), every: .milliseconds(5)) { isDecided() }
        if !Task.isCancelled, line.loss == nil, let number = line.status?.session, number != 0 {
            return DataPathSession(name: name, number: number, line: line)
        }
        defer { line.close() }
        throw .notConnected(name, reason: line.loss ?? line.status?.problem ?? "the data path (apus-diskd) did not respond within \(limit)")
    }

    /// How the data path is, as it told last.
    public var status: DataPathStatus { line.status ?? DataPathStatus() }

    /// Why the session is dead; nil while it lives.
    public var loss: String? {
        if let loss = line.loss { return loss }
        guard let status = line.status, status.session != number else { return nil }
        return status.problem ?? "the data path (apus-diskd) started a new session"
    }

    /// Has machines served from these disks.
    public func admit(_ units: [DataPathUnit]) async throws(SCSITransportError) {
        _ = try await ask(.admit(session: number, units: units), "The request to start VM disk I/O", within: .seconds(5))
    }

    /// Has machines wait at these disks until they are admitted again.
    public func hold(_ disks: [DiskID]) async throws(SCSITransportError) {
        _ = try await ask(.hold(session: number, disks: disks), "The request to suspend VM disk I/O", within: .seconds(5))
    }

    /// Aborts the node service's writes to the extents. Fails while a write of this node can still reach them.
    public func quiesce(_ extents: [Extent]) async throws(SCSITransportError) {
        _ = try await ask(.quiesce(session: number, extents: extents), "The request to end pending writes", within: .seconds(5))
    }

    public func execute(
        _ command: SCSICommand, on lun: LogicalUnitNumber, within limit: Duration
    ) async throws(SCSITransportError) -> SCSIReply {
        var (data, count) = ([UInt8](), 0)
        switch command.transfer {
        case .none: break
        case .fromDevice(let byteCount): count = byteCount
        case .toDevice(let bytes): data = bytes
        }
        let request = DataPathRequest.execute(
            session: number, name: command.name, block: command.descriptorBlock, lun: lun.rawValue, writes: !data.isEmpty,
            readByteCount: count, milliseconds: Self.milliseconds(limit))
        return try await ask(request, data: data, "\(command.name) on \(lun) of \(name)", within: limit)
    }

    public func resetLogicalUnit(_ lun: LogicalUnitNumber, within limit: Duration) async throws(SCSITransportError) {
        try await resetLogicalUnit(lun, within: limit, isForFence: false)
    }

    /// - Parameter isForFence: The reset only has to end the commands of another node, so this node's I/O continues if it is late.
    public func resetLogicalUnit(_ lun: LogicalUnitNumber, within limit: Duration, isForFence: Bool) async throws(SCSITransportError) {
        let request = DataPathRequest.reset(
            session: number, lun: lun.rawValue, milliseconds: Self.milliseconds(limit), isForFence: isForFence)
        _ = try await ask(request, "LOGICAL UNIT RESET of \(lun) of \(name)", within: limit)
    }

    public func close() async { line.close() }

    private static func milliseconds(_ limit: Duration) -> Int { Int((max(limit, .milliseconds(1)) / .milliseconds(1)).rounded(.up)) }

    private func ask(
        _ request: DataPathRequest, data: [UInt8] = [], _ what: String, within limit: Duration
    ) async throws(SCSITransportError) -> SCSIReply {
        func failure(_ cause: SCSITransportError.Cause, _ isSent: Bool, _ reason: String) -> SCSITransportError {
            SCSITransportError(
                cause: cause, outcome: isSent ? .unknown : .notSent,
                description: isSent ? "\(what) was sent, but its outcome is unknown: \(reason)." : "\(what) was not sent: \(reason).")
        }
        if let loss { throw failure(.transportLost, false, loss) }
        // The data path keeps the limit; this one is for when it hangs itself.
        switch await line.ask(request, data: data, within: limit + .seconds(2)) {
        case .answered(.answer(let status, let key, let code, let isDeferred), let data):
            let sense = key.flatMap(SCSISense.Key.init).map { SCSISense(key: $0, code: code, isDeferred: isDeferred) }
            return SCSIReply(status: SCSIStatus(code: status), data: data, sense: sense)
        case .answered(.failure(let cause, let isSent, let reason), _):
            let causes: [DataPathReply.Cause: SCSITransportError.Cause] = [
                .sessionLost: .transportLost, .deadline: .deadline, .reset: .reset, .refused: .refused,
            ]
            throw failure(causes[cause] ?? .refused, isSent, reason)
        case .answered: return SCSIReply(status: .good)
        case .cancelled: throw failure(.cancelled, true, "it was canceled")
        case .late: throw failure(.deadline, true, "the data path (apus-diskd) did not respond")
        case .lost(let reason): throw failure(.transportLost, true, reason)
        }
    }
}

public enum DataPathError: Error, Hashable, CustomStringConvertible {
    case socket(path: String, problem: String)
    case notConnected(String, reason: String)

    public var description: String {
        switch self {
        case .socket(let path, let problem): "The data path (apus-diskd) of this node cannot be reached at \(path): \(problem)."
        case .notConnected(let target, let reason): "There is no session to \(target): \(reason)\(reason.hasSuffix(".") ? "" : ".")"
        }
    }
}
