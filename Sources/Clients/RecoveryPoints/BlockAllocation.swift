import DiskImages

/// Finds the blocks that can contain data, without reading them.
struct BlockAllocation {
    /// Consecutive blocks that are known to be zero, or that can contain data.
    struct Run {
        var isZero: Bool
        var end: Int
    }

    let journal: JournalReader
    let chain: [BlockMap]
    /// The disk with the blocks that the maps lack; nil if those blocks are zero.
    let disk: BlockDevice?

    /// Returns the first run of a nonempty range. A run has at least one block.
    func firstRun(in numbers: Range<Int>) async throws -> Run {
        try Task.checkCancellation()
        let stored = await diskRun(in: numbers)
        guard stored.isZero else { return stored }
        let (start, perPage) = (numbers.lowerBound, journal.blocksPerPage)
        for number in start / perPage...(stored.end - 1) / perPage {
            let part = (number * perPage..<(number + 1) * perPage).clamped(to: start..<stored.end)
            var end = part.upperBound
            for map in chain where map.pages[number] != .absent {
                let page = try await journal.page(map.pages[number])
                end = (part.lowerBound..<end).first { page[$0 % perPage].slot != nil } ?? end
                if end == start { return Run(isZero: false, end: part.first { page[$0 % perPage].slot == nil } ?? part.upperBound) }
            }
            if end < part.upperBound { return Run(isZero: true, end: end) }
        }
        return stored
    }

    /// Lists the blocks that can contain data in the first map page of a range.
    ///
    /// - Returns: At most `limit` blocks, and the number at which to continue. After a hole, that can be in a much later page.
    func nextBlocks(in numbers: Range<Int>, limit: Int) async throws -> (blocks: [Int], end: Int) {
        let pageEnd = min((numbers.lowerBound / journal.blocksPerPage + 1) * journal.blocksPerPage, numbers.upperBound)
        var (blocks, next) = ([Int](), numbers.lowerBound)
        while next < pageEnd, blocks.count < limit {
            let run = try await firstRun(in: next..<numbers.upperBound)
            let end = run.isZero ? run.end : min(run.end, pageEnd, next + limit - blocks.count)
            if !run.isZero { blocks += next..<end }
            next = end
        }
        return (blocks, next)
    }

    /// A block that is only partly zero counts as data.
    private func diskRun(in numbers: Range<Int>) async -> Run {
        guard let disk else { return Run(isZero: true, end: numbers.upperBound) }
        let (start, size) = (numbers.lowerBound, disk.blockSize)
        let run = await disk.bytes.run(at: UInt64(start * size))
        let end = (Int(run.end) + (run.isZero && run.end < disk.bytes.byteCount ? 0 : size - 1)) / size
        return end > start ? Run(isZero: run.isZero, end: min(end, numbers.upperBound)) : Run(isZero: false, end: start + 1)
    }
}
