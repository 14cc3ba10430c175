import ClusterAPI
import ClusterModel
import Foundation
import Lab
import NodeClient
import Testing

@testable import ClusterTesting

/// Goal: an administrator can follow the manual's page on encryption, and no key leaves the nodes.
@Suite(.serialized, .enabled(if: geteuid() == 0, "The lab needs root."))
struct EncryptionCommandTests {
    @Test("Keys, conversion, the volume policy, apply, import, restore and recovery", .timeLimit(.minutes(10)))
    func commands() async throws {
        try await ShellLab.with(csvGiB: 2) { shell in
            try await shell.createMachine("web", mebibytes: 4)
            try await shell.createMachine("thin", mebibytes: 4, isThin: true)
            try await shell.run("apus backup add nightly web --to nas --no-verify; apus vm backup web")
            try await checkRefusalsWithoutKey(shell)
            try await createKey(shell)
            try await convertAndSetPolicy(shell)
            try await createEncryptedVMs(shell)
            for name in ["web", "thin"] { try await recoverWithoutApus(name, shell) }
            try await rotateKey(shell)
        }
    }

    @Test("A new node and a restored cluster start the VM, and nothing that Apus publishes has a key", .timeLimit(.minutes(10)))
    func keysStayOnNodes() async throws {
        try await ShellLab.with(csvGiB: 2) { shell in
            try await shell.run(
                """
                apus encryption key create --output prod.key; apus node evict n2 --yes
                echo '{name: db, memory: 32 MiB, firmware: { kernel: \(try await StepGuest.kernel(in: shell.lab)) },
                  disks: [{name: root, size: 8 MiB}, {name: data, size: 8 MiB, thin: true}]}' >db.yaml
                apus vm create db.yaml --encrypted; apus vm start db
                """)
            let guest = StepGuest("db", in: shell.lab)
            let first = try await guest.nextLine()
            let token = try await shell.lab.nodes[1].client.call(Endpoints.makeToken, body: TokenRequest()).token
            try await shell.run("apus node add \(token) --skip-validation; apus vm migrate db --to n2")
            #expect(try await guest.nextLine().boot == first.boot)
            try await shell.run("apus vm stop db; apus vm start db --on n2")
            let last = try await guest.nextLine()
            #expect(last.step > first.step)
            try await expectNoSecrets(of: "db", shell)

            try await shell.run("apus vm stop db; apus cluster backup saved.json; apus cluster destroy lab --yes")
            try await shell.run("apus cluster create new --nodes n1 --skip-validation --from-backup saved.json --former-nodes-are-off")
            try await shell.refuse("apus vm start db", with: "apus encryption key import")
            #expect(try await shell.run("{ cat prod.key; echo; } | apus encryption key import -").contains("used by 1 VM."))
            try await shell.run("apus vm start db")
            #expect(try await guest.nextLine().step > last.step)
        }
    }

    private func checkRefusalsWithoutKey(_ shell: ShellLab) async throws {
        try await shell.run("echo '{name: new, memory: 64 MiB, encrypted: true, disks: [{name: root, size: 4 MiB}]}' >new.yaml")
        let commands = [
            "vm encrypt web", "disk encryption csv1 required", "apply new.yaml --plan", "vm create new.yaml",
            "vm import $PWD/web.img --encrypted --yes", "backup restore web --as copy --encrypted --stopped",
        ]
        for command in commands { try await shell.refuse("apus \(command)", with: "apus encryption key create") }
        #expect(try await verdict(shell) == "not-applicable")
    }

    private func createKey(_ shell: ShellLab) async throws {
        try await shell.refuse("apus encryption key create --output missing/prod.key", with: "No such file or directory")
        try await shell.refuse("apus encryption key import web.yaml", with: "does not contain a key")
        #expect(try await shell.client.call(Endpoints.encryptionStatus).keys.isEmpty)
        try await shell.run("apus encryption key create --output prod.key; cp prod.key saved.key")
        try await shell.refuse("apus encryption key create --output prod.key", with: "already exists")
        #expect(try await shell.run("cmp prod.key saved.key; stat -c '%a %s' prod.key") == "600 64\n")
        try await shell.run("apus encryption status | grep \"^$(sha256sum prod.key | cut -c1-16)  current\"", on: 1)
        #expect(try await verdict(shell) == "pass")
    }

    private func convertAndSetPolicy(_ shell: ShellLab) async throws {
        try await shell.refuse("apus disk encryption csv1 required", with: "thin, web")
        try await shell.refuse("{ cat web.yaml; echo 'encrypted: true'; } | apus apply -", with: "apus vm encrypt web")
        try await shell.run("apus vm encrypt web; apus vm encrypt thin; apus disk encryption csv1 required", on: 1)
        try await shell.run("apus vm show web | grep '^Encryption *LUKS'; apus disk list | grep 'require encryption: csv1'")
        try await shell.refuse("apus vm decrypt web --yes", with: "requires encryption")
        try await shell.run("apus disk encryption csv1 optional")
        try await shell.refuse("echo n | apus vm decrypt web", with: "was not decrypted")

        // An omitted field keeps the value, and an export can be applied.
        try await shell.run(
            "apus apply web.yaml --yes; apus export >all.yaml; grep -q 'encrypted: true' all.yaml; apus apply all.yaml --yes")
        try await shell.refuse("{ cat web.yaml; echo 'encrypted: false'; } | apus apply -", with: "apus vm decrypt web")
        try await expectEncrypted("web", shell)
    }

    private func createEncryptedVMs(_ shell: ShellLab) async throws {
        try await shell.run(
            """
            apus apply new.yaml --yes; qemu-img convert -O vhdx web.img file.vhdx
            apus vm import $PWD/file.vhdx --memory 64MiB --firmware bios --encrypted --yes
            apus vm import $PWD/file.vhdx --name queued --memory 64MiB --firmware bios --encrypted --yes --detach; apus import wait queued
            apus backup restore web --as copy --encrypted --stopped
            """)
        for name in ["new", "file", "queued", "copy"] { try await expectEncrypted(name, shell) }
        try await shell.run("apus vm backup copy $PWD/plain --plaintext; cmp web.img plain/copy-root.img")
        try await shell.run("for vm in new file queued copy; do apus vm delete $vm --yes --purge; done")
    }

    /// Runs the recovery commands of the manual on the partitions of the volume.
    private func recoverWithoutApus(_ name: String, _ shell: ShellLab) async throws {
        let machine = try await shell.client.machine(VMName(name)).machine
        try await LabVolumes(shell.lab).read(machine.extents(of: "root")).write(to: URL(filePath: shell.folder + "/disk.luks"))
        try await shell.run(
            """
            cryptsetup open --test-passphrase --key-file prod.key disk.luks
            qemu-img convert --object secret,id=key,file=prod.key --image-opts driver=luks,key-secret=key,file.filename=disk.luks -O raw disk.img
            qemu-img compare -F raw disk.img \(name).img
            """)
    }

    private func rotateKey(_ shell: ShellLab) async throws {
        let remove = "apus encryption key remove $(sha256sum prod.key | cut -c1-16) --yes"
        try await shell.run("apus encryption key create --output next.key; apus vm encrypt web")
        try await shell.refuse(remove, with: "used by thin")
        try await shell.refuse("apus encryption key remove $(cat prod.key)", with: "16 hexadecimal digits")
        try await shell.run("apus vm decrypt thin --yes; \(remove); apus vm decrypt web --yes")
        for name in ["web", "thin"] { try await shell.compare(name, with: name) }
    }

    /// Searches replies, logs, command lines, support bundles and the witness for the key and for the passphrase of a running VM.
    private func expectNoSecrets(of name: String, _ shell: ShellLab) async throws {
        let encryption = try #require(await shell.client.machine(VMName(name)).machine.encryption)
        try await LabVolumes(shell.lab).read(shell.client.machine(VMName(name)).machine.extents(of: "root"))
            .write(to: URL(filePath: shell.folder + "/disk.luks"))
        // cryptsetup confirms that this is the passphrase.
        try await shell.run(
            """
            printf \(encryption.nonce.uuidString) | openssl dgst -sha256 -r -hmac $(cat prod.key) | head -c 64 >passphrase
            cryptsetup open --test-passphrase --key-slot 0 --key-file passphrase disk.luks
            { cat prod.key; echo; cat passphrase; echo; } >secrets; mkdir published
            for list in 'encryption status' 'vm show \(name)' 'vm list' 'disk list' 'cluster status' events tasks audit; do
              apus $list --json >>published/replies
            done
            apus export >>published/replies; apus cluster backup published/cluster.json
            """)
        for (index, node) in shell.lab.nodes.enumerated() {
            try await shell.run(
                "apus support bundle bundle\(index).tar.gz; tar xOf bundle\(index).tar.gz >published/bundle\(index)", on: index)
            try Data(contentsOf: URL(filePath: node.serviceLog)).write(to: URL(filePath: "\(shell.folder)/published/log\(index)"))
        }
        let id = try await shell.client.machine(VMName(name)).machine.definition.id
        let qemu = try #require(shell.lab.nodes[1].processes(of: id).first)
        for file in ["cmdline", "environ"] {
            try Data(contentsOf: URL(filePath: "/proc/\(qemu)/\(file)")).write(to: URL(filePath: "\(shell.folder)/published/\(file)"))
        }
        try FileManager.default.copyItem(atPath: shell.lab.backingFile(lun: 1), toPath: shell.folder + "/published/witness")
        try await shell.run("grep -q \(encryption.key) published/replies; grep -aq luks published/cmdline")
        #expect(try await shell.run("grep -rlF -f secrets published || test $? = 1").isEmpty)
    }

    private func expectEncrypted(_ name: String, _ shell: ShellLab) async throws {
        #expect(try await shell.client.machine(VMName(name)).machine.encryption != nil, "\(name)")
    }

    /// Runs the validation test, and returns its verdict.
    private func verdict(_ shell: ShellLab) async throws -> String {
        try await shell.run("apus validate --tests storage/encryption --json 2>validation.log | jq -j '.results[0].verdict'")
    }
}
