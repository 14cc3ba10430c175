import ClusterModel
import Foundation
import Testing
import VMImport

/// Goal: every wrong file is refused within moments, by a sentence that names the cause and the cure.
@Suite("What a wrong file is told")
struct WrongFileTests {
    static let texts: [(text: String, words: String)] = [
        ("", "is empty."), ("hello", "is not in a supported VM format."),
        (LibvirtTests.windows.prefix(1_000).description, "is not complete"),
        (LibvirtTests.windows.prefix(1_002).description + "</domain>", "has invalid XML at line"),
        ("<domain><name>a</domain>", "has invalid XML at line 1."), ("<domain", "is not complete"), ("<domain name='a", "is not complete"),
        ("<!DOCTYPE d [<!ENTITY a \"aaa\"><!ENTITY b \"&a;&a;\">]><domain>&b;</domain>", "has a document type"),
        ("<domain>&b;</domain>", "uses an unsupported XML entity"), ("<domain>&#0;</domain>", "uses an unsupported XML entity"),
        ("<domain>&;</domain>", "uses an unsupported XML entity"), ("<domain>&", "has invalid XML"),
        (String(repeating: "<a>", count: 300_000), "is too large or too deeply nested"),
        ("<a>" + String(repeating: "<b/>", count: 200_000) + "</a>", "is too large or too deeply nested"),
        ("<html><body/></html>", "is an XML file that does not describe a VM (<html>)"),
        ("<domain><name>a</name></domain>", "does not specify the memory size"),
        ("<domain><name>a</name><memory unit='cups'>3</memory></domain>", "has an invalid memory size"),
        ("<domain><name>a</name><memory unit='TiB'>99999999999999</memory></domain>", "Use 16 MiB to 4 TiB"),
        ("<domain><name>???</name><memory>1048576</memory></domain>", "Specify a name: --name"),
        ("<domain><memory>1048576</memory><os><type arch='aarch64'/></os></domain>", "Apus supports only x86_64"),
        ("<Envelope/>", "that contains no VM"), ("<Envelope><VirtualSystem/></Envelope>", "does not describe the VM's hardware"),
        ("<Envelope><VirtualSystem id='a'/><VirtualSystem id='b'/></Envelope>", "describes 2 VMs: \"a\", \"b\""),
        ("<configuration/>", "old Hyper-V"), ("arch: amd64\nmemory: 512\nrootfs: local:1", "is a Proxmox container"),
        (".encoding = \"UTF-8\"\nconfig.version = \"8\"", "does not specify the memory size"),
        ("config.version = \"8\"\nencryption.data = \"type=key\"", "is encrypted"),
        ("name: a\nmemory: 1 GiB\ndisks:\n  - name: b", "apus vm create"),
    ]

    @Test("Texts", .timeLimit(.minutes(1)), arguments: texts.indices) func text(index: Int) throws {
        let (text, words) = Self.texts[index]
        let message = try #require(refusal("/srv/a", MemoryFiles("/srv/a", text)))
        #expect(message.contains(words) && message.utf8.count < 500, "\(message)")
    }

    @Test("Files that are no text") func binary() throws {
        let disk = tar([("a.ovf", Data(OVFTests.vmware.utf8)), ("web-1.vmdk", Data(count: 9_000))])
        let cases: [(Data, String)] = [
            (Data((0..<5_000).map { UInt8(truncatingIfNeeded: $0 &* 37) }), "is not in a supported VM format"),
            (Data(count: 5 << 20), "is not in a supported VM format"),
            (Data([0x1f, 0x8b, 0x08, 0]), "gzip -dc </srv/a"), (Data([0x14, 0x20, 0x28, 0x01, 0]), "Specify the directory of the export"),
            (Data("VMA\0".utf8), "vma extract"), (disk.prefix(12_000), "is not complete: \"web-1.vmdk\" is truncated"),
            (tar([("a.txt", Data("a".utf8))]), "contains no OVF descriptor"),
            (Data([0xff, 0xfe, 0x3c, 0x00, 0x00]), "is not in a supported VM format"),
        ]
        for (content, words) in cases {
            let message = try #require(refusal("/srv/a", MemoryFiles("/srv/a", content)))
            #expect(message.contains(words), "\(message)")
        }
    }

    @Test("A code page is used only if the file declares it") func codePage() throws {
        let domain = Data(LibvirtTests.domain().utf8.map { $0 == UInt8(ascii: "w") ? 0xfc : $0 })
        #expect(refusal("/a", MemoryFiles("/a", domain)) == "/a is not valid UTF-8 at line 1. Save the file as UTF-8.")
        let declared = Data("<?xml version='1.0' encoding='ISO-8859-1'?>".utf8) + domain
        #expect(try imported("/a", MemoryFiles("/a", declared)).get().definition.spelledName.description == "üeb")
    }

    @Test("Paths that are no file") func places() {
        #expect(refusal("/srv/none", MemoryFiles([:]))?.hasPrefix("/srv/none does not exist") == true)
        #expect(
            refusal("/srv", MemoryFiles("/srv/web.xml", "<domain/>"))?.contains("Specify a file in it, for example: /srv/web.xml") == true)
        #expect(refusal("/srv", MemoryFiles("/srv/web_1.avhdx", "vhdxfile"))?.contains("Remove-VMSnapshot") == true)
    }

    @Test("Choices that fit nothing in the source") func choices() {
        let files = MemoryFiles("/a.xml", LibvirtTests.domain(devices: "<disk><target dev='vda'/></disk>"))
        for (choose, words): ((inout ImportChoices) -> Void, String) in [
            ({ $0.images = ["vdb": "/b"] }, "has no disk \"vdb\" for --disk. Available disks: vda"),
            ({ $0.bridges = ["lan": "br0"] }, "has no network \"lan\" for --bridge. Available networks: none"),
            ({ $0.vcpus = 241 }, "241 vCPUs is out of range. Use 1 to 240"),
        ] {
            guard case .failure(let problem) = imported("/a.xml", files, choose) else {
                Issue.record("was accepted: \(words)")
                continue
            }
            #expect(problem.description.contains(words))
        }
    }

    @Test(
        "In any Unicode encoding and with whatever line ends it is saved, it is the same machine",
        arguments: [String.Encoding.utf16, .utf16LittleEndian, .utf8], ["\n", "\r\n", "\r"])
    func encodings(encoding: String.Encoding, end: String) throws {
        let domain = LibvirtTests.domain().replacing("<name>web<", with: "<name>Büro<").replacing("><", with: ">\n<")
        for text in [
            domain, "name: Büro\nmemory: 2048\ncores: 2\n", #"{"VMName": "Büro",\#n"Generation": 1, "MemoryStartup": 2147483648}"#,
            "config.version = \"8\"\ndisplayName = \"Büro\"\nmemsize = \"2048\"\n",
        ] {
            let data = try #require(text.replacing("\n", with: end).data(using: encoding))
            let definition = try imported("/a", MemoryFiles("/a", data)).get().definition
            #expect((definition.spelledName.description, definition.memoryMiB) == ("Büro", 2_048))
        }
    }
}
