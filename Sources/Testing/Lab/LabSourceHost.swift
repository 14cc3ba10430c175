import Foundation

/// A host from which tests import VMs over SSH. `Lab/source-host/serve.sh` describes it.
public struct LabSourceHost: Sendable {
    /// libvirt is real. Proxmox VE is a mock around a real QEMU.
    public enum Product: String, Sendable { case libvirt, proxmox }

    /// Contains the disks, the console logs (`NAME.log`), and the files `identity` and `known_hosts` for a client.
    public let directory: String
    private let port: Int
    private let lab: Lab?

    private var ipAddress: String { lab == nil ? "127.0.0.1" : LabNetwork.sanAddress }
    /// The host as a URL.
    public var address: String { "ssh://root@\(ipAddress):\(port)" }

    /// Runs a host while `body` runs.
    ///
    /// - Parameter lab: The lab in whose storage network the host listens, or nil for the loopback interface.
    public static func with<Value>(
        _ product: Product = .libvirt, in lab: Lab? = nil, _ body: (LabSourceHost) async throws -> Value
    ) async throws -> Value {
        let host = LabSourceHost(
            directory: "/var/tmp/apus-source-\(UUID().uuidString.prefix(8))", port: .random(in: 20_000..<30_000), lab: lab)
        try await Command.check(["mkdir", "-m", "755", host.directory])
        let script = try (lab?.tools ?? LabTools.find()).scripts + "/source-host/serve.sh"
        let words = [script, host.directory, host.ipAddress, String(host.port), product.rawValue]
        let server = try lab?.san.start(words, seconds: 14_400) ?? RunningCommand(words, seconds: 900)
        let wait = #"until [ -e "$0/ready" ]; do sleep 0.05; done"#
        var result: Result<Value, any Error>?
        do {
            if try await Command.run(["timeout", "60", "sh", "-c", wait, host.directory], seconds: 90).isSuccess {
                result = .success(try await body(host))
            }
        } catch { result = .failure(error) }
        server.terminate()
        let errors = try await server.result().errors
        try Files.remove(host.directory)
        guard let result else { throw LabError.timeout("The source host did not start. `make setup` installs its packages. \(errors)") }
        return try result.get()
    }

    /// Runs shell commands on the host, in its directory, and returns their output. They can use `Lab/source-host/bin`.
    @discardableResult
    public func run(_ script: String, seconds: Int = 120) async throws(LabError) -> String {
        try await Command.check([directory + "/run", script], seconds: seconds).trimmingCharacters(in: .whitespacesAndNewlines)
    }

    /// Allows a public key to log in.
    public func authorize(_ key: String) async throws(LabError) {
        try await Command.check(["sh", "-c", #"printf '%s\n' "$1" >>"$0/authorized_keys""#, directory, key])
    }

    /// The fingerprint of the host key.
    public func fingerprint() async throws(LabError) -> String { try await run("ssh-keygen -lf host_key.pub | cut -d ' ' -f 2") }

    /// Authorizes the first node of a lab, and confirms the host key there.
    public func connect(to lab: Lab) async throws(LabError) {
        try await authorize(lab.apus(["import", "key"]))
        _ = try await lab.apus(["import", "host", address, "--host-key", fingerprint()])
    }

    /// Defines a libvirt VM whose guest writes a journal to `NAME.raw` (vda), and 1 MiB/s to the random data in `NAME.qcow2` (vdb).
    public func defineWriter(_ name: String, guest: LabGuest, dataMiB: Int) async throws(LabError) {
        try await guest.makeImage(at: "\(directory)/\(name).raw", options: ["apus.journal=10", "apus.churn=/dev/vdb:1024"])
        try await run(
            """
            head -c 64M /dev/urandom >random
            qemu-img create -q -f qcow2 \(name).qcow2 \(dataMiB)M
            for offset in $(seq 0 64 \(dataMiB - 64)); do qemu-io -c "write -q -s random ${offset}M 64M" \(name).qcow2; done
            define-vm \(name) \(name).raw \(name).qcow2
            """, seconds: 1_800)
    }

    /// Starts such a VM, and waits until its guest writes.
    public func startWriter(_ name: String) async throws(LabError) {
        try await run("rm -f \(name).log; virsh start \(name)")
        try await GuestConsole("\(directory)/\(name).log").wait(for: "JOURNAL", seconds: 180)
    }

    /// Silently drops all SSH traffic of a host in a lab, once the host has sent this amount.
    public func cutLink(afterMiB: Int = 0) async throws(LabError) {
        let rule = "tcp sport \(port) quota over \(afterMiB << 20 + 1) bytes drop"
        try await filter("table ip source { chain output { type filter hook output priority 0; \(rule); }; }")
    }

    /// Undoes ``cutLink(afterMiB:)``.
    public func restoreLink() async throws(LabError) { try await filter("delete table ip source") }

    private func filter(_ command: String) async throws(LabError) {
        guard let lab else { throw .refused("Only a source host in a lab has a link that can be cut.") }
        _ = try await lab.san.check(["nft", command])
    }
}
