import ClusterModel
import Foundation
import TestSupport
import Testing

@Suite("Names as users type them")
struct DisplayNameTests {
    @Test(
        "The identifier of a name never changes",
        arguments: [
            ("WIN11-PC01", "win11-pc01"), ("Before patching 2027-01", "before-patching-2027-01"), ("web_1.old", "web-1-old"),
            ("Straße", "strasse"), ("Büro (2. OG)", "buro-2-og-83cb09da"), ("数据库", "id-16105eaa"), ("web*", "web-adc35689"),
        ])
    func identifiers(text: String, identifier: String) throws {
        let spelled = try SpelledName<VMName>(text)
        #expect(spelled.name.rawValue == identifier && spelled.description == text)
    }

    @Test(
        "A name that is no single visible line, or looks like a path or an option, is refused",
        arguments: [
            "", "-a", " a", "a ", "a/b", "..", "*", "a\n", "a\0", "a\u{1b}[2J", "a\u{202e}b", "a\u{200b}b",
            String(repeating: "x", count: 129),
        ])
    func invalid(text: String) throws {
        #expect(throws: InvalidName.self) { try VMName(text) }
        #expect(throws: DecodingError.self) { try JSONDecoder().decode([SnapshotName].self, from: JSONEncoder().encode([text])) }
    }

    @Test("An identifier is a DNS label that ignores case and Unicode composition, and keeps other names apart", arguments: UInt64(0)..<4)
    func properties(seed: UInt64) throws {
        var random = SplitMix(state: seed)
        let alphabet = Array("abcXYZ019-éÖσΣ库*'\"$`<>;&=,()\\")
        var owners: [VMName: String] = [:]
        for _ in 0..<500 {
            let text = "a" + String((0..<Int.random(in: 0...90, using: &random)).map { _ in alphabet.randomElement(using: &random) ?? "a" })
            let name = try VMName(text)
            #expect(try NodeName(name.rawValue).rawValue == VMName(name.rawValue).rawValue)
            #expect(try VMName(text.uppercased()) == name && VMName(text.decomposedStringWithCanonicalMapping) == name, "\(text)")
            #expect(owners.updateValue(text.uppercased(), forKey: name) ?? text.uppercased() == text.uppercased(), "\(text)")
        }
    }

    @Test("A definition takes the spelling from its name field, and loses it with another identifier")
    func definition() throws {
        let stored = String(decoding: try JSONEncoder().encode(VMDefinition.sample("web")), as: UTF8.self)
        var typed = try JSONDecoder().decode(VMDefinition.self, from: Data(stored.replacing("\"web\"", with: "\"Web 1\"").utf8))
        #expect(typed.name.rawValue == "web-1" && typed.spelledName.description == "Web 1" && typed.level == 26)
        let encoded = String(decoding: try JSONEncoder().encode(typed), as: UTF8.self)
        #expect(try JSONDecoder().decode(VMDefinition.self, from: Data(encoded.utf8)) == typed)
        #expect(try JSONDecoder().decode(VMDefinition.self, from: Data(encoded.replacing("web-1", with: "db").utf8)).displayName == nil)
        typed.name = try VMName("db")
        #expect(typed.displayName == nil)
    }

    @Test("Long names give different extent names that fit a partition table, and short ones keep theirs")
    func extentNames() throws {
        let disks = ["a", VirtualMachine.firmwareVariablesName, String(repeating: "d", count: 20)]
        let vms = try (10...60).flatMap { length in try ["1", "2"].map { try VMName(String(repeating: "n", count: length) + $0) } }
        let names = vms.flatMap { vm in
            disks.map { VirtualMachine.extentName(vm, $0) } + [LibraryImage.extentName(.init(unchecked: "\(vm)"))]
        }
        #expect(Set(names).count == names.count && names.allSatisfy { $0.utf8.count <= NamedExtent.maximumNameLength })
        let fitting = String(repeating: "n", count: 31)
        #expect(try VirtualMachine.extentName(VMName(fitting), "root") == fitting + "/root")
    }
}
