import ClusterModel
import Foundation
import Validation

/// The report of a validation as a node tells of it, to operators and to the other members, which fetch those that they lack.
public struct KeptReport: Hashable, Sendable, Codable, Identifiable {
    public var id: UUID
    /// Milliseconds since 1970.
    public var began: WallTime
    public var nodes: [NodeName]
    /// Absent if the nodes were not in a cluster yet.
    public var cluster: ClusterName?
    public var verdict: Verdict
    /// One-line summary of the result.
    public var sentence: String
    /// Size of the JSON report.
    public var byteCount: Int
    public init(_ run: ValidationRun, byteCount: Int) {
        let line = RunVerdict(run)
        id = run.id
        began = run.began
        nodes = run.subject.nodes
        cluster = run.subject.cluster
        verdict = line.verdict
        sentence = line.sentence
        self.byteCount = byteCount
    }
}

/// A member says that it keeps a report that others may lack.
public struct ReportNotice: Hashable, Described {
    /// Node that stores a report that other nodes might not have.
    public var node: NodeName
    public init(node: NodeName) { self.node = node }
}
