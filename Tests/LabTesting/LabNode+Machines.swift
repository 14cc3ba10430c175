import ClusterModel
import Foundation
import Lab

extension LabNode {
    /// The QEMU processes of a machine on this node.
    public func processes(of machine: UUID) -> [Int32] {
        let id = Data(machine.uuidString.lowercased().utf8)
        return member.processes(named: "qemu-system-x86_64").filter { process in
            let arguments = FileManager.default.contents(atPath: "/proc/\(process)/cmdline") ?? Data()
            return arguments.range(of: id) != nil
        }
    }

    /// Where the node service keeps the sockets and logs of a machine's QEMU.
    public func folder(of machine: VMName) -> String { runtimeFolder + "/machines/\(machine)" }

    /// Makes what is here of a machine as earlier versions had it, when all machines of a node ran as one user. Its QEMU must have ended, and the
    /// service stand still. Who starts QEMU as that user adds ``commonUser``.
    public func giveToCommonUser(_ machine: VMName, _ id: UUID) async throws {
        let script = #"""
            cd "/run/apus/machines/$0"
            chown --from="$(stat -c %u serial.log)" apus-qemu *
            chgrp apus-qemu .
            exports=/run/apus/diskd/exports/$1.json
            [ ! -f "$exports" ] || sed -i -E 's/"user":[0-9]+,?//g; s/,}/}/g' "$exports"
            """#
        try await check(["sh", "-euc", script, "\(machine)", id.uuidString.lowercased()])
    }
    /// The user, who may open the machine's taps although they are not its own here.
    public static let commonUser =
        "setpriv --reuid apus-qemu --regid apus-qemu --init-groups --no-new-privs --inh-caps +net_admin --ambient-caps +net_admin"

    /// Makes the next migration that leaves this node wait in a phase, until the answer is released.
    public func hold(_ phase: String) throws -> HeldPhase {
        let folder = runtimeFolder + "/hold"
        try FileManager.default.createDirectory(atPath: folder, withIntermediateDirectories: true)
        let file = folder + "/" + phase
        guard FileManager.default.createFile(atPath: file, contents: nil) else { throw Unexpected("\(file) cannot be made.") }
        return HeldPhase(file: file)
    }
}

/// A phase in which migrations wait.
public struct HeldPhase: Sendable {
    let file: String
    public func release() throws {
        if FileManager.default.fileExists(atPath: file) { try FileManager.default.removeItem(atPath: file) }
    }
}
