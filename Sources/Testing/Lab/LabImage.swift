import ClusterAPI
import ClusterModel
import NodeClient

/// A disk image that `qemu-img` reads independently of Apus. Its operations skip unallocated ranges.
public struct LabImage: Sendable {
    /// A path or a `json:` description, as `qemu-img` accepts it.
    public let name: String

    public init(_ name: String) { self.name = name }

    /// Creates a qcow2 file with evenly spaced ranges of random data. One range ends at the last byte.
    public static func scattered(at path: String, byteCount: UInt64, ranges: Int, rangeMiB: Int) async throws(LabError) -> LabImage {
        let spacing = (byteCount / UInt64(ranges) / (1 << 20)) << 20
        let script = """
            qemu-img create -q -f qcow2 "$0" \(byteCount)
            for index in $(seq \(ranges - 1) -1 0); do
              head -c \(rangeMiB)M /dev/urandom >"$0.range"
              offset=$((\(byteCount) - index * \(spacing) - \(rangeMiB << 20)))
              qemu-io -f qcow2 -t unsafe -c "write -q -s $0.range $offset \(rangeMiB)M" "$0"
            done
            rm "$0.range"
            """
        try await Command.check(["sh", "-ec", script, path], seconds: 1_800)
        return LabImage(path)
    }

    /// Opens a disk of a VM directly on its volumes. Nothing may write to the disk while you use the result.
    public static func disk(_ disk: String, of vm: VMName, in lab: Lab) async throws -> LabImage {
        let machine = try await lab.runningNode().client.machine(vm).machine
        guard let definition = machine.definition.disks.first(where: { $0.name == disk }) else {
            throw LabError.invalid("\(vm) has no disk \(disk).")
        }
        return try await LabVolumes(lab).image(machine.extents(of: disk), isThin: definition.isThin == true)
    }

    /// Copies the first 4 KiB to a file.
    public func copyFirstBlock(to path: String) async throws(LabError) {
        try await Command.check(["qemu-img", "dd", "if=\(name)", "of=\(path)", "bs=4096", "count=1"])
    }

    /// Creates a file that has the content of this qcow2 file, and applies `qemu-io` commands to it.
    public func createOverlay(_ overlay: LabImage, commands: [String]) async throws(LabError) {
        try await Command.check(["qemu-img", "create", "-f", "qcow2", "-F", "qcow2", "-b", name, overlay.name])
        let words = ["qemu-io", "-f", "qcow2", "-t", "unsafe", overlay.name]
        try await Command.check(words + commands.flatMap { ["-c", $0] }, shown: words, seconds: 600)
    }

    /// Describes the first difference in content or size. Returns nil if every byte is equal.
    public func difference(from other: LabImage) async throws(LabError) -> String? {
        let words = ["qemu-img", "compare", name, other.name]
        let result = try await Command.run(words, seconds: 1_800)
        guard result.code <= 1 else { throw .command(words: words, output: result.errors) }
        return result.output == "Images are identical.\n" ? nil : result.output + result.errors
    }
}
