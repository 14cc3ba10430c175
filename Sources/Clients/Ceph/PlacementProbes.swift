/// Finds one object name for each placement group of a pool. The objects do not need to exist.
enum PlacementProbes {
    static func name(_ number: Int) -> String { "apus_probe.\(number)" }

    /// The name at index `n` maps to placement group `n`.
    static func names(groupCount: Int) -> [String] {
        // Ceph selects the group by the low bits of the hash.
        let mask = (1 << (Int.bitWidth - (groupCount - 1).leadingZeroBitCount)) - 1
        var names: [Int: String] = [:]
        var number = 0
        while names.count < groupCount {
            let candidate = name(number)
            let group = Int(hash(candidate)) & mask
            if group < groupCount { names[group] = candidate }
            number += 1
        }
        return names.sorted { $0.key < $1.key }.map(\.value)
    }

    /// Bob Jenkins's lookup2 hash, which Ceph calls `rjenkins`. The C API of librados does not expose it.
    static func hash(_ name: String) -> UInt32 {
        var (a, b, c): (UInt32, UInt32, UInt32) = (0x9e37_79b9, 0x9e37_79b9, 0)
        var rest = Array(name.utf8)[...]
        func word() -> UInt32 {
            defer { rest = rest.dropFirst(4) }
            return rest.prefix(4).reversed().reduce(0) { $0 << 8 | UInt32($1) }
        }
        func mix(_ first: UInt32, _ second: UInt32, _ third: UInt32) {
            a = (a &- b &- c) ^ (c >> first)
            b = (b &- c &- a) ^ (a << second)
            c = (c &- a &- b) ^ (b >> third)
        }
        while true {
            let isLast = rest.count < 12
            a &+= word()
            b &+= word()
            c &+= isLast ? word() << 8 &+ UInt32(name.utf8.count) : word()
            mix(13, 8, 13)
            mix(12, 16, 5)
            mix(3, 10, 15)
            if isLast { return c }
        }
    }
}
