import Lab
import LabTesting

extension Lab {
    /// Runs `Lab/faults/reserve.c` against the LUN of the first volume, independently of Apus, and returns its output.
    @discardableResult
    func reserve(_ action: String, on node: LabNode) async throws -> String {
        let (user, secret) = sanCredentials
        let url = "iscsi://\(user)%\(secret)@\(LabNetwork.sanAddress)/\(sanTarget)/2"
        let script = #"[ -x /run/apus/reserve ] || cc -o /run/apus/reserve "$0" -liscsi; exec /run/apus/reserve "$@""#
        let result = try await node.exec(
            ["sh", "-ec", script, tools.scripts + "/faults/reserve.c", "iqn.2025-01.io.apus.lab:\(node.name)", url, action])
        guard result.isSuccess else { throw Unexpected("reserve \(action) failed on \(node.name): \(result.errors)") }
        return result.output
    }

    /// Returns the keys with which nodes may write to the first volume.
    func registeredKeys(seenFrom node: LabNode) async throws -> Set<Substring> {
        Set(try await reserve("keys", on: node).split(separator: "\n"))
    }
}
