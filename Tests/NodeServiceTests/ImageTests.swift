import ClusterAPI
import ClusterModel
import ClusterRules
import Foundation
import NodeStorage
import TestSupport
import Testing
import VMDefinitions

@Suite("Images for new machines")
struct ImageTests {
    private static let node = NodeName(unchecked: "n1")
    private static func definition(_ mebibytes: UInt64...) -> VMDefinition {
        VMDefinition.sample("web", disks: zip(["root", "data"], mebibytes).map { VMDisk(name: $0, byteCount: $1 << 20) })
    }

    @Test("An image is for the first disk, or for the one that is named") func places() throws {
        var request = CreateMachineRequest(definition: Self.definition(64, 64), image: "/a", images: ["data": "/b"])
        #expect(try MachineImages.paths(request, on: Self.node) == ["root": "/a", "data": "/b"])
        request.images?["root"] = "/c"
        #expect(throws: APIError.self) { try MachineImages.paths(request, on: Self.node) }
        request = CreateMachineRequest(definition: Self.definition(64), images: ["date": "/b"])
        let error = #expect(throws: APIError.self) { try MachineImages.paths(request, on: Self.node) }
        #expect(error?.message == "web has no disk date for the image /b. Available disks: root")
    }

    @Test("An image that is too large by a sector is told exactly, with the size to write") func size() throws {
        let definition = Self.definition(64)
        #expect(try MachineImages.fit(definition, to: ["root": 64 << 20], on: Self.node) == definition)
        let error = try #require(
            #expect(throws: APIError.self) { try MachineImages.fit(Self.definition(64), to: ["root": 64 << 20 + 512], on: Self.node) })
        #expect(error.code == .invalid && error.node == Self.node)
        #expect(
            error.message.hasPrefix(
                "The image for disk root of web is 64 MiB and 512 bytes, but the disk is only 64 MiB. Set size: 65 MiB or more"),
            "\(error)")
    }

    @Test("A disk without a size gets its image's, in whole MiB; without an image it needs one") func sizeOfImage() throws {
        let fitted = try MachineImages.fit(Self.definition(0, 8), to: ["root": 64 << 20 + 512], on: Self.node)
        #expect(fitted.disks.map(\.byteCount) == [65 << 20, 8 << 20])
        let error = #expect(throws: APIError.self) { try MachineImages.fit(Self.definition(0, 0), to: ["root": 512], on: Self.node) }
        #expect(error?.message.contains("disks[1].size: is missing") == true)
    }

    @Test("An image that holds less than the disk had is refused with both sizes") func original() throws {
        let original = OriginalDisk(byteCount: 64 << 20, checksum: "sha256:ab")
        try original.check(64 << 20, of: "/a", for: "root", on: Self.node)
        let error = #expect(throws: APIError.self) { try original.check(64 << 20 - 512, of: "/a", for: "root", on: Self.node) }
        #expect(error?.message.contains("/a is 63 MiB and 1048064 bytes, but the original disk root was 64 MiB") == true)
        #expect(try original.fileChecksum(on: Self.node) != nil)
        #expect(throws: APIError.self) { try OriginalDisk(checksum: "crc32:ab").fileChecksum(on: Self.node) }
    }
}

@Suite("One MAC address, one machine")
struct MACConflictTests {
    private func definition(_ name: String, _ addresses: String...) -> VMDefinition {
        let interfaces = addresses.enumerated().map { index, text in
            VMInterface(name: "lan\(index)", mac: MACAddress(text)!, bridge: "br0")
        }
        return VMDefinition.sample(name, interfaces: interfaces)
    }

    @Test("A new machine must not bring an address that another one has") func conflict() {
        let web = VirtualMachine.sample(definition("web", "52:54:00:00:00:01"))
        #expect(macConflict(of: definition("db", "52:54:00:00:00:02"), among: [web]) == nil)
        let found = macConflict(of: definition("db", "52:54:00:00:00:02", "52:54:00:00:00:01"), among: [web])
        #expect(found?.other == web.name && found?.adapter == "lan1")
        #expect("\(found.map(\.description) ?? "")".contains("web already has the MAC address 52:54:00:00:00:01"))
        // With itself there is none.
        #expect(macConflict(of: web.definition, among: [web]) == nil)

        #expect(replacementMACAddresses(for: web.definition, among: [web]) == nil)
        let twin = definition("db", "52:54:00:00:00:02", "52:54:00:00:00:01")
        let replacements = replacementMACAddresses(for: twin, among: [web]) ?? [:]
        #expect(Array(replacements.keys) == [twin.interfaces[1].name])
        #expect(Set(replacements.values).isDisjoint(with: twin.interfaces.map(\.mac)))
    }
}
