import ArgumentParser
import ClusterModel

/// The value of an option that sets a time limit or removes it.
enum TimeLimit: Hashable {
    case unlimited
    case limited(seconds: Int)

    /// Parses `90`, `90s`, `4min`, `2h`, `1d`, `none` or `never`. The node checks the range.
    init(parsing text: String) throws {
        guard !Quantity.isUnlimited(text) else {
            self = .unlimited
            return
        }
        guard let seconds = Quantity.duration(text, in: .seconds, allowsBareNumber: true) else {
            throw ValidationError("\"\(text)\" is not a time limit. Use whole seconds, a time such as 4min or 2h, or none.")
        }
        self = .limited(seconds: seconds)
    }

    /// nil for no limit.
    var seconds: Int? { if case .limited(let seconds) = self { seconds } else { nil } }
}
