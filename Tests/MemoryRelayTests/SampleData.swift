import SeededRandom

/// Data with a known compressibility.
enum SampleData {
    static func random(_ count: Int, seed: UInt64) -> [UInt8] {
        var random = SeededGenerator(seed: seed)
        return [UInt64](unsafeUninitializedCapacity: count / 8) { words, initialized in
            for index in 0..<count / 8 { words[index] = random.next() }
            initialized = count / 8
        }.withUnsafeBytes(Array.init)
    }

    /// Each page repeats one random kibibyte, so the data compresses to a quarter.
    static func compressible(_ count: Int, seed: UInt64) -> [UInt8] {
        let source = random(count / 4, seed: seed)
        var bytes: [UInt8] = []
        for start in stride(from: 0, to: source.count, by: 1_024) {
            for _ in 0..<4 { bytes += source[start..<start + 1_024] }
        }
        return bytes
    }
}
