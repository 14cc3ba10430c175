import ClusterModel
import ClusterRules
import Foundation
import SeededRandom
import TestSupport
import Testing

@Suite("The allocation of dynamic memory")
struct MemoryAllocationTests {
    private func claim(
        _ priority: MachinePolicy.Priority = .normal, assigned: Int = 4_096, demand: Int? = 2_000, canShrink: Bool = true,
        range: ClosedRange<Int> = 1_024...4_096
    ) -> MemoryClaim {
        var definition = VMDefinition.sample("vm", id: UUID(), memoryMiB: range.upperBound)
        (definition.minMemoryMiB, definition.memoryPriority) = (range.lowerBound, priority)
        return MemoryClaim(definition: definition, assignedMiB: assigned, demandMiB: demand, canShrink: canShrink)
    }

    private func targets(_ claims: [MemoryClaim], spare: Int) -> [Int] {
        let allocation = MemoryAllocation(of: claims, spareMiB: spare)
        return claims.map { allocation.targetsMiB[$0.definition.id] ?? -1 }
    }

    private func committed(_ claims: [MemoryClaim], _ sizes: [Int]) -> Int {
        zip(claims, sizes).reduce(0) { $0 + $1.0.definition.committedMiB(assignedMiB: $1.1) }
    }

    private func randomClaims(_ count: Int, _ random: inout SeededGenerator) -> [MemoryClaim] {
        (0..<count).map { _ in
            let maximum = 128 + random.below(1 << (8 + random.below(15)))
            let minimum = 128 + random.below(maximum - 127)
            return claim(
                MachinePolicy.Priority.allCases[random.below(3)], assigned: 128 + random.below(maximum - 127),
                demand: random.chance(200) ? nil : random.below(maximum * 2), canShrink: random.chance(800), range: minimum...maximum)
        }
    }

    @Test("A low priority gives up its unused memory first, and its demand only after all unused memory is gone")
    func priorities() {
        let claims = [claim(.high), claim(.low)]
        #expect(targets(claims, spare: 0) == [4_096, 4_096])
        #expect(MemoryAllocation(of: claims, spareMiB: 0).reclaimableMiB == 2 * 1_843)
        #expect(targets(claims, spare: -1_843) == [4_096, 2_000])
        #expect(targets(claims, spare: -2 * 1_843) == [2_000, 2_000])
        #expect(targets(claims, spare: -2 * 1_843 - 1_037) == [2_000, 1_024])
        #expect(targets(claims, spare: -100_000) == [1_024, 1_024])
    }

    @Test("A VM without a working balloon keeps its size, and takes no unused memory from the others")
    func withoutBalloon() {
        let claims = [claim(.high, assigned: 2_048, demand: nil, canShrink: false), claim(.low)]
        #expect(targets(claims, spare: 0) == [2_048, 4_096])
        #expect(targets(claims, spare: -100_000) == [2_048, 1_024])
        #expect(targets(claims, spare: 100_000) == [4_096, 4_096])
    }

    @Test("Allocations stay within the pool, waste nothing and respect the priorities", arguments: UInt64(0)..<20)
    func properties(seed: UInt64) throws {
        var random = SeededGenerator(seed: seed)
        for _ in 0..<50 {
            let claims = randomClaims(1 + random.below(8), &random)
            let current = committed(claims, claims.map(\.assignedMiB))
            let spare = random.below(current * 2) - current
            let allocation = MemoryAllocation(of: claims, spareMiB: spare)
            let sizes = targets(claims, spare: spare)
            let floors = claims.map { $0.canShrink ? min($0.assignedMiB, $0.definition.clampedMemory(0)) : $0.assignedMiB }
            let demands = claims.map { $0.definition.clampedMemory($0.demandMiB ?? $0.assignedMiB) }
            let (pool, used) = (current + spare, committed(claims, sizes))
            try #require(used <= max(pool, committed(claims, floors)))
            try #require(claims.indices.allSatisfy { (floors[$0]...claims[$0].definition.memoryMiB).contains(sizes[$0]) })
            try #require(used >= pool - 4 * claims.count || sizes == claims.map(\.definition.memoryMiB))
            if pool >= committed(claims, zip(claims, floors).map { $0.definition.clampedMemory($1) }) {
                try #require(claims.indices.allSatisfy { sizes[$0] >= claims[$0].definition.clampedMemory(0) })
            }
            for (one, other) in claims.indices.flatMap({ one in claims.indices.map { (one, $0) } }) where sizes[one] < demands[one] {
                // While a VM lacks its demand, no VM has more than its own, and a lower priority has only its minimum.
                let (priority, otherPriority) = (claims[one].definition.memoryPriority, claims[other].definition.memoryPriority)
                let isLower = (otherPriority ?? .normal).position > (priority ?? .normal).position
                let limit = max(floors[other], isLower ? claims[other].definition.clampedMemory(0) : demands[other])
                try #require(committed([claims[other]], [sizes[other]]) <= committed([claims[other]], [limit]))
            }
            // The reclaimable memory is a promise: a reservation of that size leaves every guest its demand.
            guard allocation.reclaimableMiB > 0 else { continue }
            let after = targets(claims, spare: min(spare, 0) - allocation.reclaimableMiB)
            try #require(claims.indices.allSatisfy { after[$0] >= demands[$0] })
        }
    }

    @Test("A VM grows only by free memory, for its demand at once, and beyond that only after the delay")
    func steps() {
        func next(_ claims: [MemoryClaim], spare: Int, returnsMemory: Bool = true) -> [Int] {
            let sizes = MemoryAllocation(of: claims, spareMiB: spare).nextSizesMiB(
                of: claims, spareMiB: spare, returnsMemory: returnsMemory)
            return claims.map { sizes[$0.definition.id] ?? -1 }
        }
        let hungry = claim(.high, assigned: 1_024)
        #expect(next([hungry], spare: 9_000, returnsMemory: false) == [2_000] && next([hungry], spare: 9_000) == [4_096])
        #expect(next([hungry, claim(.low)], spare: 0) == [1_024, 2_000])
        #expect(next([claim(assigned: 3_000)], spare: 60) == [3_000])
    }

    @Test("The steps never commit more than is spare, and a node that follows them gets rid of its deficit", arguments: UInt64(0)..<20)
    func convergence(seed: UInt64) throws {
        var random = SeededGenerator(seed: seed)
        var claims = randomClaims(1 + random.below(8), &random)
        let initial = committed(claims, claims.map(\.assignedMiB))
        let floors = claims.map { $0.canShrink ? min($0.assignedMiB, $0.definition.clampedMemory(0)) : $0.assignedMiB }
        let pool = committed(claims, floors) + random.below(initial)
        for _ in 0..<5 {
            let before = claims.map(\.assignedMiB)
            let spare = pool - committed(claims, before)
            let next = MemoryAllocation(of: claims, spareMiB: spare).nextSizesMiB(of: claims, spareMiB: spare, returnsMemory: true)
            let sizes = try claims.map { try #require(next[$0.definition.id]) }
            let grown = committed(claims, zip(before, sizes).map { max($0, $1) }) - committed(claims, before)
            try #require(grown <= max(spare, 0))
            for index in claims.indices { claims[index].assignedMiB = sizes[index] }
        }
        #expect(committed(claims, claims.map(\.assignedMiB)) <= pool)
    }

    @Test("A start waits while the guests return memory, and at most 30 s for the next part")
    func waitsForProgress() {
        var (wait, guest) = (MemoryWait(at: .zero), claim())
        func step(spare: Int, at seconds: Int) -> MemoryWait.Decision {
            wait.step([guest], spareMiB: spare, uncommittedMiB: spare, reserveMiB: 4_096, at: .seconds(seconds))
        }
        #expect(step(spare: -1_000, at: 0) == .wait && step(spare: -1_000, at: 30) == .wait)
        guest.assignedMiB = 3_500
        #expect(step(spare: -500, at: 31) == .wait && step(spare: -500, at: 61) == .wait)
        #expect(step(spare: -500, at: 62) == .reject(cause: "Its guests have stopped returning memory."))
        #expect(step(spare: 0, at: 63) == .start)
    }

    @Test("A start takes at most half the host's reserve, and outlasts a guest that cannot shrink for a moment")
    func keepsReserve() {
        var wait = MemoryWait(at: .zero)
        func step(spare: Int, canShrink: Bool = false, at seconds: Int) -> MemoryWait.Decision {
            wait.step([claim(canShrink: canShrink)], spareMiB: spare, uncommittedMiB: spare, reserveMiB: 512, at: .seconds(seconds))
        }
        #expect(step(spare: -256, at: 0) == .start)
        #expect(step(spare: -257, at: 5) == .wait && step(spare: -257, canShrink: true, at: 6) == .wait)
        #expect(step(spare: -257, at: 12) == .reject(cause: "Its guests have no unused memory to return."))
    }

    @Test("A node with 8,000 VMs of up to 4 TiB uses its pool")
    func large() {
        var random = SeededGenerator(seed: 1)
        let claims = randomClaims(8_000, &random)
        let current = committed(claims, claims.map(\.assignedMiB))
        #expect((current - 32_000...current).contains(committed(claims, targets(claims, spare: 0))))
    }

    @Test("The commitment covers the kernel's limit, and its inverse is exact", arguments: [128, 300, 1_024, 4_096])
    func commitments(maximum: Int) throws {
        let definition = claim(range: 128...maximum).definition
        #expect(MemoryLimits(of: definition, assignedMiB: maximum, acceleration: .kvm) == nil)
        #expect(definition.committedMiB(assignedMiB: maximum) == definition.hostMemoryMiB)
        for size in 128..<maximum {
            let limits = try #require(MemoryLimits(of: definition, assignedMiB: size, acceleration: .kvm))
            let commitment = definition.committedMiB(assignedMiB: size)
            try #require(commitment == min(limits.maxMiB, definition.hostMemoryMiB))
            try #require(definition.assignedMiB(committedMiB: commitment) == (commitment < definition.hostMemoryMiB ? size : maximum))
        }
    }
}
