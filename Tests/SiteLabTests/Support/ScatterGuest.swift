import ClusterModel
import Foundation
import Lab
import Testing

@testable import ClusterTesting

/// A VM on one node whose guest runs `Lab/guest/scatter.c` on the disk `data`.
struct ScatterGuest {
    static let byteCount: UInt64 = 16 << 40
    /// The initial content of the disk. The model's files are created next to it.
    let source: LabImage
    var site: TestSite
    var node = "n1"
    var name = VMName(unchecked: "db")

    /// Waits until the guest writes, and returns a number of steps that are durable.
    @discardableResult
    func waitForWrites() async throws -> Int {
        let pattern = /SCATTER (\d+)\s/
        return try await waitForNumber(pattern, above: lastNumber(pattern) + 10)
    }

    /// Waits until the guest boots from a disk that it has written before, and returns the number of steps that it finds.
    func waitForRestart() async throws -> Int { try await waitForNumber(/SCATTER from (\d+)\s/, above: 0) }

    /// Checks that the guest writes, and pauses it to verify its disk.
    func verifyRunning() async throws {
        let written = try await waitForWrites()
        try await site.apus("vm pause \(name)")
        #expect(try await verify() >= written)
        try await site.apus("vm resume \(name)")
    }

    /// Compares every byte of an idle disk with the model, and returns its number of steps.
    func verify() async throws -> Int {
        let disk = try await LabImage.disk("data", of: name, in: site.lab)
        let model = LabImage(source.name + ".model")
        let header = source.name + ".header"
        try await disk.copyFirstBlock(to: header)
        let steps = try #require(Int(String(decoding: Data(contentsOf: URL(filePath: header)).prefix { $0 != 0 }, as: UTF8.self)))
        var differences = ""
        // The guest may have written a step without its number.
        for count in [steps, steps + 1] {
            try await source.createOverlay(model, commands: ["write -q -s \(header) 0 4k"] + (0..<UInt64(count)).map(Self.command))
            guard let difference = try await disk.difference(from: model) else { return steps }
            differences += difference
        }
        throw Unexpected("The disk of \(name) at \(site.name) differs from the model of \(steps) steps: \(differences)")
    }

    private static func command(step: UInt64) -> String {
        let (round, region) = step.quotientAndRemainder(dividingBy: 128)
        let regionEnd: UInt64 = byteCount - region * (byteCount / 128)
        let distance: UInt64 = (round * 17 + 1) * 4_096
        return "write -q -P \(1 + step % 255) \(regionEnd - distance) 4k"
    }

    private func console() throws -> String { GuestConsole(try site.node(node).folder(of: name) + "/serial.log").text }

    private func lastNumber(_ pattern: Regex<(Substring, Substring)>) throws -> Int {
        try console().matches(of: pattern).last.flatMap { Int($0.1) } ?? 0
    }

    private func waitForNumber(_ pattern: Regex<(Substring, Substring)>, above limit: Int) async throws -> Int {
        guard try await eventually(within: 240, every: 500, { try lastNumber(pattern) > limit }) else {
            throw Unexpected("\(name) did not write on \(site.name)/\(node) within 240 s. Last output: \(try console().suffix(300))")
        }
        return try lastNumber(pattern)
    }
}
