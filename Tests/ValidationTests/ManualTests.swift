import Foundation
import TestSupport
import Testing

/// The pages of the manual lead to each other, and messages of the programs lead to pages.
@Suite("The manual")
struct ManualTests {
    private static let root = Checkout.url(".")

    @Test("Every link leads to a file, and to a heading in it")
    func links() throws {
        var count = 0
        for page in try Self.files(["Docs", "Tests", "Web/README.md"], ending: "md")
            + ["README", "ARCHITECTURE", "CONTRIBUTING", "CHANGELOG"].map(Self.page)
        {
            for link in try String(contentsOf: page, encoding: .utf8).matches(of: /\]\(([^)\s]+)\)/) where !link.1.contains("://") {
                count += 1
                let parts = link.1.split(separator: "#", maxSplits: 1, omittingEmptySubsequences: false)
                let target = parts[0].isEmpty ? page : page.deletingLastPathComponent().appending(path: parts[0]).standardized
                #expect(FileManager.default.fileExists(atPath: target.path), "\(page.lastPathComponent): \(link.1)")
                if parts.count > 1 {
                    #expect(try Self.anchors(of: target).contains(String(parts[1])), "\(page.lastPathComponent): \(link.1)")
                }
            }
        }
        #expect(count > 100)
    }

    @Test("Every message that names a section of Docs/troubleshooting.md names one that is there")
    func messages() throws {
        let headings = try String(contentsOf: Self.root.appending(path: "Docs/troubleshooting.md"), encoding: .utf8)
        var count = 0
        for file in try Self.files(["Sources"], ending: "swift") {
            for message in try String(contentsOf: file, encoding: .utf8).matches(of: /See troubleshooting\.md: ([^.]+)\./) {
                count += 1
                #expect(headings.contains("\n## \(message.1)\n"), "\(file.lastPathComponent): \(message.1)")
            }
        }
        #expect(count > 3)
    }

    private static func page(_ name: String) -> URL { root.appending(path: name + ".md") }

    private static func files(_ places: [String], ending: String) throws -> [URL] {
        try places.flatMap { place -> [URL] in
            let url = root.appending(path: place)
            guard url.pathExtension.isEmpty else { return [url] }
            let all = try #require(FileManager.default.enumerator(at: url, includingPropertiesForKeys: nil))
            return all.compactMap { $0 as? URL }.filter { $0.pathExtension == ending && !$0.path.contains("node_modules") }
        }
    }

    /// As web pages of repositories make them of headings.
    private static func anchors(of page: URL) throws -> [String] {
        try String(contentsOf: page, encoding: .utf8).matches(of: /(?m)^#+ (.+)$/).map { heading in
            heading.1.lowercased().filter { $0.isLetter || $0.isNumber || $0 == " " || $0 == "-" || $0 == "_" }.replacing(" ", with: "-")
        }
    }
}
