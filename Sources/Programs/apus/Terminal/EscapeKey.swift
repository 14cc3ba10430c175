import ArgumentParser

/// The key that is not passed on, because it leaves.
struct EscapeKey: Hashable, Sendable, CustomStringConvertible {
    /// What the terminal sends for it.
    let byte: UInt8

    /// As `virsh console` and telnet have it.
    static let usual = EscapeKey(byte: 0x1d)
    /// What leaves where nothing is passed on anyway.
    static let interrupt = EscapeKey(byte: 0x03)

    private init(byte: UInt8) { self.byte = byte }

    /// - Parameter text: `^]`, `ctrl-]` or `Ctrl-A`.
    /// - Throws: `ValidationError` when it is no such key, or one that is needed.
    init(_ text: String) throws {
        let lower = text.lowercased()
        let prefix = ["^", "ctrl-", "ctrl+", "c-"].first { lower.hasPrefix($0) && lower.utf8.count == $0.utf8.count + 1 }
        guard prefix != nil, let key = text.uppercased().utf8.last, (UInt8(ascii: "@")...UInt8(ascii: "_")).contains(key) else {
            throw ValidationError("\"\(text)\" is not a Ctrl key combination. Use a form such as ^] or ctrl-a.")
        }
        byte = key & 0x1f
        // Backspace, Tab, Enter as Ctrl-J and Ctrl-M, and Esc, with which arrows and function keys begin.
        guard ![0x08, 0x09, 0x0a, 0x0d, 0x1b].contains(byte) else {
            throw ValidationError("\(self) sends the same code as another key. Choose a different combination, for example ^a.")
        }
    }

    var description: String { "Ctrl-\(Character(UnicodeScalar(byte | 0x40)))" }

    /// What was typed before it; nil when it was not typed.
    func split(_ typed: [UInt8]) -> [UInt8]? { typed.firstIndex(of: byte).map { Array(typed[..<$0]) } }
}
