import Foundation
import Lab
import Testing

@testable import ClusterTesting

/// Runs `apus apply`, `apus export` and the Ansible collection against a two-node cluster.
@Suite(.serialized, .enabled(if: geteuid() == 0, "The lab needs root."))
struct ApplyLabTests {
    private static let ansible = Checkout.url("Ansible").path

    @Test("every field is idempotent and survives an export", .timeLimit(.minutes(15)))
    func fields() async throws {
        try await ShellLab.with { shell in
            for node in 0...1 { try await shell.run("ip link add spare0 type veth peer name spare1; ip link set spare1 up", on: node) }
            try await shell.run("for name in media virtio-win; do head -c 2M /dev/urandom >$name.img; apus image add $name.img; done")
            let fields = try String(contentsOf: Checkout.url("Tests/ApplyTests/fields.yaml"), encoding: .utf8)
            for document in fields.replacing("/REPOSITORY", with: shell.folder + "/backups").split(separator: "\n")
            where document.first == "-" {
                // Each document omits the settings of the previous one.
                let command = Self.apply(String(document)) + " --accept-loss filters,firewall,secure-boot,tpm --yes"
                #expect(try await shell.run(command).contains(": done"), "\(document)")
                try await shell.run("apus apply f.yaml --check; apus export | apus apply - --check --prune --all")
            }
            try await shell.run("apus export out; sed 's/$/\\r/' out/vms/vm.yaml | iconv -t UTF-16 >out/VM.YML; rm out/vms/*")
            try await shell.run("apus apply out --check; apus apply out --prune --all --check && exit 1; test $? = 3; apus vm show dc")
            #expect(try await shell.run("apus apply out --prune --all --yes").contains("Delete VM dc: done"))

            // Free space is not part of the plan, so this step fails when it runs.
            let tooLarge = "{name: big, memory: 64M, disks: [{name: a, size: 9T}]}\n--- {name: vm, state: absent}"
            try await shell.refuse(Self.apply(tooLarge) + " --yes", with: "Delete VM vm: skipped")
        }
    }

    @Test("concurrent creations stop after a failure, and share no MAC address", .timeLimit(.minutes(10)))
    func concurrentCreations() async throws {
        try await ShellLab.with { shell in
            func documents(tooLarge: Int?) -> String {
                (1...100).map { "{name: vm\($0), memory: 64M, disks: [{name: a, size: \($0 == tooLarge ? "9T" : "1M")}]}" }
                    .joined(separator: "\n--- ")
            }
            try await shell.refuse(Self.apply(documents(tooLarge: 20)), with: "Create VM vm100: skipped")
            try await shell.run("for n in $(seq 19); do apus vm show vm$n; done; ! apus vm show vm20")
            try await shell.run(Self.apply(documents(tooLarge: nil)) + "; apus apply f.yaml --check")

            let twin = "memory: 64M, disks: [{name: a, size: 1M}], networks: [{name: a, bridge: br0, mac: 52:54:00:12:34:56}]"
            try await shell.run("for n in 1 2 3 4; do echo \"{name: twin$n, \(twin)}\" >$n.yaml; apus vm create $n.yaml & done; wait")
            #expect(try await shell.run("apus vm list").ranges(of: "twin").count == 1)
        }
    }

    @Test("a step needs the same permissions as its endpoint, and a rejected plan changes nothing", .timeLimit(.minutes(10)))
    func permissions() async throws {
        try await ShellLab.with { shell in
            let base = "memory: 64M, disks: [{name: a, size: 4M}]"
            let web = "name: web, \(base), tags: shop, cloudInit"
            try await shell.run(Self.apply("{\(web): {userData: \"#!/bin/secret\"}}\n--- {name: hidden, \(base)}"))
            for user in ["rita --role reader", "otto --role operator", "tom --role operator --tag shop"] { try await Self.add(user, shell) }
            let before = try await shell.run("apus export")
            let allowed = "{\(web): {}, vcpus: 2}"
            let rejected = [
                ["rita", "", "requires the role operator"],
                ["otto", "{kind: network, name: lan}", "f.yaml:2: Create network lan: This operation requires the role administrator"],
                ["otto", "{kind: rule-set, name: web}", "Create rule set web: This operation requires the role administrator"],
                ["otto", "{kind: backup-plan, name: b, repository: \(shell.folder)/b}", "requires the role administrator"],
                ["otto", "{name: new, \(base), image: \(shell.folder)/f.yaml}", "specify a file on a node"],
                ["otto", "{name: hidden, \(base), firmware: {kernel: \(shell.folder)/f.yaml}}", "specify a file on a node"],
                ["otto", "{name: new, \(base), tags: shop}", "add or remove the tag shop"],
                ["otto", "{name: hidden, \(base), tags: shop}", "add or remove the tag shop"],
                ["tom", "{name: hidden, \(base)}", "Create VM hidden: Permission denied"],
                ["tom", "{name: hidden, state: running}", "There is no VM hidden"],
                ["tom", "{kind: rule-set, name: web, state: absent}", "Permission denied"],
                ["tom", "{kind: network, name: lan, state: absent}", "Permission denied"],
            ]
            for row in rejected { try await shell.refuse(Self.apply("\(allowed)\n--- \(row[1])") + Self.remote(row[0]), with: row[2]) }
            let tom = Self.remote("tom")
            try await shell.refuse(Self.apply("{name: web, \(base)}") + tom, with: "not allowed to change the tags")
            try await shell.refuse(Self.apply("{name: web, policy: {priority: high}}") + tom, with: "Permission denied")
            try await shell.refuse(Self.apply("{name: web, state: absent}") + tom, with: "Permission denied")
            #expect(try await shell.run("apus export") == before)

            try await shell.run(Self.apply(allowed) + tom)
            let export = try await shell.run("apus export" + tom)
            #expect(export.contains("vcpus: 2") && !export.contains("hidden") && !export.contains("secret"))
            try await shell.run("apus vm show web --json | grep secret; apus events | grep -w tom | grep web")
        }
    }

    @Test("Ansible manages a running VM and finds its address", .timeLimit(.minutes(10)))
    func ansible() async throws {
        try await ShellLab.with { shell in
            try await shell.lab.guest().makeImage(at: shell.folder + "/guest.img", options: [])
            try await Self.add("ansible --role operator", shell)
            try await shell.run(
                """
                apus image add guest.img
                export LC_ALL=C.UTF-8 PYTHONDONTWRITEBYTECODE=1 ANSIBLE_HOME=$PWD/home ANSIBLE_REMOTE_TMP=$PWD/home
                export APUS_URL=https://10.71.0.2:7061 APUS_TOKEN=$(cat ansible/token) APUS_CA_PATH=$PWD/ansible/ca-cert.pem
                export ANSIBLE_COLLECTIONS_PATH=\(Self.ansible)
                ansible-playbook -i \(Self.ansible)/tests/apus.yml \(Self.ansible)/tests/playbook.yml
                """)
        }
    }

    private static func apply(_ text: String) -> String { "cat >f.yaml <<'END'\n\(text)\nEND\napus apply f.yaml" }
    private static func remote(_ user: String) -> String { " --node 10.71.0.1 --identity \(user)" }

    /// Adds a user, and saves a token in the directory with the user's name.
    private static func add(_ arguments: String, _ shell: ShellLab) async throws {
        let name = arguments.prefix { $0 != " " }
        try await shell.run("echo 'a long test phrase' >password; apus user add \(arguments) --password-file password")
        try await shell.run("apus user token \(name) test --directory \(name)")
    }
}
