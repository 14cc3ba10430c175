// The static standard library of release builds does not include Testing.
#if canImport(Testing)
import Foundation
import Testing

/// Expects that a page has `generated` between two markers. With `APUS_WRITE_DOCS=1`, it writes that text to the page instead.
public func expectGenerated(
    _ generated: String, in page: URL, between start: String, and end: String, sourceLocation: SourceLocation = #_sourceLocation
) throws {
    let text = try String(contentsOf: page, encoding: .utf8)
    let from = try #require(text.range(of: start), sourceLocation: sourceLocation).upperBound
    let to = try #require(text.range(of: end, range: from..<text.endIndex), sourceLocation: sourceLocation).lowerBound
    if ProcessInfo.processInfo.environment["APUS_WRITE_DOCS"] != nil {
        try text.replacingCharacters(in: from..<to, with: generated).write(to: page, atomically: true, encoding: .utf8)
    } else {
        let remedy: Comment = "\(page.lastPathComponent) is out of date: run this test with APUS_WRITE_DOCS=1."
        #expect(text[from..<to] == generated, remedy, sourceLocation: sourceLocation)
    }
}
#endif
