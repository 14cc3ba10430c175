import ClusterModel

extension UpgradeOutlook {
    /// Reads what `host-update` has written: lines that begin with a word, as `from 12` and `room /boot 400000000 180000000`.
    ///
    /// - Returns: nil when anything in it is not understood: then nothing is known of the host.
    init?(reading text: String) {
        var (from, to): (Int?, Int?)
        var found = UpgradeOutlook(from: 0, to: 0)
        for line in text.split(separator: "\n") {
            let words = line.split(separator: " ", maxSplits: 1).map(String.init)
            guard words.count == 2 else { return nil }
            switch words[0] {
            case "from": from = Int(words[1])
            case "to": to = Int(words[1])
            case "room":
                let parts = words[1].split(separator: " ")
                guard parts.count == 3, let free = UInt64(parts[1]), let needed = UInt64(parts[2]) else { return nil }
                found.rooms.append(UpgradeRoom(path: String(parts[0]), freeBytes: free, neededBytes: needed))
            case "lost": found.lost.append(words[1])
            case "foreign": found.foreign.append(words[1])
            case "changed": found.changed.append(words[1])
            default: return nil
            }
        }
        guard let from, let to else { return nil }
        (found.from, found.to) = (from, to)
        self = found
    }
}
