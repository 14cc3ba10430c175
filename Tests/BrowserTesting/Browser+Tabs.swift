import ClusterModel

extension Browser {
    /// Does something in a tab of its own. The page that is open stays, with its connections.
    public func inNewTab<Result>(_ body: () async throws -> Result) async throws -> Result {
        let first: String = try await driver.get("/window")
        let tab: Tab = try await driver.post("/window/new", ["type": "tab"])
        try await driver.order("/window", ["handle": .text(tab.handle)])
        let result: Result
        do { result = try await body() } catch {
            try await leave(to: first)
            throw error
        }
        try await leave(to: first)
        return result
    }

    private func leave(to tab: String) async throws {
        try await driver.end("/window")
        try await driver.order("/window", ["handle": .text(tab)])
    }

    private struct Tab: Decodable { var handle: String }
}
