import BrowserTesting
import Testing

extension Browser {
    /// Checks the accessibility and the layout of the current page in every size and appearance.
    func checkLayout(_ name: String) async throws {
        for variant in Look.all {
            try await look(variant.size, variant.appearance)
            try await picture("\(name), \(variant.size.width) px, \(variant.appearance)")
            #expect(try await barriers(of: variant.aspect, within: "#page", pictures: ".rack").isEmpty, "\(name)")
            #expect(try await overhangs().isEmpty, "\(name)")
        }
        try await look(.desk, .light)
    }
}
