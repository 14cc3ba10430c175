import DiskImages
import Foundation
import TestSupport
import Testing

/// Goal: an administrator who follows an error gets the whole disk, and keeps the source.
/// Method: the tests run the command in the message, from another directory, and compare the result with `expected.raw`.
@Suite(.timeLimit(.minutes(3))) struct ImageRemedyTests {
    /// A directory whose name needs quoting for the shell and for QEMU's options.
    private final class Directory {
        let root = TemporaryPath("remedy")
        var path: String { root.path + "/Anna's disks, old" }

        init() throws { try FileManager.default.createDirectory(atPath: path, withIntermediateDirectories: true) }

        @discardableResult
        func run(_ script: String, in directory: String? = nil) async throws -> String {
            try await checkProgram(["sh", "-ec", "cd \"$0\"\n" + script, directory ?? path])
        }

        /// `base.raw` is the parent. `expected.raw` also has the write that `overwrite` makes in a child.
        func prepare(_ script: String) async throws {
            try await run(
                """
                overwrite() { qemu-io -c 'write -q -P 0x43 512k 64k' "$@"; }
                head -c 1M /dev/urandom >base.raw; cp base.raw expected.raw; overwrite -f raw expected.raw
                \(script)
                """)
        }

        func problem(_ name: String) async throws -> String {
            let path = path + "/" + name
            let problem = await #expect(throws: ImageProblem.self) { _ = try await DiskImage.open(path, unpackingIn: root.path) }
            return try #require(problem).description
        }

        func files() async throws -> Set<Substring> {
            Set(try await run("find . -type f -exec cksum {} +").split(separator: "\n"))
        }
    }

    private static let deltaVMDK = """
        qemu-img convert -O vmdk base.raw base.vmdk; qemu-img create -q -f vmdk -b base.vmdk -F vmdk
        """

    /// Points the headers of a VHDX to its last log entry, as after a power failure (MS-VHDX sections 2.2.2 and 2.3.1).
    private static let reopenLog = """
        python3 - <<'END'
        import struct
        data = bytearray(open("image", "rb").read())
        length, start = struct.unpack_from("<IQ", data, 65536 + 68)
        entries = [at for at in range(start, start + length, 4096) if data[at:at + 4] == b"loge"]
        last = max(entries, key=lambda at: struct.unpack_from("<Q", data, at + 16))
        for header in 65536, 131072:
            data[header + 48:header + 64], data[header + 4:header + 8], crc = data[last + 32:last + 48], bytes(4), 0xffffffff
            for byte in data[header:header + 4096]:
                crc ^= byte
                for _ in range(8):
                    crc = crc >> 1 ^ 0x82f63b78 * (crc & 1)
            struct.pack_into("<I", data, header + 4, crc ^ 0xffffffff)
        open("image", "wb").write(data)
        END
        """

    @Test(
        "The recommended command yields the whole disk, and changes no existing file",
        arguments: [
            "qemu-img create -q -f qcow2 -b base.raw -F raw image; overwrite image",
            """
            qemu-img create -q -f qcow2 -b base.raw -F raw image.merged.qcow2; overwrite image.merged.qcow2
            qemu-img create -q -f qcow2 -b image.merged.qcow2 -F qcow2 image
            """,
            "qemu-img create -q -f qed -b base.raw -F raw image; overwrite image",
            "qemu-img convert -O qcow2 -o data_file=data.raw expected.raw image; head -c 1M /dev/zero >../data.raw",
            """
            printf secret >../KEYFILE
            qemu-img convert --object secret,id=key,data=secret -O qcow2 -o encrypt.format=aes,encrypt.key-secret=key expected.raw image
            """,
            deltaVMDK + " image; overwrite image",
            deltaVMDK + " -o subformat=twoGbMaxExtentSparse image; overwrite image",
            """
            head -c 768k expected.raw >a.raw; tail -c 256k expected.raw >b.raw; qemu-img convert -O vmdk b.raw b.vmdk
            printf '# Disk DescriptorFile\\nversion=1\\nCID=1\\nparentCID=ffffffff\\ncreateType="monolithicFlat"\\n' >image
            printf 'RW 1536 FLAT "a.raw" 0\\nRW 512 SPARSE "b.vmdk"\\n' >>image
            """,
            """
            cat base.raw expected.raw >data.raw
            printf '# Disk DescriptorFile\\nversion=1\\nCID=1\\nparentCID=ffffffff\\ncreateType="monolithicFlat"\\n' >image
            printf 'RW 2048 FLAT "data.raw" 2048\\n' >>image
            """,
            "qemu-img convert -O vhdx -o block_size=1M expected.raw image\n" + reopenLog,
            "bsdtar --format zip -cf image expected.raw",
        ])
    func command(preparation: String) async throws {
        let directory = try Directory()
        try await directory.prepare(preparation)
        let before = try await directory.files()
        let message = try await directory.problem("image")
        try await directory.run(String(try #require(message.firstMatch(of: /`(.*)`/), "\(message)").1), in: directory.root.path)
        let after = try await directory.files()
        let created = after.subtracting(before)
        try #require(before.isSubset(of: after) && created.count == 1, "\(message): \(created)")
        let name = try #require(created.first?.split(separator: " ", maxSplits: 2).last)
        let image = try await DiskImage.open(directory.path + "/" + name, unpackingIn: directory.root.path)
        let disk = MemoryDisk(byteCount: 1 << 20)
        try await image.write(to: disk)
        #expect(Data(disk.bytes) == FileManager.default.contents(atPath: directory.path + "/expected.raw"), "\(message)")
    }

    private static func patch(_ bytes: String, at offset: String) -> String {
        "printf '\(bytes)' | dd of=image bs=1 seek=\(offset) conv=notrunc status=none"
    }

    private static let differencingVHD = "qemu-img create -q -f vpc image 1M; " + patch("\\4", at: "63")
    private static let descriptor = "printf '# Disk DescriptorFile\\nversion=1\\nparentCID=ffffffff\\n%s\\n' >image "

    @Test(
        "No command is recommended that would succeed without a part of the data",
        arguments: [
            (differencingVHD + "; " + patch("\\4", at: "$(($(stat -c %s image) - 449))"), "Convert-VHD"),
            (differencingVHD + "; truncate -s -512 image", "Convert-VHD"),
            // The flag HasParent in the file parameters, and the table entry of a parent locator.
            (
                "qemu-img create -q -f vhdx image 8M; " + patch("\\2", at: "$((3 * 1048576 + 65540))") + "; "
                    + patch("\\6", at: "$((3 * 1048576 + 10))") + "; "
                    + patch(#"\55\137\323\250\13\263\115\105\253\367\323\330\110\64\253\14"#, at: "$((3 * 1048576 + 192))"), "Convert-VHD"
            ),
            ("qemu-img create -q -f vdi image 1M; " + patch("\\4", at: "76"), "VBoxManage clonemedium"),
            (deltaVMDK + " image; sed -i s/parentFileNameHint/unknownFileNameKey/ image", "vmkfstools"),
            (descriptor + #"'RW 2048 FLAT "a.vmdk" 0' 'ddb.uuid.parent="00a1"'; cp base.raw a.vmdk"#, "VBoxManage clonemedium"),
            (descriptor + #"'RW 2048 FLAT "a.vmdk" 0' 'encryption.keySafe="a"'; cp base.raw a.vmdk"#, "is encrypted"),
            (descriptor + #"'RW 2048 ZERO' 'RW 2048 FLAT "base.raw" 0'"#, "vmkfstools"),
            (descriptor + #"'RDONLY 2048 FLAT "base.raw" 0' 'RW 2048 FLAT "expected.raw" 0'"#, "vmkfstools"),
            (#"printf '\276\272\376\312' >image; truncate -s 1M image"#, "is one part of a disk"),
            ("qemu-img create -q -f qcow2 -b base.raw -F raw child; gzip <child >image", "Unpack it"),
            ("qemu-img create -q -f qcow2 -b base.raw -F raw child; tar -cf image child", "Unpack it"),
        ])
    func noCommand(preparation: String, advice: String) async throws {
        let directory = try Directory()
        try await directory.prepare(preparation)
        let message = try await directory.problem("image")
        #expect(message.contains(advice) && !message.contains("qemu-img convert"), "\(message)")
    }
}
