import Foundation
import TestSupport
import Testing
import Validation

@testable import NodeValidation

@Suite("Catalogue")
struct CatalogueTests {
    @Test("Identities are unique and readable, and every test says what it proves and what helps", arguments: ValidationCatalogue.tests)
    func wellFormed(test: ValidationTest) {
        #expect(ValidationCatalogue.tests.count { $0.id == test.id } == 1)
        #expect(ValidationTestID(test.id.description) == test.id)
        #expect(!test.title.isEmpty)
        #expect(test.proves.hasSuffix(".") && test.cure.hasSuffix("."))
    }

    @Test("Every test can be carried out, and its needs fit what it works on", arguments: ValidationCatalogue.tests)
    func needs(test: ValidationTest) throws {
        let found = try #require(TestFamilies.tests[test.id])
        #expect(found.deadline > .zero && found.deadline <= .seconds(180))
        switch found.work {
        case .eachPair: #expect(test.needs.contains(.twoNodes))
        case .eachDisk: #expect(test.needs.contains(.testableDisk))
        case .eachShare: #expect(test.needs.contains(.fileShare))
        case .facts: #expect(test.disturbance == .none)
        case .whole, .eachNode: break
        }
        if test.category == .cluster { #expect(test.needs.contains(.runningCluster)) }
    }

    @Test("Every test that can be carried out is in the catalogue")
    func known() { #expect(Set(TestFamilies.tests.keys) == Set(ValidationCatalogue.tests.map(\.id))) }

    @Test("A node knows every question that there is")
    func questions() throws {
        let folder = Checkout.url("Sources/Node/NodeValidation")
        let files = try #require(FileManager.default.enumerator(at: folder, includingPropertiesForKeys: nil))
        let sources = try files.compactMap { $0 as? URL }.filter { $0.pathExtension == "swift" }.map {
            try String(contentsOf: $0, encoding: .utf8)
        }
        let written = Set(sources.flatMap { $0.matches(of: /struct (\w+): ProbeQuestion/).map { String($0.1) } })
        #expect(!written.isEmpty && written == Set(TestFamilies.questions.values.map { "\($0)" }))
    }

    @Test(
        "Identities that are none are refused", arguments: ["", "/", "storage", "storage/", "storage/A", "x/y", "storage/a/b", "storage/ä"])
    func badIdentities(text: String) { #expect(ValidationTestID(text) == nil) }
}
