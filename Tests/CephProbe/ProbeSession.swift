import Ceph
import EmulatedDisks
import SCSI

struct ProbeFailure: Error, CustomStringConvertible { var description: String }

func expect<Value: Equatable>(_ found: Value, _ expected: Value, _ subject: String) throws {
    guard found == expected else { throw ProbeFailure(description: "\(subject): expected \(expected), found \(found)") }
}

/// One node's backend. It reads and writes one block in each object of the image.
struct ProbeSession {
    static let offsets = (0..<16).map { UInt64($0) << 22 }
    let backend: RBDBackend
    let key = ReservationKey(rawValue: .random(in: 1 ... .max))

    func run(_ operation: BackendOperation) async -> BlockResult {
        await withCheckedContinuation { continuation in backend.submit(operation) { continuation.resume(returning: $0) } }
    }

    func register() async throws { try expect(await run(.reserve(.registerAndIgnore(new: key, persistent: true))), .success, "register") }

    func preempt(_ victim: ProbeSession) async -> BlockResult {
        await run(.reserve(.preempt(key: key, victim: victim.key, .writeExclusiveRegistrantsOnly)))
    }

    func isRegistered() async throws -> Bool {
        let result = await run(.readKeys)
        guard case .keys(let found) = result else { throw ProbeFailure(description: "read keys: \(result)") }
        return found.keys.contains(key)
    }

    func write(_ value: UInt8) async -> Set<BlockResult> {
        await withTaskGroup { group in
            for offset in Self.offsets {
                group.addTask {
                    let block = UnsafeMutableRawBufferPointer.allocate(byteCount: 512, alignment: 8)
                    defer { block.deallocate() }
                    block.initializeMemory(as: UInt8.self, repeating: value)
                    return await run(.write(offset: offset, from: UnsafeRawBufferPointer(block), isDurable: false))
                }
            }
            return await group.reduce(into: []) { $0.insert($1) }
        }
    }

    /// The distinct byte values in the blocks.
    func read() async throws -> Set<UInt8> {
        let block = UnsafeMutableRawBufferPointer.allocate(byteCount: 512, alignment: 8)
        defer { block.deallocate() }
        var values: Set<UInt8> = []
        for offset in Self.offsets {
            try expect(await run(.read(offset: offset, into: block)), .success, "read")
            values.formUnion(block)
        }
        return values
    }
}
