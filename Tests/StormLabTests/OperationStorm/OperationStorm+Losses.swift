import Foundation
import Lab

@testable import ClusterTesting

extension OperationStorm {
    /// Checks with the oracle of the property test that both sites have lost only what the commands since the last check named.
    func verifyLosses() async throws {
        let script = Checkout.url("Tests/Losses").appending(path: "check_commands.py").path
        let sockets = try sites.all.map { try $0.node().apiSocket }
        let arguments = ["python3", "-B", script, directory + "/inventory"] + sockets + uncheckedCommands
        uncheckedCommands = []
        let output = try await checkProgram(arguments, seconds: 300)
        guard let count = Int(output.trimmingCharacters(in: .newlines)) else { throw Unexpected("The oracle printed no number: \(output)") }
        statistics.verified["protections and stored objects", default: 0] += count
    }
}
