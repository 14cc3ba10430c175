/// Long work that runs in steps. Each call ends the current cycle, makes some progress, and saves it when `shouldPause` returns true.
extension RecoveryPointStore {
    /// Does a part of the work of ``preservePinnedPoints()``. Returns whether all pinned points are copied.
    public func copyPinnedPoints(pausingIf shouldPause: @Sendable () -> Bool) async throws -> Bool {
        try await change { history in
            self.endCycle()
            guard let point = history.catalog.uncopiedPinnedPoints.first else { return true }
            let index = try history.catalog.index(of: point.id)
            copying: for name in point.diskByteCounts.keys.sorted() {
                while try await !history.continueFullCopy(of: name, at: index) { if shouldPause() { break copying } }
            }
            try await history.journal.ensureReserve(for: history.catalog)
            try await history.save()
            return history.catalog.uncopiedPinnedPoints.isEmpty
        }
    }

    /// Moves the content of the journal into its first `byteCount` bytes. ``JournalSummary/occupiedByteCount`` shows the result, which
    /// can be larger if cycles ran between the steps.
    ///
    /// - Parameter position: 0, or the result of the previous step.
    /// - Returns: The position of the next step; nil after the last one.
    public func compact(into byteCount: UInt64, from position: Int, pausingIf shouldPause: @Sendable () -> Bool) async throws -> Int? {
        try await change { history in
            self.endCycle()
            return try await history.compact(below: Int(byteCount) / self.shared.blockSize, from: position, pausingIf: shouldPause)
        }
    }

    /// Records that retired disks are about to be deleted, or that they now belong to a guest.
    public func forgetRetiredDisks(_ names: Set<String>) async throws {
        try await change { history in
            self.endCycle()
            history.catalog.retiredDisks?.subtract(names)
            history.catalog.resumeToken = nil
            try await history.save()
        }
    }
}

extension PointHistory {
    /// Copies blocks to the lowest free slots. The old slots stay intact until a checkpoint has released them, as for any other change.
    fileprivate func compact(below limit: Int, from position: Int, pausingIf shouldPause: () -> Bool) async throws -> Int? {
        let owners: [WritableKeyPath<Catalog, [String: BlockMap]>] =
            catalog.entries.indices.map { \Catalog.entries[$0].maps } + [\Catalog.staged]
        // A position counts eighths of map pages, which cover 64 MiB each.
        var next = 0
        var replacedPages = 0
        let pageLimit = journal.checkpoint.reserveCount / 4
        for owner in owners {
            for (name, original) in catalog[keyPath: owner].sorted(by: { $0.key < $1.key }) {
                var map = original
                for part in original.pageNumbers.flatMap({ $0 * 8..<($0 + 1) * 8 }) {
                    next += 1
                    guard next > position else { continue }
                    if let moved = try await move(part: part, of: map, below: limit) {
                        map = moved
                        catalog[keyPath: owner][name] = moved
                        replacedPages += 1
                    }
                    // Until a checkpoint, each replaced page takes a slot of the reserve.
                    let pauses = shouldPause()
                    if replacedPages >= (pauses ? 1 : pageLimit) {
                        try await save()
                        replacedPages = 0
                    }
                    if pauses { return next }
                }
            }
        }
        // This also moves the catalog.
        try await save()
        return nil
    }

    /// Returns nil if neither the page nor the blocks in this eighth of it have to move.
    private func move(part: Int, of map: BlockMap, below limit: Int) async throws -> BlockMap? {
        let perPage = journal.reader.blocksPerPage
        let page = try await journal.reader.page(map.pages[part / 8])
        let numbers = (part * perPage / 8..<(part + 1) * perPage / 8).filter { page[$0 % perPage].slot ?? 0 >= limit }
        guard !numbers.isEmpty else {
            return map.pages[part / 8].slot ?? 0 >= limit ? try await journal.moving(page: part / 8, of: map) : nil
        }
        var moved: [Int: SlotReference] = [:]
        for batch in numbers.batches {
            try Task.checkCancellation()
            let references = Dictionary(uniqueKeysWithValues: zip(batch, batch.map { page[$0 % perPage] }))
            moved.merge(try await journal.copy(references)) { $1 }
        }
        return try await journal.updating(map, with: moved)
    }
}
