import ClusterModel
import Foundation
import TestSupport
import Testing
import VMDefinitions

@Suite("Conflicts between features")
struct FeatureConflictTests {
    @Test(
        "Only host devices prevent migration and saving",
        arguments: [("pciDevices: gpu", false), ("usbDevices: key", false), ("faultTolerance: true", true), ("minMemory: 512M", true)])
    func derivedProperties(field: String, expected: Bool) throws {
        let definition = try VMDefinitionFile.parse("{name: a, memory: 1G, \(field)}", fileName: "a.yaml", newID: UUID())
        #expect(definition.canMigrate == expected && definition.canBeSaved == expected)
    }

    @Test("The table in the manual matches the conflicts")
    func manual() throws {
        let rows = try FeatureConflict.all.map { conflict in
            let title = try #require(Self.titles[conflict.feature])
            return "| \(title) | \(conflict.phrase.replacing(/onCrash=stop|[a-z]+Memory/) { "`\($0.output)`" }) |\n"
        }
        let table = "| Feature | Cannot be combined with |\n|---|---|\n" + rows.joined()
        let page = Checkout.url("Docs/limits.md")
        try expectGenerated(table, in: page, between: "<!-- begin: feature conflicts -->\n", and: "<!-- end: feature conflicts -->")
    }

    private static let titles: [VMCapability: String] = [
        .faultTolerance: "Fault tolerance", .dynamicMemory: "Dynamic memory", .pciPassthrough: "PCI passthrough",
        .passthrough: "PCI or USB passthrough",
    ]
}
