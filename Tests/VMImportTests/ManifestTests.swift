import Checksums
import ClusterModel
import Foundation
import Testing
import VMImport

@Suite("Manifests of OVF packages")
struct ManifestTests {
    private static let disk = Data("KDMV".utf8) + Data(count: 600)
    private static let description = Data(OVFTests.vmware.utf8)

    private static func line(_ algorithm: FileChecksum.Algorithm, _ name: String, _ content: Data) -> String {
        "\(algorithm.rawValue.uppercased())(\(name))= \(FileChecksum(algorithm, of: content).digits)\n"
    }
    private static let whole = line(.sha256, "web.ovf", description) + line(.sha256, "web-1.vmdk", disk)
    private static let digits = FileChecksum(.sha256, of: disk).digits

    /// As files and as an archive.
    private static func results(_ manifest: Data, others: [String: Data] = [:]) -> [Result<ImportedMachine, ImportProblem>] {
        var files = MemoryFiles("/srv/web.ovf", description)
        files.contents.merge(["/srv/web-1.vmdk": disk, "/srv/web.mf": manifest]) { $1 }
        for (name, content) in others { files.contents["/srv/" + name] = content }
        let members = [("web.ovf", description), ("web.mf", manifest), ("web-1.vmdk", disk)] + others.map { ($0.key, $0.value) }
        return [imported("/srv/web.ovf", files), imported("/srv/web.ova", MemoryFiles("/srv/web.ova", tar(members)))]
    }

    @Test(
        "In whatever form it was saved, the disk's checksum is found",
        arguments: [
            whole, whole.replacing("(", with: " (").replacing("= ", with: " = "), whole.replacing("\n", with: "\r\n"), whole.lowercased(),
            "\u{feff}" + whole, whole.replacing("SHA256", with: "sha-256"), whole.replacing("SHA256", with: "SHA2-256"),
            digits + "  web-1.vmdk\n",
            digits.uppercased() + " *./web-1.vmdk",
            line(.sha1, "web-1.vmdk", Data()) + whole, whole.replacing("web-1.vmdk", with: "WEB%2D1.VMDK"),
        ])
    func forms(manifest: String) throws {
        for data in [Data(manifest.utf8), try #require(manifest.data(using: .utf16))] {
            for result in Self.results(data) {
                let machine = try result.get()
                #expect(machine.originals["disk1"]?.checksum == "sha256:" + Self.digits, "\(manifest)")
                #expect(!machine.leftOut.contains { $0.contains("web.mf") })
            }
        }
    }

    @Test("SHA-1 and SHA-512 are known, too", arguments: [FileChecksum.Algorithm.sha1, .sha512])
    func algorithms(algorithm: FileChecksum.Algorithm) throws {
        for result in Self.results(Data(Self.line(algorithm, "web-1.vmdk", Self.disk).utf8)) {
            #expect(try result.get().originals["disk1"]?.checksum == "\(FileChecksum(algorithm, of: Self.disk))")
        }
    }

    @Test("What it does not answer is told")
    func remarks() throws {
        let cases: [(manifest: String, others: [String: Data], words: String)] = [
            (Self.line(.sha256, "web.ovf", Self.description), [:], "has no checksum for \"web-1.vmdk\""),
            ("", [:], "has no checksum for \"web-1.vmdk\""),
            ("SHA3-256(web-1.vmdk)= \(Self.digits)\n", [:], "SHA3-256"),
            (Self.whole + "SHA256(drivers.iso)= \(Self.digits)\n", [:], "\"drivers.iso\""),
            (Self.whole, ["web.cert": Data("SHA256(web.mf)= 00".utf8)], "web.cert"),
        ]
        for (manifest, others, words) in cases {
            for result in Self.results(Data(manifest.utf8), others: others) {
                let notes = try result.get().leftOut
                #expect(notes.contains { $0.contains(words) }, "\(words): \(notes)")
            }
        }
    }

    @Test("A description that was changed since is refused, with the way to import it all the same") func changed() {
        let manifest = Self.line(.sha1, "web.ovf", Data()) + Self.whole.split(separator: "\n")[1]
        for result in Self.results(Data(manifest.utf8)) {
            guard case .failure(let problem) = result else {
                Issue.record("was accepted")
                continue
            }
            #expect(problem.description.contains("web.ovf") && problem.description.contains("delete web.mf"), "\(problem)")
        }
    }
}
