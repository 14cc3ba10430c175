import ClusterModel

extension ReceiverName: Described { public static var schema: Schema { .operatorName } }
extension Webhook: Described { public static var notes: [String: Note] { ["url": .init(.text(pattern: "^https?://.+$"))] } }
extension MailSettings.Encryption: Described { public static var schemaName: String? { "MailEncryption" } }
extension MailSettings: Described { public static var notes: [String: Note] { ["port": .init(.integer(minimum: 1))] } }
extension NotificationReceiver: Described {
    public static var notes: [String: Note] {
        [
            "channel": .init(
                .oneOf([.object([Schema.property("webhook", Webhook.self)]), .object([Schema.property("mail", MailSettings.self)])]))
        ]
    }
}
