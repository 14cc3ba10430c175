extension Result {
    /// What some work comes to.
    public nonisolated(nonsending) init(of work: nonisolated(nonsending) () async throws(Failure) -> Success) async {
        do throws(Failure) { self = .success(try await work()) } catch { self = .failure(error) }
    }
}

extension Dictionary where Key: Sendable, Value: Sendable {
    /// The same keys, with what the work for each comes to. All of it is done at the same time.
    public func mapAtOnce<Outcome: Sendable>(_ work: @escaping @Sendable (Value) async -> Outcome) async -> [Key: Outcome] {
        await withTaskGroup(of: (Key, Outcome).self) { group in
            for (key, value) in self { group.addTask { (key, await work(value)) } }
            return await group.reduce(into: [:]) { $0[$1.0] = $1.1 }
        }
    }
}

extension Sequence where Element: Hashable & Sendable {
    /// What the work for each element comes to. All of it is done at the same time.
    public func mapAtOnce<Outcome: Sendable>(_ work: @escaping @Sendable (Element) async -> Outcome) async -> [Element: Outcome] {
        await Dictionary(map { ($0, $0) }) { first, _ in first }.mapAtOnce(work)
    }
}
