import VMDefinitions

/// Sentences about what several products have and Apus does not.
enum Remarks {
    static let tpm =
        "The TPM state is not imported. Have the recovery keys of encrypted disks ready, or suspend BitLocker before the import."
    static let suspended =
        "The VM is suspended (saved or hibernated). Its memory is not imported, so its disks are in the same state as after a power cut. "
        + "Resume it on the old host, shut it down, and copy it again."
    static let secureBoot = "Secure Boot is disabled in the imported VM."

    static func hostProcessor(_ word: String) -> String {
        "The source VM used the host CPU (\(quoted(word))). The VM gets the best CPU model that all nodes support."
    }

    static func vlan(_ tag: String, adapter: Int) -> String {
        "net\(adapter) was in VLAN \(quoted(tag)). Create a bridge for this VLAN on the nodes, and specify it with --bridge."
    }

    static func unplugged(adapter: Int) -> String {
        "net\(adapter) was not connected at startup in the source. It is connected in the imported VM."
    }

    /// - Parameter medium: What lay in it, if that is known.
    static func cdDrive(_ name: String, _ medium: String?) -> String {
        "The CD drive \(name)\(medium.map { " with " + quoted($0) } ?? "") is not imported."
    }

    static func guessedOrder(_ disk: String) -> String {
        """
        The VM boots from \(quoted(disk)), which is a guess. To change the boot order, edit the output of --dry-run and run: apus vm \
        create FILE
        """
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
            others.isEmpty ? nil : "These settings have no equivalent in Apus and are not imported: \(list(others, limit: 200)).",
            plain.isEmpty
                ? nil
                : "These settings are ignored because Apus uses fixed values or does not need them: \(list(plain, limit: 200)).",
        ].compactMap(\.self)
    }
}

/// Foreign text as one word of a command that somebody will paste into a shell. It does nothing there, whatever it is.
package func shellWord(_ text: String) -> String {
    let visible = String(String.UnicodeScalarView(text.unicodeScalars.prefix(300).filter { $0.properties.generalCategory != .control }))
    if !visible.isEmpty, visible.wholeMatch(of: /[A-Za-z0-9_.:@%+=\/][A-Za-z0-9_.:@%+=\/-]*/) != nil { return visible }
    return "'" + visible.split(separator: "'", omittingEmptySubsequences: false).joined(separator: "'\\''") + "'"
}
