import ClusterAPI
import ClusterModel
import Foundation
import NodeContext
import Validation
import ValidationReport

extension MembershipService {
    /// What the history of a cluster says of the validation before a change.
    nonisolated func note(of validation: PriorValidation?, before what: String, isOptional: Bool = false) -> EventNote {
        guard let id = validation?.run else {
            let how = validation == nil ? "without validation" : "with validation skipped (--skip-validation)"
            return EventNote(node: nil, severity: isOptional ? .information : .warning, cause: nil, sentence: "\(what) \(how).")
        }
        do {
            let verdict = RunVerdict(try configuration.reports.load(id.uuidString).run)
            return EventNote(
                node: nil, severity: verdict.verdict == .failure ? .warning : .information, cause: nil,
                sentence:
                    "\(what) after validation \(id.uuidString.prefix(8).lowercased()) (report on \(configuration.node)): "
                    + "\(verdict.sentence).")
        } catch {
            return EventNote(
                node: nil, severity: .warning, cause: "\(error)",
                sentence: "\(what) after validation \(id.uuidString.prefix(8).lowercased()), whose report is not on \(configuration.node).")
        }
    }
}
