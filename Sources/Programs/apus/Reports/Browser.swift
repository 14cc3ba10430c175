import Foundation

/// The browser of the desktop that the command was started on.
enum Browser {
    /// Opens a page, or says where it is when there is no desktop, as on most servers.
    static func show(_ path: String) throws {
        let absolute = URL(fileURLWithPath: path).path
        guard FileManager.default.isReadableFile(atPath: absolute) else {
            throw CommandFailure(
                message: "Cannot read the HTML report \(absolute). To generate it again, run: apus report show --format html")
        }
        guard try Desktop.open(absolute, in: ProcessInfo.processInfo.environment) else {
            let sentence = "No desktop is available. Copy this self-contained HTML file to another computer and open it there:"
            return Console.print("\(Paragraphs.wrapped(sentence, to: Console.width))\n\(absolute)")
        }
        Console.print("Opened \(absolute)")
    }
}
