extension Lab {
    /// Whether a guest echoes UDP datagrams from the lab's client within a second.
    public func guestResponds(at address: String) async throws -> Bool {
        let result = try await client.exec([tools.client, "udp", address, "--seconds", "1"])
        return result.output.contains(/"answered" ?: ?[1-9]/)
    }
}
