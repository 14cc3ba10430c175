/// Formats a number with its noun in the singular or the regular plural: `1 disk`, `2 disks`.
public func counted(_ number: some BinaryInteger, _ noun: String) -> String { "\(number) \(noun)\(number == 1 ? "" : "s")" }

/// Formats a list for a message: the first few items and the number of the others.
public func abbreviatedList(_ items: [String], showing count: Int = 5) -> String {
    items.prefix(count).joined(separator: ", ") + (items.count > count ? " and \(items.count - count) more" : "")
}
