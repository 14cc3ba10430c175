import ClusterModel

extension ReceiverName: Described { public static var schema: Schema { .operatorName } }
extension Webhook: Described {
    public static var notes: [String: Note] {
        [
            "url": .init(.text(pattern: "^https?://.+$"), "URL that receives each event, with its cluster and node, as a POST request."),
            "secret": "Secret for signing requests: the apus-signature header contains the HMAC-SHA256 of the body.",
        ]
    }
}
extension MailSettings.Encryption: Described { public static var schemaName: String? { "MailEncryption" } }
extension MailSettings: Described {
    public static var notes: [String: Note] {
        [
            "server": "Host name or IP address.",
            "port": .init(.integer(minimum: 1)),
            "encryption": "Use starttls to upgrade the connection after it is opened, or tls to encrypt it from the start.",
            "recipients": "1 to 20",
        ]
    }
}
extension NotificationReceiver: Described {
    public static var notes: [String: Note] {
        [
            "leastSeverity": "Minimum severity of the events to send.",
            "channel": .init(
                .oneOf([.object([Schema.property("webhook", Webhook.self)]), .object([Schema.property("mail", MailSettings.self)])])),
        ]
    }
}
extension ReceiverStatus: Described {
    public static var notes: [String: Note] {
        [
            "receiver": "The receiver, without its secret or password.",
            "hasSecret": "Whether a secret or password is set. Its value is never returned.",
            "sentUpTo": "Events up to this ID were sent, or occurred before the receiver was added.",
            "problem": "Why delivery to the receiver has been failing.",
        ]
    }
}
extension SetReceiverRequest: Described {
    public static var notes: [String: Note] {
        [
            "receiver": "Replaces any receiver with the same name.",
            "keepsSecret": "Keep the current secret or password. Allowed only if the destination does not change.",
        ]
    }
}
extension ReceiverAnswer: Described {
    public static var notes: [String: Note] {
        [
            "node": "Node that sent the test.",
            "answer": "Response of the receiver. Absent if it did not accept the test.",
        ]
    }
}
