import ClusterModel

extension Browser {
    /// How long the frames took that the browser drew meanwhile, in milliseconds, the shortest first.
    public func frames(during body: () async throws -> Void) async throws -> [Double] {
        let _: JSONValue = try await value("beginFrames()")
        try await body()
        return try await value("endFrames()")
    }

    /// Turns the mouse's wheel over the middle of the window.
    public func scroll(by pixels: Int64, in duration: Duration) async throws {
        let middle: [Int64] = try await value("[innerWidth >> 1, innerHeight >> 1]")
        let turn: [String: JSONValue] = [
            "type": "scroll", "x": .integer(middle[0]), "y": .integer(middle[1]), "deltaX": .integer(0), "deltaY": .integer(pixels),
            "duration": .integer(Int64(duration / .milliseconds(1))),
        ]
        try await driver.order(
            "/actions", ["actions": .list([.object(["type": "wheel", "id": "wheel", "actions": .list([.object(turn)])])])])
    }

    /// Waits until an expression is true when a frame is drawn. The page looks itself: questions from outside would be work, too.
    public func draw(until expression: String) async throws {
        let _: Bool = try await value(
            "new Promise(done => { const look = () => \(expression) ? done(true) : requestAnimationFrame(look); look() })")
    }

    /// How long the page itself worked meanwhile: scripts, layout and drawing, in milliseconds of processor time. Others who need the
    /// processor at the same time do not count.
    public func work(during body: () async throws -> Void) async throws -> Double {
        try await devTools("Performance.enable", ["timeDomain": "threadTicks"])
        let before = try await taskDuration()
        try await body()
        return (try await taskDuration() - before) * 1_000
    }

    /// In seconds, since the page was opened.
    private func taskDuration() async throws -> Double {
        struct Metrics: Decodable {
            struct Metric: Decodable { var name: String, value: Double }
            var metrics: [Metric]
        }
        let answer: Metrics = try await driver.post("/goog/cdp/execute", ["cmd": "Performance.getMetrics", "params": .object([:])])
        guard let work = answer.metrics.first(where: { $0.name == "TaskDuration" }) else { throw BrowserError("There is no TaskDuration.") }
        return work.value
    }
}
