import Foundation
import LabTesting

/// The expected content of a VM's disks: a source image on `root`, zeros elsewhere, and the steps of `Lab/minimal-guest/steps.c`.
///
/// Each block starts with a label, so a failure shows where wrong data came from.
struct DiskModel: Sendable {
    static let rootMiB = 32
    static let dataMiB = 8
    private static let blockSize = 4_096
    private static let slotCount = 2_039

    /// The name of the source image; nil for an empty disk.
    var image: String?

    /// Returns the content of a disk after a step.
    func content(of disk: String, byteCount: Int, step: Int = 0) -> Data {
        var bytes = Data(count: byteCount)
        func write(_ label: String, to block: Int) { bytes.replaceSubrange(Self.range(of: block), with: Self.block(label)) }
        if disk == "root", let image {
            // The image starts with a hole of 4 MiB, in which the guest allocates new clusters of a thin disk.
            for block in 1_024..<Self.rootMiB * 256 { write("\(image) block \(block)", to: block) }
        }
        guard step > 0 else { return bytes }
        for earlier in max(1, step - 2 * Self.slotCount)...step {
            if let block = Self.target(of: earlier, on: disk) { write("step \(earlier)", to: block) }
        }
        if disk == "root" { write("step \(step)", to: 0) }
        return bytes
    }

    /// Verifies every byte of the disks, and that they are from one instant within `steps`.
    ///
    /// - Parameter isLive: The guest wrote while the disks were read, so each step after the lower bound can be present or missing.
    /// - Returns: The last step on the disks.
    @discardableResult
    func verify(_ disks: [String: Data], of subject: String, steps: ClosedRange<Int>, isLive: Bool = false) throws -> Int {
        guard let root = disks["root"], root.count == Self.rootMiB << 20, (disks["data"]?.count ?? 0) >= Self.dataMiB << 20 else {
            throw Unexpected("\(subject) has a missing or truncated disk: \(disks.mapValues(\.count))")
        }
        let header = Self.label(of: root)
        guard let step = header == "zeros" ? 0 : Int(header.trimmingPrefix("step ")), steps.contains(step) else {
            throw Unexpected("\(subject) starts with \"\(header)\", but must have a step in \(steps).")
        }
        let complete = isLive ? steps.lowerBound : step
        for (name, actual) in disks {
            var expected = content(of: name, byteCount: actual.count, step: complete)
            if name == "root", step > 0 { expected.replaceSubrange(Self.range(of: 0), with: Self.block(header)) }
            // The guest writes the block of a step before it updates block 0.
            for next in complete + 1...(isLive ? steps.upperBound : step) + 1 {
                guard let range = Self.target(of: next, on: name).map(Self.range) else { continue }
                if actual[range] == Self.block("step \(next)") { expected.replaceSubrange(range, with: actual[range]) }
            }
            try Self.compare(actual, with: expected, of: "Disk \(name) of \(subject) at step \(step)")
        }
        return step
    }

    /// Throws an error with the first wrong blocks unless the data is equal.
    static func compare(_ actual: Data, with expected: Data, of subject: String) throws {
        guard actual != expected else { return }
        guard actual.count == expected.count else { throw Unexpected("\(subject) has \(actual.count) bytes, not \(expected.count).") }
        let wrong = (0..<actual.count / blockSize).filter { actual[range(of: $0)] != expected[range(of: $0)] }
        let examples = wrong.prefix(4).map {
            "block \($0) has \"\(label(of: actual[range(of: $0)]))\" instead of \"\(label(of: expected[range(of: $0)]))\""
        }
        throw Unexpected("\(subject) has \(wrong.count) wrong blocks: \(examples.joined(separator: ", "))")
    }

    private static func target(of step: Int, on disk: String) -> Int? {
        disk == (step.isMultiple(of: 2) ? "root" : "data") ? 1 + step / 2 * 67 % slotCount : nil
    }

    private static func range(of block: Int) -> Range<Int> { block * blockSize..<(block + 1) * blockSize }

    private static func block(_ label: String) -> Data {
        var block = Data(label.utf8)
        block.append(Data(repeating: UInt8(ascii: "."), count: blockSize - block.count))
        return block
    }

    private static func label(of block: Data) -> String {
        if block.prefix(blockSize) == Data(count: blockSize) { return "zeros" }
        let text = block.prefix(32).prefix { $0 != UInt8(ascii: ".") }
        return String(decoding: text.map { (32..<127).contains($0) ? $0 : UInt8(ascii: "?") }, as: UTF8.self)
    }
}
