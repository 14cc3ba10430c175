import ClusterModel
import Foundation

extension Browser {
    /// What is looked at. A page in other colours needs only those looked at again, in another size only what depends on its layout.
    public enum Aspect: String, Sendable { case all, colours, layout }

    /// What keeps people from using the page: names of controls, labels, contrast, headings and whatever else axe-core finds by the rules of
    /// WCAG 2.2, level AA.
    ///
    /// - Parameters:
    ///   - parts: Where to look, as CSS; nil for everywhere.
    ///   - pictures: Parts whose links are too small for a finger, as in a map, and stand elsewhere in a list.
    public func barriers(of aspect: Aspect = .all, within parts: String? = nil, pictures: String) async throws -> [String] {
        // It stays in a page for as long as that is open.
        let isThere: Bool = try await value("'axe' in window")
        if !isThere { try await driver.order("/execute/sync", ["script": .text(Self.axe()), "args": .list([])]) }
        return try await value("barriers(...arguments)", [.text(aspect.rawValue), .text(parts ?? ""), .text(pictures)])
    }

    private static func axe() throws -> String {
        let file = ProcessInfo.processInfo.environment["APUS_AXE"] ?? "/var/cache/apus-lab/axe/axe_playwright_python/axe.min.js"
        do { return try String(contentsOfFile: file, encoding: .utf8) } catch {
            throw BrowserError("axe-core is not at \(file): `Lab/setup.sh browser` fetches it.")
        }
    }

    /// What is wider than the window, so that one would have to scroll sideways.
    public func overhangs() async throws -> [String] { try await value("overhangs()") }
}
