import ClusterAPI
import ClusterModel
import ClusterRules
import Foundation
import Membership
import NodeContext

/// Codes besides passwords. That each is good once is decided by the log, like everything on which all nodes have to agree.
extension UserService {
    public func setSecondFactor(of name: UserName, _ request: SecondFactorRequest) async throws(APIError) -> RecoveryWords {
        guard let (factor, words) = SecondFactor.make(key: request.key, code: request.code, at: Date()) else {
            throw error(.invalid, "The code does not match this key. Check that the clocks of your phone and of \(node) are correct.")
        }
        try await changeUser(UserChange(name: name, secondFactor: .set(factor: factor)))
        return RecoveryWords(words: words)
    }

    public func removeSecondFactor(of name: UserName) async throws(APIError) {
        try await changeUser(UserChange(name: name, secondFactor: .remove))
    }

    public func accepts(_ code: String?, of name: UserName) async throws(APIError) -> Bool {
        guard let factor = try await knownUsers()[name]?.secondFactor else { return true }
        guard let code, !code.isEmpty else {
            throw error(.codeNeeded, "Enter the current code from your authenticator app, or a recovery code.")
        }
        guard let proof = factor.proof(in: code, at: Date()) else { return false }
        guard member != nil else {
            var isTaken = false
            try changeLocalUsers { (users) throws(CommandRejection) in isTaken = users[name]?.secondFactor?.take(proof) ?? false }
            return isTaken
        }
        switch await context.engine.submit(.takeProof(user: name, proof: proof), requestedBy: name.rawValue).outcome {
        case .applied: return true
        case .rejected: return false
        case .notTaken(let reason), .unknown(let reason):
            throw error(
                .unreachable,
                "Two-factor authentication requires quorum, so that each code can be used only once. "
                    + "As root on a node, you can run this without a code: apus cluster status. \(reason)"
            )
        }
    }
}
