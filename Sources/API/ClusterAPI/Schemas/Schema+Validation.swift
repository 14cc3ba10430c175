import Validation

extension ValidationTestID: Described { public static var schema: Schema { .text(pattern: "^[a-z]+/[a-z0-9-]+$") } }
extension Verdict: Described {}
extension ValidationStatus.Phase: Described { public static var schemaName: String? { "ValidationPhase" } }
extension TestProgress.State: Described { public static var schemaName: String? { "TestState" } }
extension TestProgress: Described {}
extension ValidationStatus: Described {}
extension ValidationRun: Described { public static var schema: Schema { .anyObject } }
extension KeptReport: Described { public static var notes: [String: Note] { ["began": .init(.integer(minimum: nil))] } }
extension ProbeRequest: Described { public static var notes: [String: Note] { ["question": .init(.anyObject)] } }
extension ProbeReply: Described { public static var notes: [String: Note] { ["evidence": .init(.anyObject)] } }
extension FreeProbeRequest: Described { public static var notes: [String: Note] { ["secret": .init(.text(format: "byte"))] } }
