import Checksums
import DiskImages
import Foundation
import TestSupport
import Testing

/// Images that the real tools made, read as a node reads them.
@Suite struct DiskImageTests {
    /// Data at the beginning, in the middle and at the very end. A debug build compares `Data` much faster than arrays.
    private static let disk: Data = {
        var bytes = [UInt8](repeating: 0, count: 5 << 20)
        for (place, value) in [(0, 0x41), (2_100_000, 0x42), (bytes.count - 700, 0x43)] as [(Int, UInt8)] {
            bytes.replaceSubrange(place..<place + 700, with: [UInt8](repeating: value, count: 700))
        }
        return Data(bytes)
    }()

    private static func run(_ script: String, in folder: String) async throws {
        try await checkProgram(["sh", "-c", "cd \"$0\" && " + script, folder])
    }

    /// A folder with the disk as `disk.raw`.
    private static func withFolder(_ body: (String) async throws -> Void) async throws {
        let folder = try TemporaryPath.directory("images")
        try disk.write(to: URL(fileURLWithPath: folder.path + "/disk.raw"))
        try await body(folder.path)
    }

    private static func content(of path: String, unpackingIn folder: String) async throws -> (kind: ImageKind, disk: Data) {
        let image = try await DiskImage.open(path, unpackingIn: folder)
        let memory = MemoryDisk(byteCount: 8 << 20)
        try await image.write(to: memory)
        let bytes = Data(memory.bytes)
        let rest = bytes[Int(image.byteCount)...]
        #expect(rest == Data(count: rest.count))
        return (image.kind, bytes[..<Int(image.byteCount)])
    }

    @Test(
        "Every format gives the disk that is in it, whatever the file is called",
        arguments: [
            (.raw, "raw", ""), (.qcow2, "qcow2", ""), (.qcow2, "qcow2", "compat=0.10"), (.qcow2, "qcow2", "extended_l2=on"),
            (.qed, "qed", ""), (.vmdk, "vmdk", ""), (.vmdk, "vmdk", "subformat=streamOptimized"), (.vhd, "vpc", "force_size=on"),
            (.vhd, "vpc", "subformat=fixed,force_size=on"), (.vhdx, "vhdx", ""), (.vhdx, "vhdx", "subformat=fixed"), (.vdi, "vdi", ""),
        ] as [(ImageKind, String, String)])
    func format(kind: ImageKind, driver: String, options: String) async throws {
        try await Self.withFolder { folder in
            let words = options.isEmpty ? "" : "-o \(options)"
            try await Self.run("qemu-img convert -f raw -O \(driver) \(words) disk.raw image.img", in: folder)
            let found = try await Self.content(of: folder + "/image.img", unpackingIn: folder)
            #expect(found.kind == kind && found.disk == Self.disk)
        }
    }

    @Test("What is compressed is unpacked, and leaves nothing behind", arguments: ["gzip", "xz", "zstd", "bzip2"])
    func packed(program: String) async throws {
        try await Self.withFolder { folder in
            try await Self.run("qemu-img convert -f raw -O qcow2 disk.raw disk.qcow2", in: folder)
            for name in ["disk.raw", "disk.qcow2"] {
                try await Self.run("\(program) -c <\(name) >packed", in: folder)
                #expect(try await Self.content(of: folder + "/packed", unpackingIn: folder).disk == Self.disk)
            }
            #expect(try FileManager.default.contentsOfDirectory(atPath: folder).sorted() == ["disk.qcow2", "disk.raw", "packed"])
        }
    }

    @Test("Archives: an OVA by the disk in it, others by its name", arguments: ["ustar", "gnu", "pax"])
    func archive(format: String) async throws {
        try await Self.withFolder { folder in
            let long = String(repeating: "long", count: 30) + ".vmdk"
            let disk = format == "ustar" ? "disk.vmdk" : long
            try await Self.run("qemu-img convert -f raw -O vmdk disk.raw \(disk)", in: folder)
            try await Self.run("echo '<Envelope/>' >web.ovf && tar --format=\(format) -cf web.ova web.ovf \(disk)", in: folder)
            for path in ["web.ova", "web.ova/" + disk] {
                #expect(try await Self.content(of: folder + "/" + path, unpackingIn: folder).disk == Self.disk)
            }
            try await Self.run("tar -cJf two.tar.xz \(disk) disk.raw", in: folder)
            try await Self.refuses(folder + "/two.tar.xz", "Specify one of its files")
            try await Self.refuses(folder + "/web.ova/other.vmdk", "is not in")
            try await Self.run("truncate -s -100000 web.ova", in: folder)
            try await Self.refuses(folder + "/web.ova", "damaged")
        }
    }

    /// QEMU takes for zeros what is behind the end of a file.
    @Test(
        "An image that was cut off is refused, or has all that is in the disk",
        arguments: [
            "qcow2", "qcow2 -c", "qcow2 -o extended_l2=on", "qcow2 -o cluster_size=2M", "qed", "vmdk", "vmdk -o subformat=streamOptimized",
            "vdi", "vhdx", "vpc -o force_size=on",
        ], [512, 4_096, 30_000, 70_000, 300_000])
    func cutOff(format: String, byteCount: Int) async throws {
        try await Self.withFolder { folder in
            try await Self.run("qemu-img convert -f raw -O \(format) disk.raw image && truncate -s -\(byteCount) image", in: folder)
            do throws(any Error) {
                #expect(try await Self.content(of: folder + "/image", unpackingIn: folder).disk == Self.disk)
            } catch { #expect(error is ImageProblem, "\(error)") }
        }
    }

    @Test("An image is whole that ends where its data does", arguments: ["qcow2", "vmdk", "vdi", "qcow2 -o cluster_size=2M"])
    func odd(format: String) async throws {
        try await Self.withFolder { folder in
            // Neither the disk nor what is written last fills a cluster.
            let driver = format.split(separator: " ")[0]
            let size = Self.disk.count - 30 * 512
            try await Self.run(
                "qemu-img create -q -f \(format) image \(size) && "
                    + "for place in 4000k 8k 100k; do qemu-io -f \(driver) -c \"write -P 9 $place 4k\" image; done", in: folder)
            let found = try await Self.content(of: folder + "/image", unpackingIn: folder).disk
            #expect(found.count { $0 == 9 } == 3 * 4_096 && found.count == size)
        }
    }

    @Test(
        "A file of a package is compared with its manifest while it is read",
        arguments: ["raw", "vmdk", "vmdk -o subformat=streamOptimized"])
    func checksums(format: String) async throws {
        try await Self.withFolder { folder in
            try await Self.run(
                "qemu-img convert -f raw -O \(format) disk.raw web.vmdk && echo '<Envelope/>' >web.ovf && "
                    + "sha256sum --tag web.vmdk web.ovf >web.mf && tar -cf web.ova web.ovf web.mf web.vmdk && gzip -k web.ova && "
                    + "gzip -k web.vmdk && sha1sum <web.vmdk.gz | cut -c1-40 >packed", in: folder)
            for path in ["web.ova", "web.ova/web.vmdk", "web.ova.gz"] {
                #expect(try await Self.content(of: folder + "/" + path, unpackingIn: folder).disk == Self.disk)
            }
            let digits = try String(contentsOfFile: folder + "/packed", encoding: .utf8).trimmingCharacters(in: .whitespacesAndNewlines)
            for (right, digits) in [(true, digits), (false, String(digits.reversed()))] {
                let checksum = FileChecksum(.sha1, digits: digits)
                do throws(ImageProblem) {
                    _ = try await DiskImage.open(folder + "/web.vmdk.gz", checksum: checksum, unpackingIn: folder)
                    #expect(right)
                } catch { #expect(!right && error.description.contains("is damaged")) }
            }
            // A byte of what the disk holds; the image is as well-formed as before.
            try await Self.run(
                "place=$(grep -abo BBBB web.ova | head -n1 | cut -d: -f1); "
                    + "printf X | dd of=web.ova bs=1 seek=${place:-$(($(stat -c %s web.ova) - 20000))} conv=notrunc status=none",
                in: folder)
            for path in ["web.ova", "web.ova/web.vmdk"] { try await Self.refuses(folder + "/" + path, "web.vmdk is damaged") }
        }
    }

    /// Two parts of one disk, written by QEMU as two disks.
    @Test("A disk in several parts is joined", arguments: ["monolithicFlat", "twoGbMaxExtentSparse", "twoGbMaxExtentFlat"])
    func parts(form: String) async throws {
        try await Self.withFolder { folder in
            let script = """
                head -c 3M disk.raw >a.raw && tail -c +$((3 * 1048576 + 1)) disk.raw >b.raw && truncate -s 2M b.raw
                for part in a b; do qemu-img convert -f raw -O vmdk -o subformat=\(form) $part.raw $part.vmdk || exit; done
                grep -av ^RW a.vmdk | tr -d '\\0' >"my disk.vmdk" && cat a.vmdk b.vmdk | tr -d '\\0' | grep -a ^RW >>"my disk.vmdk"
                """
            try await Self.run(script, in: folder)
            #expect(try await Self.content(of: folder + "/my disk.vmdk", unpackingIn: folder).disk == Self.disk)
            let data = form == "monolithicFlat" ? "b-flat.vmdk" : form == "twoGbMaxExtentFlat" ? "b-f001.vmdk" : "b-s001.vmdk"
            try await Self.run("sha256sum --tag *.vmdk >disk.mf", in: folder)
            #expect(try await Self.content(of: folder + "/my disk.vmdk", unpackingIn: folder).disk == Self.disk)
            try await Self.run("printf X | dd of=\(data) bs=1 seek=$(($(stat -c %s \(data)) - 9)) conv=notrunc status=none", in: folder)
            try await Self.refuses(folder + "/my disk.vmdk", "\(data) is damaged")
            try await Self.run("rm disk.mf; truncate -s 70000 \(data)", in: folder)
            try await Self.refuses(folder + "/my disk.vmdk", "is truncated")
        }
    }

    private static func refuses(_ path: String, _ words: String) async throws {
        let problem = await #expect(throws: ImageProblem.self) { () async throws in
            _ = try await content(of: path, unpackingIn: FileManager.default.temporaryDirectory.path)
        }
        #expect(problem?.description.contains(words) == true, "\(problem.map(\.description) ?? "nothing")")
    }

    /// A header that names another file would have a node show its own files to a guest.
    @Test(
        "An image that needs another file is refused, with the cure",
        arguments: [
            ("qemu-img create -q -f qcow2 -b disk.raw -F raw image", "depends on a backing image, disk.raw. To merge it"),
            ("qemu-img create -q -f qed -b disk.raw -F raw image", "depends on a backing image"),
            ("qemu-img create -q -f qcow2 -o data_file=other.raw image 5M", "stores its data in an external file"),
            (
                "qemu-img convert -f raw -O vmdk -o subformat=twoGbMaxExtentSparse disk.raw i.vmdk; mv i.vmdk image; rm i-s001.vmdk",
                "is not in the same directory"
            ),
            // Whoever writes the text must not choose which files of the node are read.
            (
                "printf '# Disk DescriptorFile\nparentCID=ffffffff\nRW 8 FLAT \"disk.raw\" 0\n' >image; truncate -s 512 image",
                "is only a disk descriptor"
            ),
            (
                "printf '# Disk DescriptorFile\nparentCID=ffffffff\nRW 8 FLAT \"../x.vmdk\" 0\n' >image; truncate -s 512 image",
                "is only a descriptor"
            ),
            (
                "qemu-img convert -f raw -O vmdk -o subformat=twoGbMaxExtentSparse disk.raw i.vmdk; mv i-s001.vmdk image",
                "is one part of a disk"
            ),
            (
                "qemu-img create -q -f vmdk base.vmdk 5M; qemu-img create -q -f vmdk -b base.vmdk -F vmdk image",
                "depends on a backing image"
            ),
        ])
    func others(command: String, words: String) async throws {
        try await Self.withFolder { folder in
            try await Self.run(command, in: folder)
            try await Self.refuses(folder + "/image", words)
        }
    }

    @Test(
        "What is no image is refused at once",
        arguments: [
            (": >image", "is empty"), ("mkdir image", "is a directory"), ("mkfifo image", "is not a regular file"),
            ("true", "cannot be read: No such file"),
            ("printf 'PK\\003\\004zip' >image", "Unpack it with `unzip"),
            ("gzip -c disk.raw | head -c 3000 >image", "cannot be unpacked"),
            // A table larger than any disk needs, and one that points past the end.
            (
                "qemu-img create -q -f qcow2 image 5M; printf '\\377\\377\\377\\377' | dd of=image bs=1 seek=36 conv=notrunc status=none",
                "qcow2"
            ),
            ("qemu-img convert -f raw -O qcow2 disk.raw image; truncate -s 70000 image", "damaged or incomplete"),
            // A partition table for 16 MiB.
            (
                "(head -c 512 /dev/zero; printf 'EFI PART'; head -c 40 /dev/zero; printf '\\377\\177'; head -c 5M /dev/zero) >image",
                "at least 16777216 bytes"
            ),
            (
                "truncate -s 32M disk && printf 'start=2048, size=63488, type=83' | sfdisk -q disk && head -c 20M disk >image",
                "at least 33554432 bytes"
            ),
            ("cp disk.raw image && echo 'SHA2-256(image)= 12ab' >web.mf", "only 4 of 64 digits"),
            (
                "cp disk.raw image && openssl dgst -sha256 image >Web.Mf && printf x | dd of=image bs=1 seek=9000 conv=notrunc status=none",
                "is damaged"
            ),
        ])
    func nothing(command: String, words: String) async throws {
        try await Self.withFolder { folder in
            try await Self.run(command, in: folder)
            try await Self.refuses(folder + "/image", words)
        }
    }

    @Test(
        "What it is is told by its first bytes, and a VHD of fixed size by its last",
        arguments: [
            (.qcow2, "QFI\u{fb}\0\0\0\u{3}", ""), (.vmdk, "KDMV\u{1}", ""), (.vhd, "conectix", ""), (.vhd, "", "conectix"),
            (.zip, "PK\u{3}\u{4}", ""),
            (.gzip, "\u{1f}\u{8b}\u{8}", ""), (.raw, "\u{1f}\u{8b}\u{c4}", ""), (.raw, "", ""), (.raw, "\u{eb}\u{63}\u{90}", ""),
            (.raw, "PK", ""),
        ] as [(ImageKind, String, String)])
    func kinds(kind: ImageKind, head: String, tail: String) {
        #expect(ImageKind(head: head.unicodeScalars.map { UInt8($0.value) }, tail: Array(tail.utf8)) == kind)
    }
}
