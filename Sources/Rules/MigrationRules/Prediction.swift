import ClusterModel

/// What can be said beforehand about a migration, from rates that were measured.
public struct MigrationPrediction: Hashable, Sendable {
    public var willConverge: Bool
    public var passes: Int
    public var total: Duration
    /// With ``willConverge`` false: the pause it would take to switch over after the last pass that was predicted.
    public var blackout: Duration
    public var explanation: String
}

/// Time that a switchover takes beside the remaining memory: the state of the devices, the ownership record, two messages.
///
/// Measured with QEMU 7.2 under TCG on two busy cores; a fast host needs less.
public let switchoverOverhead = Duration.milliseconds(40)

/// Plays the passes of a migration forward.
///
/// - Parameters:
///   - memoryBytes: Memory that holds something and must cross the link once.
///   - compressedBytes: The size of that memory on the link. Later passes count as uncompressed, because their pages are unknown.
///   - dirtyBytesPerSecond: How fast the guest changes memory. It is taken as constant and never dirties more than `memoryBytes`.
///   - linkBytesPerSecond: Throughput of the link after the bandwidth cap.
///   - order: Kind and allowed blackout.
public func predictMigration(
    memoryBytes: UInt64, compressedBytes: UInt64? = nil, dirtyBytesPerSecond: UInt64, linkBytesPerSecond: UInt64, order: MigrationOrder
) -> MigrationPrediction {
    let link = max(Double(linkBytesPerSecond), 1)
    let firstPass = time(toSend: Double(compressedBytes ?? memoryBytes), at: link)
    let speed = "the link transfers \(mebibytes(linkBytesPerSecond)) MiB/s"
    if order.kind == .quick {
        let blackout = firstPass + switchoverOverhead
        return MigrationPrediction(
            willConverge: true, passes: 1, total: blackout, blackout: blackout,
            explanation: "Quick migration sends \(mebibytes(compressedBytes ?? memoryBytes)) MiB while \(order.vm) is paused, "
                + "and \(speed).")
    }

    let allowed = Duration.milliseconds(order.maxBlackoutMilliseconds)
    let dirty = Double(dirtyBytesPerSecond)
    var toSend = Double(memoryBytes)
    var elapsed = Duration.zero
    var passes = 0
    while passes < 50 {
        let passTime = passes == 0 ? firstPass : time(toSend: toSend, at: link)
        passes += 1
        elapsed += passTime
        let left = min(dirty * passTime.seconds, Double(memoryBytes))
        let blackout = time(toSend: left, at: link) + switchoverOverhead
        if blackout <= allowed {
            return MigrationPrediction(
                willConverge: true, passes: passes, total: elapsed + blackout, blackout: blackout,
                explanation: "\(order.vm) changes its memory at \(mebibytes(dirtyBytesPerSecond)) MiB/s and \(speed). "
                    + "The migration converges after \(passes) \(passes == 1 ? "pass" : "passes").")
        }
        // A pass that leaves as much as it sent repeats itself for ever.
        if left >= toSend * 0.95 {
            toSend = left
            break
        }
        toSend = left
    }
    let blackout = time(toSend: toSend, at: link) + switchoverOverhead
    return MigrationPrediction(
        willConverge: false, passes: passes, total: elapsed + blackout, blackout: blackout,
        explanation:
            "The migration will not converge: \(order.vm) changes its memory at \(mebibytes(dirtyBytesPerSecond)) MiB/s and \(speed). "
            + "The downtime would be \(Int(blackout.milliseconds)) ms, more than the allowed \(order.maxBlackoutMilliseconds) ms. "
            + advice(for: order))
}

/// Capped at three years: a link that carries next to nothing must not overflow a number.
private func time(toSend bytes: Double, at bytesPerSecond: Double) -> Duration {
    .seconds(min(bytes / bytesPerSecond, 1e8))
}

private func advice(for order: MigrationOrder) -> String {
    var ways: [String] = []
    if order.bandwidthBitsPerSecond != nil { ways.append("raise the bandwidth limit") }
    ways.append("allow more downtime with --max-downtime")
    if order.compression != true, order.site == nil {
        ways.append("use --compression (helps if the guest changes only a small part of each page)")
    }
    if order.autoConverge { ways.append("let auto-converge throttle the guest (tried automatically)") }
    if !order.postCopy, order.site == nil { ways.append("allow --post-copy") }
    ways.append(order.site == nil ? "use --quick" : "use --restart")
    return "You can " + ways.joined(separator: ", or ") + "."
}

func mebibytes(_ bytes: UInt64) -> UInt64 { bytes >> 20 }
