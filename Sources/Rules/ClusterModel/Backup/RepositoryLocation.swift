/// The location of a backup repository, in restic's notation.
public struct RepositoryLocation: Hashable, Sendable {
    /// The storage backend.
    public enum Kind: Hashable, Sendable {
        /// An absolute path that is the same on every node.
        case directory
        /// `rest:https://HOST:PORT/PATH`
        case rest
        /// `s3:https://HOST:PORT/BUCKET/PATH`
        case s3
        /// `sftp:USER@HOST:/PATH` or `sftp://USER@HOST:PORT//PATH`
        case sftp
    }

    /// The location as the administrator wrote it.
    public let text: String

    /// Accepts any text; ``mistake`` tells whether it is valid.
    public init(_ text: String) { self.text = text }

    /// The backend that the prefix selects.
    public var kind: Kind {
        text.hasPrefix("rest:") ? .rest : text.hasPrefix("s3:") ? .s3 : text.hasPrefix("sftp:") ? .sftp : .directory
    }

    /// The `USER@HOST` and the port of an SFTP location. Neither can be taken for an option of `ssh`.
    public var sshDestination: (login: String, port: String?)? {
        if let match = text.wholeMatch(of: #/sftp://((?:\w[\w.-]*@)?\w[\w.-]*)(?::([0-9]{1,5}))?/\S+/#) {
            return (String(match.1), match.2.map(String.init))
        }
        return text.wholeMatch(of: #/sftp:((?:\w[\w.-]*@)?\w[\w.-]*):\S+/#).map { (String($0.1), nil) }
    }

    /// Why the location is invalid; nil if it is valid.
    public var mistake: String? {
        if kind == .rest || kind == .s3, text.contains("@") {
            return "The address must not contain credentials, because all users can see it. Use --user instead."
        }
        switch kind {
        case .rest:
            return text.wholeMatch(of: #/rest:https?://[^\s/]+(/\S*)?/#) == nil ? "Specify the server as rest:https://HOST:PORT/PATH." : nil
        case .s3:
            return text.wholeMatch(of: #/s3:https?://[^\s/]+/[^\s/]\S*/#) == nil
                ? "Specify the bucket as s3:https://HOST/BUCKET/PATH." : nil
        case .sftp: return sshDestination == nil ? "Specify the server as sftp:USER@HOST:/PATH or sftp://USER@HOST:PORT//PATH." : nil
        case .directory:
            return text.hasPrefix("/") && text.isOneLine && text != "/"
                ? nil : "Specify the repository as an absolute path, or as an address that starts with rest:, s3: or sftp:."
        }
    }
}
