import ArgumentParser

/// The value of an option that sets a time limit or removes it.
enum TimeLimit: Hashable {
    case unlimited
    case limited(seconds: Int)

    /// Parses `90`, `90s`, `4min`, `2h`, `1d`, `none` or `never`. The node checks the range.
    init(parsing text: String) throws {
        let word = text.lowercased().filter { !$0.isWhitespace }
        guard word != "none", word != "never" else {
            self = .unlimited
            return
        }
        let digits = word.prefix { $0.isNumber || $0 == "-" || $0 == "+" }
        let factors = ["": 1, "s": 1, "m": 60, "min": 60, "h": 3_600, "d": 86_400]
        guard let number = Int32(digits), let factor = factors[String(word.dropFirst(digits.count))] else {
            throw ValidationError("\"\(text)\" is not a time limit. Use whole seconds, a time such as 4min or 2h, or none.")
        }
        self = .limited(seconds: Int(number) * factor)
    }

    /// nil for no limit.
    var seconds: Int? { if case .limited(let seconds) = self { seconds } else { nil } }
}
