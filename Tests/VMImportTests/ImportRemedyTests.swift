import Foundation
import Testing
import VMImport

/// Goal: an administrator who follows an import's errors gets each whole disk, and keeps the source.
/// Method: the tests run the commands in the messages, and compare their results with the expected files.
@Suite(.timeLimit(.minutes(3))) final class ImportRemedyTests {
    private let root = FileManager.default.temporaryDirectory.path + "/apus-remedy-\(UUID())"
    private var directory: String { root + "/old disks, 2" }

    init() throws { try FileManager.default.createDirectory(atPath: directory, withIntermediateDirectories: true) }
    deinit { try? FileManager.default.removeItem(atPath: root) }

    private func run(_ script: String) async throws {
        let process = Process()
        process.executableURL = URL(filePath: "/bin/sh")
        process.arguments = ["-ec", "cd \"$0\"\n" + script, directory]
        let status: Int32 = try await withCheckedThrowingContinuation { continuation in
            process.terminationHandler = { continuation.resume(returning: $0.terminationStatus) }
            do { try process.run() } catch { continuation.resume(throwing: error) }
        }
        try #require(status == 0, "\(script)")
    }

    /// Runs the command of each message, and checks that the existing files stay as they are.
    private func follow(_ messages: some Sequence<String>, after prelude: String = "") async throws {
        let commands = try messages.map { try #require($0.firstMatch(of: /`([^`]*)`/), "\($0)").1 }
        let check = "find . -type f -exec md5sum {} + >../sums\n\(commands.joined(separator: "\n"))\nmd5sum --quiet -c ../sums"
        try await run(prelude + "\n" + check)
    }

    @Test("An import finds the files of a directory through a symbolic link")
    func linkedDirectory() async throws {
        try await run("mkdir export; touch export/web.ovf; ln -s export link")
        #expect(LocalFiles().files(below: directory + "/link") == [directory + "/link/web.ovf"])
    }

    private func missingImages(of description: String) throws -> [String: String] {
        try description.write(toFile: directory + "/vm", atomically: true, encoding: .utf8)
        return try MachineImport.machine(at: directory + "/vm", in: LocalFiles()).missingImages
    }

    private func domain(format: String, _ extra: String = "") -> String {
        let disks = ["a", "b"].map {
            "<disk type='file' device='disk'><driver type='\(format)'/><source file='\(directory)/\($0)/disk'/>"
                + "<target dev='vd\($0)' bus='virtio'/>\(extra)</disk>"
        }
        return "<domain><name>web</name><memory unit='MiB'>64</memory><devices>\(disks.joined())</devices></domain>"
    }

    /// Creates two disks with the same name and different data.
    private func createDisks(_ script: String) async throws {
        try await run("for disk in a b; do mkdir $disk; (cd $disk; head -c 1M /dev/urandom >expected; \(script)); done")
    }

    @Test("Each disk with a parent is merged into its own file", arguments: ["qcow2", "vmdk"])
    func chains(format: String) async throws {
        try await createDisks(
            """
            qemu-img convert -f raw -O \(format) expected base; qemu-img create -q -f \(format) -b base -F \(format) disk
            qemu-io -c 'write -q -P 7 64k 64k' disk; qemu-io -f raw -c 'write -q -P 7 64k 64k' expected
            """)
        try await follow(missingImages(of: domain(format: format)).values)
        try await run("for disk in a b; do rm $disk/base; qemu-img compare -q -f raw $disk/expected $disk/disk.merged.qcow2; done")
    }

    @Test("Encrypted disks are decrypted", arguments: ["qcow2", "raw"])
    func encryption(format: String) async throws {
        let options = format == "raw" ? "luks -o iter-time=10,key-secret=key" : "qcow2 -o encrypt.format=aes,encrypt.key-secret=key"
        try await createDisks("qemu-img convert --object secret,id=key,data=secret -f raw -O \(options) expected disk")
        try await follow(missingImages(of: domain(format: format, "<encryption format='luks'/>")).values, after: "printf secret >KEYFILE")
        try await run("for disk in a b; do qemu-img compare -q -f raw $disk/expected $disk/disk.decrypted.qcow2; done")
    }

    @Test("A raw Proxmox VE volume is copied as it is, even if the guest has written an image header to it") func proxmox() async throws {
        try await run("qemu-img create -q -f qcow2 vm-1-disk-0.lv 8M; truncate -s 1M vm-1-disk-0.lv")
        try await run("head -c 1M /dev/urandom >expected; qemu-img convert -f raw -O qcow2 expected vm-1-disk-1.qcow2.lv")
        let configuration = "memory: 64\nscsi0: lvm:vm-1-disk-0,size=1M\nscsi1: local:1/vm-1-disk-1.qcow2,size=1M\n"
        try await follow(missingImages(of: configuration).values, after: "pvesm() { echo \"$PWD/${2##*[:/]}.lv\"; }")
        try await run("qemu-img compare -q -f raw vm-1-disk-0.lv vm-1-disk-0.qcow2; qemu-img compare -q -f raw expected vm-1-disk-1.qcow2")
        #expect(try missingImages(of: configuration).isEmpty)
    }

    @Test("A compressed file is unpacked, whatever its name is", arguments: ["gzip", "xz", "zstd", "bzip2", "zip"])
    func compression(program: String) async throws {
        let pack = program == "zip" ? "bsdtar --format zip -cf web.ova vm" : "\(program) <vm >web.ova"
        try await run("head -c 4k /dev/urandom >vm; echo other >web.ova.unpacked; " + pack)
        let problem = #expect(throws: ImportProblem.self) { try MachineImport.machine(at: directory + "/web.ova", in: LocalFiles()) }
        try await follow([try #require(problem).description])
        try await run("cmp vm web.ova.2.unpacked" + (program == "zip" ? "/vm" : ""))
    }
}
