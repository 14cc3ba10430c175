import DiskImages
import Foundation
import TestSupport
import Testing

/// Goal: files come out of the file systems that guests have, read by somebody without privileges.
@Suite(
    "Files on a guest's disks", .timeLimit(.minutes(15)),
    .enabled(if: geteuid() == 0 && access("/usr/bin/guestfish", X_OK) == 0, "Needs root, and guestfish, which `make test ALL=1` installs."))
struct GuestFilesTests {
    private static let nobody: UInt32 = 65_534

    /// A Linux on ext4 whose /var is XFS in LVM, and a partition of NTFS beside it.
    private static let making = """
        part-init /dev/sda gpt : part-add /dev/sda p 2048 131071 : part-add /dev/sda p 131072 262143 : part-add /dev/sda p 262144 -2048 :
        mkfs ext4 /dev/sda1 : mkfs ntfs /dev/sda2 : pvcreate /dev/sda3 : vgcreate vg /dev/sda3 : lvcreate var vg 320 : mkfs xfs /dev/vg/var :
        mount /dev/sda1 / : mkdir /bin : mkdir /var : mkdir-p /etc/nginx : write /etc/nginx/nginx.conf worker : write /etc/debian_version 12 :
        write /etc/fstab /dev/sda1\t/\text4\tdefaults\n/dev/vg/var\t/var\txfs\tdefaults\n : mount /dev/vg/var /var : write /var/log night :
        touch /etc/nginx/<b>"a\nb"|\\ : ln-s /etc/nginx /etc/link : mkdir /many : fill-dir /many 30 :
        umount-all : mount /dev/sda2 / : write /letter.txt anna
        """

    @Test("ext4, XFS in LVM and NTFS; listings, and an error that lists the file systems")
    func copy() async throws {
        let (files, folder) = (FileManager.default, "/tmp/apus-files-\(UUID().uuidString.prefix(8))")
        defer { try? files.removeItem(atPath: folder) }
        for name in ["scratch", "out"] {
            try files.createDirectory(atPath: "\(folder)/\(name)", withIntermediateDirectories: true)
            try #require(chown("\(folder)/\(name)", Self.nobody, Self.nobody) == 0)
        }
        let orders = Self.making.replacing(":\n", with: ": ").split(separator: " ").map(String.init)
        let guestfish = ["env", "LIBGUESTFS_BACKEND_SETTINGS=force_tcg", "guestfish"]
        try await checkProgram(guestfish + ["--", "sparse", folder + "/disk", "512M", ":", "run", ":"] + orders, seconds: 1_800)

        let disk = try await NewImageFile.make(path: folder + "/shown", byteCount: 512 << 20, calls: FileCalls(about: folder))
        try await DiskImage.open(folder + "/disk", unpackingIn: folder).write(to: disk)
        try await ImageSocket.serve(disk, at: folder + "/disk.sock", for: Self.nobody) {
            let guest = GuestFiles(
                disks: [folder + "/disk.sock"], scratch: folder + "/scratch", user: Self.nobody, group: Self.nobody, groups: [],
                hasKVM: false)
            try await guest.open(copyingTo: folder + "/out") { reader in
                try await reader.copy(["/etc/nginx", "/var/log", "/etc/link"].compactMap(GuestPath.init), in: nil)
                try await reader.copy([#require(GuestPath("C:\\LETTER.txt"))], in: "/dev/sda2")
                let missing = await #expect(throws: GuestFiles.Failure.self) {
                    try await reader.copy([#require(GuestPath("/nothing"))], in: nil)
                }
                #expect(
                    ["/nothing", "/dev/sda2: ntfs", "/dev/vg/var: xfs"].allSatisfy { missing?.description.contains($0) == true },
                    "\(missing.debugDescription)")
            }
            try await guest.open { try await Self.checkListings(of: $0) }
        }
        #expect(try files.destinationOfSymbolicLink(atPath: folder + "/out/link") == "/etc/nginx")
        let texts = try ["nginx/nginx.conf", "log", "letter.txt"].map { try String(contentsOfFile: "\(folder)/out/\($0)", encoding: .utf8) }
        #expect(texts == ["worker", "night", "anna"])
    }

    private static func checkListings(of reader: GuestFileReader) async throws {
        func list(_ path: String, in device: String? = nil, filter: String = "", offset: Int = 0) async throws -> GuestFileReader.Page {
            try await reader.list(#require(GuestPath(path)), in: device, matching: filter, offset: offset, limit: 20)
        }
        let systems = try await reader.fileSystems().map { "\($0.device) \($0.type) \($0.mountPoint ?? "-")" }
        #expect(systems == ["/dev/sda1 ext4 /", "/dev/sda2 ntfs -", "/dev/vg/var xfs /var"])
        let linked = try await list("/etc/link").entries.map { "\($0.path) \($0.byteCount)" }
        #expect(linked == ["file:///etc/link/<b>\"a%0Ab\"|\\ 0", "/etc/link/nginx.conf 6"])
        #expect(try await list("/etc", filter: "LIN").entries.map(\.target) == [Array("/etc/nginx".utf8)])
        let rest = try await list("/many", offset: 20)
        #expect(rest.totalCount == 30 && rest.entries.count == 10)
        let missing = await #expect(throws: GuestFiles.Failure.self) { try await list("/nothing") }
        #expect(missing?.isRejection == true)
        #expect(try await list("/", in: "/dev/sda2").entries.map(\.path.description) == ["/letter.txt"])
        #expect(try await list("/var").entries.map(\.path.description) == ["/var/log"])
    }
}
