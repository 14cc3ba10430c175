import VMDefinitions

/// Sentences about what several products have and Apus does not.
enum Remarks {
    static let tpm =
        "What its TPM kept is left out. Have the recovery key of an encrypted disk ready, or suspend BitLocker before the move."
    static let suspended =
        "The VM is suspended (saved or hibernated). Its memory is not imported, so its disks are in the same state as after a power cut. "
        + "Resume it on the old host, shut it down, and copy it again."
    static let secureBoot = "Secure Boot is off here."

    static func hostProcessor(_ word: String) -> String {
        "Its CPU was that of its host (\(quoted(word))). It gets the best that all nodes have."
    }

    static func vlan(_ tag: String, adapter: Int) -> String {
        "net\(adapter) was in VLAN \(quoted(tag)); give the nodes a bridge for it, and name that with --bridge."
    }

    static func unplugged(adapter: Int) -> String { "net\(adapter) was not connected when the machine started. Here it is." }

    /// - Parameter medium: What lay in it, if that is known.
    static func cdDrive(_ name: String, _ medium: String?) -> String {
        "Its CD drive \(name)\(medium.map { " with " + quoted($0) } ?? "") is left out."
    }

    static func guessedOrder(_ disk: String) -> String {
        "It boots from \(quoted(disk)), which is a guess. For another order change what --dry-run prints, and use: apus vm create FILE"
    }

    /// Each once, and not more than can be read.
    static func list(_ words: [String], limit: Int = 12) -> String {
        var shown: [String] = []
        for word in words where !shown.contains(String(word.prefix(40))) { shown.append(String(word.prefix(40))) }
        return shown.prefix(limit).map(quoted).joined(separator: ", ") + (shown.count > limit ? " and others" : "")
    }

    /// What becomes of the keys of a source that were not read: each is named.
    ///
    /// - Parameter usual: Those whose loss nobody notices, in the form in which `name` gives them.
    static func unread(_ keys: [String], usual: Set<String>, name: (String) -> String = { $0 }) -> [String] {
        let (plain, others) = (keys.filter { usual.contains(name($0)) }, keys.filter { !usual.contains(name($0)) })
        return [
            others.isEmpty ? nil : "What its description calls \(list(others, limit: 200)) has no counterpart here.",
            plain.isEmpty ? nil : "Every machine here has the same of these, or needs none: \(list(plain, limit: 200)).",
        ].compactMap(\.self)
    }
}

/// Foreign text as one word of a command that somebody will paste into a shell. It does nothing there, whatever it is.
package func shellWord(_ text: String) -> String {
    let visible = String(String.UnicodeScalarView(text.unicodeScalars.prefix(300).filter { $0.properties.generalCategory != .control }))
    if !visible.isEmpty, visible.wholeMatch(of: /[A-Za-z0-9_.:@%+=\/][A-Za-z0-9_.:@%+=\/-]*/) != nil { return visible }
    return "'" + visible.split(separator: "'", omittingEmptySubsequences: false).joined(separator: "'\\''") + "'"
}
