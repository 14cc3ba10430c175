/// Why a report was not kept or not found.
public enum ReportFolderError: Error, Hashable, CustomStringConvertible {
    case folder(String, reason: String)
    case write(String)
    case unreadable(String, reason: String)
    case empty(String)
    /// Another report has this name.
    case taken(String)
    /// A report of another node that is not what it says to be: why.
    case strange(String)
    case unknown(String, String)
    case ambiguous(String, [String])

    public var description: String {
        switch self {
        case .folder(let path, let reason):
            "Cannot use the report directory \(path): \(reason)"
        case .write(let reason):
            "The report could not be saved. \(reason)"
        case .unreadable(let file, let reason):
            "The report \(file) cannot be read. \(reason)"
        case .empty(let path):
            "There is no report in \(path) yet. Create one with: apus validate"
        case .taken(let name):
            "Another report named \(name) already exists."
        case .strange(let reason):
            reason
        case .unknown(let text, let path):
            "There is no report \"\(text)\" in \(path). List the reports with: apus report list"
        case .ambiguous(let text, let names):
            "Several reports begin with \"\(text)\": \(names.joined(separator: ", ")). Enter more characters of the ID."
        }
    }
}
