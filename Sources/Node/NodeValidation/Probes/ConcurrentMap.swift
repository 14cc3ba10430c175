extension Array where Element: Sendable {
    /// Transforms the elements one after the other.
    func asyncMap<Value>(_ transform: (Element) async throws -> Value) async throws -> [Value] {
        var values: [Value] = []
        for element in self { values.append(try await transform(element)) }
        return values
    }

    /// Does the same with all elements side by side.
    ///
    /// - Parameter most: How many at a time.
    /// - Returns: The results in the order of the elements.
    /// - Throws: What the first throws that fails; the others are cancelled.
    func concurrentMap<Value: Sendable>(
        atMost most: Int = .max, _ transform: @escaping @Sendable (Element) async throws -> Value
    ) async throws -> [Value] {
        try await withThrowingTaskGroup(of: (Int, Value).self) { group in
            var values: [Int: Value] = [:]
            for (index, element) in enumerated() {
                if index >= most, let (done, value) = try await group.next() { values[done] = value }
                group.addTask { (index, try await transform(element)) }
            }
            for try await (index, value) in group { values[index] = value }
            return indices.compactMap { values[$0] }
        }
    }
}
