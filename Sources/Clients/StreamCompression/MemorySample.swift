import Foundation

/// How well the memory of a process compresses on this host, from up to 8 MiB of its non-zero pages.
public struct MemorySample: Hashable, Sendable {
    private static let pageBytes = sysconf(Int32(_SC_PAGESIZE))
    private static let blockBytes = 128 << 10
    private static let sampleBytes = 8 << 20
    private static let maxProbes = 4_096
    /// Smaller mappings belong to QEMU itself.
    private static let minMappingBytes: UInt64 = 32 << 20

    /// The estimated size of all pages that are not zero. QEMU sends only those.
    public let nonZeroBytes: UInt64
    /// The share of the bytes that remains after compression.
    public let compressedShare: Double
    /// The input that the idle CPUs can compress.
    public let bytesPerSecond: Double

    /// Reads and compresses the sample, which blocks for a fraction of a second. Returns nil if the process has no large mapping with data.
    ///
    /// Pages that are not resident stay untouched, so the process does not grow.
    public init?(process: Int32) throws {
        // `String(contentsOfFile:)` would return only the first page of this file.
        let maps = try FileHandle(forReadingFrom: URL(filePath: "/proc/\(process)/maps")).readToEnd() ?? Data()
        let mappings = Self.dataMappings(in: String(decoding: maps, as: UTF8.self))
        let memory = try FileHandle(forReadingFrom: URL(filePath: "/proc/\(process)/mem"))
        let pageMap = try FileHandle(forReadingFrom: URL(filePath: "/proc/\(process)/pagemap"))
        let compressor = BlockCompressor()
        var output = [UInt8](repeating: 0, count: BlockHeader.maxBlockBytes)
        var (probes, inputBytes, outputBytes, cpuTime) = (0, 0, 0, Duration.zero)
        var idleCPUs: [Int] = []
        for address in Self.addresses(in: mappings) where inputBytes < Self.sampleBytes {
            let block = try Self.nonZeroPages(at: address, memory: memory, pageMap: pageMap)
            probes += 1
            if block.isEmpty { continue }
            idleCPUs.append(IdleCPUs.count())
            let start = threadCPUTime()
            let count = block.withUnsafeBytes { input in output.withUnsafeMutableBytes { compressor.compress(input, into: $0, level: 1) } }
            cpuTime += threadCPUTime() - start
            (inputBytes, outputBytes) = (inputBytes + block.count, outputBytes + (count ?? block.count))
        }
        guard inputBytes > 0 else { return nil }
        nonZeroBytes = UInt64(mappings.reduce(0) { $0 + $1.count / Self.blockBytes } * inputBytes / probes)
        compressedShare = Double(outputBytes) / Double(inputBytes)
        let cpus = max(Double(idleCPUs.reduce(0, +)) / Double(idleCPUs.count), BlockReader.busyHostCPUShare)
        bytesPerSecond = cpus * Double(inputBytes) / (max(cpuTime, .microseconds(1)) / .seconds(1))
    }

    /// Parses proc_pid_maps(5). Executable mappings hold the translated code of an emulated guest.
    private static func dataMappings(in maps: String) -> [Range<UInt64>] {
        maps.split(separator: "\n").compactMap { line in
            let fields = line.split(separator: " ")
            let bounds = fields.prefix(1).flatMap { $0.split(separator: "-") }.compactMap { UInt64($0, radix: 16) }
            guard fields.count > 1, fields[1].hasPrefix("rw-"), bounds.count == 2, bounds[1] >= bounds[0] + minMappingBytes else {
                return nil
            }
            return bounds[0]..<bounds[1]
        }
    }

    /// Returns the addresses of blocks. Steps of the golden ratio spread every prefix of them evenly over the mappings.
    private static func addresses(in mappings: [Range<UInt64>]) -> [UInt64] {
        let total = mappings.reduce(0) { $0 + $1.count / blockBytes }
        return (0..<min(total, maxProbes)).compactMap { probe in
            var index = Int((Double(probe) * 0.618_033_988_749_895).truncatingRemainder(dividingBy: 1) * Double(total))
            for mapping in mappings {
                if index < mapping.count / blockBytes { return mapping.lowerBound + UInt64(index * blockBytes) }
                index -= mapping.count / blockBytes
            }
            return nil
        }
    }

    private static func nonZeroPages(at address: UInt64, memory: FileHandle, pageMap: FileHandle) throws -> Data {
        try pageMap.seek(toOffset: address / UInt64(pageBytes) * 8)
        let entries = try pageMap.read(upToCount: blockBytes / pageBytes * 8) ?? Data()
        let zeros = Data(count: pageBytes)
        var pages = Data()
        // proc_pid_pagemap(5): the highest bit of an entry marks a resident page.
        for index in 0..<entries.count / 8
        where entries.withUnsafeBytes({ $0.loadUnaligned(fromByteOffset: index * 8, as: UInt64.self) }) >> 63 == 1 {
            try memory.seek(toOffset: address + UInt64(index * pageBytes))
            if let page = try memory.read(upToCount: pageBytes), page != zeros { pages += page }
        }
        return pages
    }
}
