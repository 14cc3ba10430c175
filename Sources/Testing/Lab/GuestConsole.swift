import Executors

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
        if await poll(within: .seconds(seconds), every: .milliseconds(100), until: { text.contains(word) }) { return }
        throw .expired(
            "Waiting for the guest", "The guest did not print \(word) within \(seconds) s. Last output in \(path): \(text.suffix(600))")
    }
}
