import ClusterModel
import Foundation

/// Migrations in words.
enum MigrationText {
    static func kind(of order: MigrationOrder) -> String { order.isOffline == true ? "offline" : order.kind.rawValue }

    static func plan(_ plan: MigrationPlan) -> String {
        let move = "\(plan.order.vm) from \(plan.source) to \(plan.order.target), \(kind(of: plan.order)) migration"
        let refusals = plan.refusals.map { "  - \($0)" }
        // Refused before anything was measured: a table of zeros would only look like an answer.
        if plan.memoryBytes == 0, !refusals.isEmpty {
            return ([Table.list([("Migration", move)]), "The migration would be rejected:"] + refusals).joined(separator: "\n")
        }
        let head = Table.list([
            ("Migration", move),
            ("Memory to send", plan.order.isOffline == true ? nil : Units.bytes(plan.memoryBytes)),
            ("After compression", plan.compressedBytes.map { "about \(Units.bytes($0))" }),
            ("Dirty rate", plan.order.isOffline == true ? nil : Units.rate(plan.dirtyBytesPerSecond)),
            ("Link speed", Units.rate(plan.linkBytesPerSecond)),
            ("Total", plan.predictedTotalMilliseconds.map { "about \(Units.milliseconds($0))" }),
            ("Downtime", plan.predictedBlackoutMilliseconds.map { "about \(Units.milliseconds($0))" }),
            ("Passes", plan.predictedPasses.map(String.init)),
            ("Converges", plan.willConverge ? "yes" : "no"),
        ])
        let refused = refusals.isEmpty ? [] : ["The migration would be rejected:"] + refusals
        return ([head, plan.summary] + refused).filter { !$0.isEmpty }.joined(separator: "\n")
    }

    /// What it cost. Why it failed, if it did, is for standard error.
    static func result(_ record: MigrationRecord) -> String {
        let kind = "\(kind(of: record.order).capitalized) migration"
        let outcome =
            switch record.outcome {
            case .completed: "completed"
            case .failed: "failed"
            case .cancelled: "was canceled"
            case .lost: "failed, and the VM's memory was lost"
            }
        // QEMU counts its looks at the dirty bits. In a quick migration the guest is paused, so whatever it counts, memory is sent once.
        let passes = record.passes == 1 || record.order.kind == .quick ? "1 pass" : "\(record.passes) passes"
        let owner = record.order.site != nil && record.outcome == .completed ? record.order.target : record.owner?.rawValue
        return "\(kind) of \(record.order.vm) from \(record.source) to \(record.order.target) \(outcome).\n"
            + Table.list([
                ("  Total", Units.milliseconds(record.totalMilliseconds)),
                ("  Downtime", record.blackoutMilliseconds.map(Units.milliseconds)),
                ("  Visible gap", record.visibleGapMilliseconds.map(Units.milliseconds)),
                ("  Sent", record.transferredBytes > 0 ? "\(Units.bytes(record.transferredBytes)) in \(passes)" : nil),
                ("  Uncompressed", uncompressedSize(of: record)),
                ("  Frames forwarded", record.outcome == .completed && record.order.site == nil ? String(record.forwardedFrames) : nil),
                ("  Owner", owner.map { "\($0)\(record.isRunning ? ", running" : ", not running")" } ?? "unknown"),
            ]) + (record.outcome == .completed && !record.message.isEmpty ? "\n\(record.message)" : "")
    }

    /// `1.4 GiB, 42% was sent`; nil if compression has saved nothing.
    private static func uncompressedSize(of record: MigrationRecord) -> String? {
        guard let bytes = record.uncompressedBytes, bytes > record.transferredBytes else { return nil }
        return "\(Units.bytes(bytes)), \(Int((Double(record.transferredBytes) * 100 / Double(bytes)).rounded()))% was sent"
    }

    /// The part of the way, from 0 to 1, that the current pass has gone; nil while nothing is copied.
    static func fraction(_ progress: MigrationProgress) -> Double? {
        guard progress.phase == .transferring || progress.phase == .postCopy, progress.totalBytes > 0 else { return nil }
        return 1 - min(1, Double(progress.remainingBytes) / Double(progress.totalBytes))
    }

    /// `pass 2, 318 MiB left at 112 MiB/s, dirty rate 20 MiB/s, downtime about 120 ms`.
    static func line(_ progress: MigrationProgress, of request: MigrationOrder) -> String {
        switch progress.phase {
        case .queued: return "waiting for other migrations"
        case .preparing: return "preparing the destination"
        case .transferring, .postCopy:
            var parts = [progress.phase == .postCopy ? "running on the destination" : "pass \(max(1, progress.pass))"]
            parts.append("\(Units.bytes(progress.remainingBytes)) left at \(Units.rate(progress.bytesPerSecond))")
            if progress.dirtyBytesPerSecond > 0 { parts.append("dirty rate \(Units.rate(progress.dirtyBytesPerSecond))") }
            if let blackout = progress.predictedBlackoutMilliseconds, progress.phase == .transferring {
                // A quick migration has paused the guest already. A live migration does not switch over while it predicts more than its limit.
                let downtime =
                    request.kind == .quick
                    ? progress.elapsedMilliseconds + blackout : min(blackout, Double(request.maxBlackoutMilliseconds))
                parts.append("downtime about \(Units.milliseconds(downtime))")
            }
            if progress.throttlePercent > 0 { parts.append("guest throttled by \(progress.throttlePercent) %") }
            return parts.joined(separator: ", ")
        case .preSwitchover: return "guest paused, switching over"
        case .deviceState: return "sending the device state"
        case .committing: return "transferring ownership"
        case .resuming: return "resuming on the destination"
        case .completed, .failed, .cancelled: return progress.phase.rawValue
        }
    }
}
