import CloudInitSeed
import ClusterModel
import Foundation
import TestSupport
import Testing

@Suite("The seed of a cloud image")
struct CloudInitSeedTests {
    private static func seed(_ cloudInit: CloudInit?, isWindows: Bool = false) throws -> CloudInitSeed? {
        var definition = VMDefinition(
            name: try VMName("web1"), id: try #require(UUID(uuidString: "2C1F7A90-0000-4000-8000-000000000001")), memoryMiB: 64, vcpus: 1,
            cpuModel: "Nehalem", machineType: "pc-q35-7.2", firmware: .bios, disks: [],
            interfaces: [VMInterface(name: "lan", mac: try #require(MACAddress("52:54:00:12:34:56")), bridge: "br0")],
            cloudInit: cloudInit)
        if isWindows { definition.guest = .windows }
        return CloudInitSeed(of: definition)
    }

    private static func texts(_ cloudInit: CloudInit) throws -> [String: String] {
        let seed = try #require(try seed(cloudInit))
        return Dictionary(uniqueKeysWithValues: seed.files.map { ($0.name, $0.text) })
    }

    private static let full = CloudInit(
        user: "shop", passwordHash: "$6$salt$hash", sshKeys: ["ssh-ed25519 AAAA it's \"me\"", "ssh-rsa BBBB"],
        userData: "#!/bin/sh\necho hello\n", network: "version: 2\nethernets:\n  lan:\n    match:\n      macaddress: lan\n    dhcp4: true\n"
    )

    /// Runs a command with the image as its last word.
    private static func read(_ image: [UInt8], _ command: String) async throws -> String {
        let path = TemporaryPath("seed.iso")
        try Data(image).write(to: URL(fileURLWithPath: path.path))
        return try await checkProgram(["sh", "-c", command + " \"$0\"", path.path])
    }

    @Test("Other people's programs find the label, the names and every byte", arguments: [1, 2_047, 2_048, 2_049, 24_000])
    func isRead(length: Int) async throws {
        var cloudInit = Self.full
        cloudInit.userData = String(repeating: "#", count: length)
        let seed = try #require(try Self.seed(cloudInit))
        #expect(try await Self.read(seed.image, "/usr/sbin/blkid -p -o value -s LABEL -s TYPE") == "cidata\niso9660\n")
        #expect(
            try await Self.read(seed.image, "bsdtar -tf").split(separator: "\n")
                == [".", "meta-data", "network-config", "user-data", "vendor-data"])
        for file in seed.files {
            #expect(try await Self.read(seed.image, "bsdtar -xO --include \(file.name) -f") == file.text, "\(file.name)")
        }
    }

    /// While a cluster is upgraded, machines move between nodes of two versions. A change of these bytes takes the CD-ROM from under them.
    @Test("The bytes are the same on every node and in every version")
    func bytes() async throws {
        let image = try #require(try Self.seed(Self.full)).image
        let sum = try await Self.read(image, "sha256sum <").prefix(16)
        #expect(sum == "1f4a52b80f91af47")
    }

    @Test("Windows gets its keys as a list, and finds each file where an earlier version has it")
    func windows() throws {
        let (text, list) = (try #require(try Self.seed(Self.full)), try #require(try Self.seed(Self.full, isWindows: true)))
        let head = "instance-id: 2c1f7a90-0000-4000-8000-000000000001\nlocal-hostname: 'web1'\n"
        #expect(list.files[0].text == head + "public-keys:  \n- ssh-ed25519 AAAA it's \"me\"\n- ssh-rsa BBBB\n")
        let changedSectors = Set(zip(text.image, list.image).enumerated().filter { $1.0 != $1.1 }.map { $0.offset / 2_048 })
        #expect(changedSectors.count == 1 && text.image.count == list.image.count)
    }

    @Test("A key that YAML would misread is quoted", arguments: ["ssh-rsa B #1", "ssh-rsa B a: b", "ssh-rsa B a:", "ssh-rsa B "])
    func quotedKey(key: String) throws {
        #expect(try Self.seed(CloudInit(sshKeys: [key]), isWindows: true)?.files[0].text.hasSuffix("\n- '\(key)'\n") == true)
    }

    @Test("An imported guest keeps its instance ID, also one that looks like a number")
    func instanceID() throws {
        var cloudInit = CloudInit()
        cloudInit.instanceID = "0123"
        #expect(try Self.texts(cloudInit)["meta-data"]?.hasPrefix("instance-id: '0123'\n") == true)
    }

    @Test("The size does not tell how much is in it")
    func size() throws {
        let most = CloudInit(
            user: "a", sshKeys: ["k"], userData: String(repeating: "u", count: 12_288), network: String(repeating: "n", count: 12_288))
        for cloudInit in [CloudInit(), Self.full, most] { #expect(try Self.seed(cloudInit)?.image.count == 131_072) }
    }

    @Test("A machine without cloudInit has no seed; an empty one gives the guest its name")
    func least() throws {
        #expect(try Self.seed(nil) == nil)
        #expect(
            try Self.texts(CloudInit()) == [
                "meta-data": "instance-id: 2c1f7a90-0000-4000-8000-000000000001\nlocal-hostname: 'web1'\n",
                "user-data": "#cloud-config\n{}\n",
            ])
    }

    @Test("What the administrator wrote is handed over untouched, and keys and password beside it")
    func beside() throws {
        let texts = try Self.texts(Self.full)
        #expect(texts["user-data"] == Self.full.userData)
        #expect(texts["meta-data"]?.hasSuffix("public-keys: |\n  ssh-ed25519 AAAA it's \"me\"\n  ssh-rsa BBBB\n") == true)
        #expect(
            texts["vendor-data"]
                == "#cloud-config\nuser:\n  name: 'shop'\n  lock_passwd: false\n  hashed_passwd: '$6$salt$hash'\n")
        #expect(try Self.texts(CloudInit(sshKeys: ["ssh-rsa BBBB"])).keys.sorted() == ["meta-data", "user-data"])
        #expect(try Self.texts(CloudInit(user: "root"))["vendor-data"]?.hasSuffix("disable_root: false\n") == true)
    }

    @Test(
        "In a network configuration the name of an adapter becomes its address",
        arguments: [
            ("macaddress: lan", "macaddress: \"52:54:00:12:34:56\""), ("mac_address: 'lan'\n", "mac_address: \"52:54:00:12:34:56\"\n"),
            ("{macaddress: lan, a: lan}", "{macaddress: \"52:54:00:12:34:56\", a: lan}"),
            ("{\"macaddress\": \"lan\"}", "{\"macaddress\": \"52:54:00:12:34:56\"}"),
            ("macaddress: 52:54:00:AA:00:01", "macaddress: \"52:54:00:aa:00:01\""), ("macaddress: other", "macaddress: other"),
            ("macaddress:\n  lan: 1", "macaddress:\n  lan: 1"), ("name: lan", "name: lan"),
        ])
    func addresses(text: String, expected: String) throws {
        #expect(try Self.texts(CloudInit(network: text))["network-config"] == expected)
    }
}
