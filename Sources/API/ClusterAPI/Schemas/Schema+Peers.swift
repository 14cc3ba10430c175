import ClusterModel

extension AllocationRequest: Described {}
extension IncomingOffer: Described { public static var notes: [String: Note] { ["layout": .init(.integer(minimum: 1))] } }
extension IncomingCheck: Described {}
extension IncomingReady: Described {}
extension CapturedFrame: Described { public static var notes: [String: Note] { ["bytes": .init(.text(format: "byte"))] } }
extension ResumeRequest: Described {}

extension ResumeRequest.Loan: Described {
    public static var schema: Schema { .choice(["begin", "end"]) }
    public static var schemaName: String? { "DiskLoan" }
}

extension FenceOrder: Described {}
extension FenceReply: Described {}
extension ResumeReply: Described {}
extension FrameDelivery: Described {}
extension BitmapDelivery: Described { public static var notes: [String: Note] { ["bytes": .init(.text(format: "byte"))] } }
extension FrameReply: Described {}
extension DiscardRequest: Described {}
extension IncomingState: Described {}

extension IncomingState.Phase: Described {
    public static var schema: Schema { .choice(["waiting", "receiving", "received", "running", "failed", "unknown"]) }
    public static var schemaName: String? { "IncomingPhase" }
}

extension LinkTestReady: Described {}
