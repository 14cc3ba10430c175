/// What a guest says on its serial console, which its QEMU writes to a file.
public struct GuestConsole: Hashable, Sendable {
    public var path: String

    public init(_ path: String) { self.path = path }

    /// All that it has said; empty before its first word.
    public var text: String { Files.text(path) ?? "" }

    /// Waits until the guest has said a word, for instance `BOOTED` (Docs/lab.md).
    ///
    /// - Throws: `LabError.timeout` with the end of what it said instead.
    public func wait(for word: String, seconds: Int = 90) async throws(LabError) {
        let end = ContinuousClock.now + .seconds(seconds)
        while !text.contains(word) {
            guard ContinuousClock.now < end else {
                throw .timeout("The guest did not print \(word) within \(seconds) s. Last output in \(path): \(text.suffix(600))")
            }
            do { try await Task.sleep(for: .milliseconds(100)) } catch { throw .refused("Waiting for the guest was canceled.") }
        }
    }
}
