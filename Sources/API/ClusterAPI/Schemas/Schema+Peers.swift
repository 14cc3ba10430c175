extension IncomingOffer: Described { public static var notes: [String: Note] { ["layout": .init(.integer(minimum: 1))] } }
extension CapturedFrame: Described { public static var notes: [String: Note] { ["bytes": .init(.text(format: "byte"))] } }

extension ResumeRequest.Loan: Described {
    public static var schema: Schema { .choice(["begin", "end"]) }
    public static var schemaName: String? { "DiskLoan" }
}

extension BitmapDelivery: Described { public static var notes: [String: Note] { ["bytes": .init(.text(format: "byte"))] } }

extension IncomingState.Phase: Described {
    public static var schema: Schema { .choice(["waiting", "receiving", "received", "running", "failed", "unknown"]) }
    public static var schemaName: String? { "IncomingPhase" }
}
