import ClusterModel
import Validation

extension ValidationTestID: Described { public static var schema: Schema { .text(pattern: "^[a-z]+/[a-z0-9-]+$") } }
extension Verdict: Described {}

extension ValidationOffer: Described {
    public static var notes: [String: Note] {
        [
            "node": "Node that runs the validation.",
            "nodes": "Members of the cluster, or only this node.",
            "tests": "All available tests.",
        ]
    }
}

extension StartValidationRequest: Described {
    public static var notes: [String: Note] {
        [
            "nodes": "Nodes to validate. Empty for all nodes.",
            "tokens": "One join token for each standalone node, except the node that handles the request.",
            "tests": "Test IDs, categories, or all. Empty for all tests.",
            "disks": "Disks whose scratch areas the tests can write to. The previous contents are restored afterward.",
            "allPairs": "Test every pair of nodes. By default, each node is tested with its two neighbors in a ring.",
            "allEmptyDisks": "Also allow the tests to write to every empty shared disk.",
            "shares": "Mount points of file shares.",
            "unlessWithinSeconds": "Reuse a report of all tests for these nodes if it is not older than this.",
        ]
    }
}

extension ValidationStatus.Phase: Described { public static var schemaName: String? { "ValidationPhase" } }
extension TestProgress.State: Described { public static var schemaName: String? { "TestState" } }
extension TestProgress: Described {
    public static var notes: [String: Note] {
        [
            "verdict": "Set when the test has finished.",
            "remark": "Main finding of a test that did not pass.",
        ]
    }
}
extension ValidationStatus: Described {
    public static var notes: [String: Note] {
        [
            "unavailable": "Empty if all tests can run.",
            "cleanedUp": "Changes that were undone on the nodes.",
            "verdict": "Set when the validation has finished.",
            "sentence": "One-line summary of the result.",
            "reservation": "Limitations of the result, such as skipped or unfinished tests.",
            "problem": "Why there is no report.",
            "report": "Path of the HTML report on the node that ran the validation.",
        ]
    }
}

extension ValidationRun: Described { public static var schema: Schema { .anyObject } }

extension KeptReport: Described {
    public static var notes: [String: Note] {
        [
            "began": .init(.integer(minimum: nil), "Milliseconds since 1970."),
            "cluster": "Absent if the nodes were not in a cluster yet.",
            "sentence": "One-line summary of the result.",
            "byteCount": "Size of the JSON report.",
        ]
    }
}
extension ReportNotice: Described {
    public static var notes: [String: Note] { ["node": "Node that stores a report that other nodes might not have."] }
}

extension ProbeRequest: Described {
    public static var notes: [String: Note] { ["question": .init(.anyObject, "Input, in the format that the probe defines.")] }
}
extension ProbeReply: Described {
    public static var notes: [String: Note] { ["evidence": .init(.anyObject, "Result, in the format that the probe defines.")] }
}
extension FreeProbeRequest: Described {
    public static var notes: [String: Note] { ["secret": .init(.text(format: "byte"), "Secret from the node's join token.")] }
}
