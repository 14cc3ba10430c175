import Foundation

/// Explains the mistakes in YAML that come from copying it out of a web page or a chat.
package enum PastedText {
    /// The first line that is a Markdown code fence, counted from 1.
    package static func codeFence(in text: String) -> Int? {
        lines(of: text).firstIndex { $0.hasPrefix("```") || $0.hasPrefix("~~~") }.map { $0 + 1 }
    }

    /// The lines of a text, including the empty ones.
    package static func lines(of text: String) -> [Substring] { text.split(omittingEmptySubsequences: false, whereSeparator: \.isNewline) }

    /// Names an invisible character or an indentation with a tab in the line of an error; nil if it has neither.
    ///
    /// - Parameter isSyntaxError: The parser can notice such an error one line late, so the previous line is checked too.
    package static func complaint(at line: Int, in lines: [Substring], isSyntaxError: Bool) -> String? {
        guard line > 0, !lines.isEmpty else { return nil }
        let end = min(line, lines.count)
        let suspects = lines[max(0, end - (isSyntaxError ? 2 : 1))..<end]
        if let invisible = suspects.lazy.compactMap({ InvisibleCharacter.complaint(about: $0) }).first { return invisible }
        // YAML 1.2 section 6.1; its parser only finds a "character that cannot start any token".
        let hasTab = isSyntaxError && suspects.contains { $0.prefix(while: \.isWhitespace).contains("\t") }
        return hasTab ? "The line is indented with a tab. Indent with spaces." : nil
    }
}
