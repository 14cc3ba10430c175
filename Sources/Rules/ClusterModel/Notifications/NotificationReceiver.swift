/// The name of a receiver of notifications, unique in the cluster.
public struct ReceiverName: OperatorName {
    public let rawValue: String
    public init(unchecked rawValue: String) { self.rawValue = rawValue }
    public static var noun: String { "receiver name" }
}

/// Who is told of events outside of the cluster.
public struct NotificationReceiver: Hashable, Sendable, Codable {
    /// More would be a mailing list's work.
    public static let mostInCluster = 32

    public var name: ReceiverName
    /// Minimum severity of the events to send.
    public var leastSeverity: ClusterEvent.Severity
    public var channel: Channel
    public init(name: ReceiverName, leastSeverity: ClusterEvent.Severity = .warning, channel: Channel) {
        self.name = name
        self.leastSeverity = leastSeverity
        self.channel = channel
    }

    /// How it is reached. In JSON an object with one key, the name of the case.
    public enum Channel: Hashable, Sendable, Codable {
        case webhook(Webhook)
        case mail(MailSettings)

        private enum CodingKeys: String, CodingKey { case webhook, mail }
        public init(from decoder: any Decoder) throws {
            let container = try decoder.container(keyedBy: CodingKeys.self)
            if let webhook = try container.decodeIfPresent(Webhook.self, forKey: .webhook) {
                self = .webhook(webhook)
            } else {
                self = .mail(try container.decode(MailSettings.self, forKey: .mail))
            }
        }
        public func encode(to encoder: any Encoder) throws {
            var container = encoder.container(keyedBy: CodingKeys.self)
            switch self {
            case .webhook(let webhook): try container.encode(webhook, forKey: .webhook)
            case .mail(let settings): try container.encode(settings, forKey: .mail)
            }
        }
    }
}

/// An HTTP server that gets each event by POST.
public struct Webhook: Hashable, Sendable, Codable {
    /// URL that receives each event, with its cluster and node, as a POST request. Administrators can read it. The event log shows only its
    /// host.
    public var url: String
    /// Secret for signing requests: the apus-signature header contains the HMAC-SHA256 of the body.
    public var secret: Secret?
    public init(url: String, secret: Secret? = nil) {
        self.url = url
        self.secret = secret
    }
}

/// Mailboxes, and the server that takes mail for them.
public struct MailSettings: Hashable, Sendable, Codable {
    public enum Encryption: String, Hashable, Sendable, Codable, CaseIterable {
        case none
        /// The connection begins in the clear and is encrypted before anything is said (RFC 3207); a server that cannot is sent nothing.
        case starttls
        /// TLS from the first byte (RFC 8314).
        case tls

        /// Where servers take such connections.
        public var usualPort: Int {
            switch self {
            case .none: 25
            case .starttls: 587
            case .tls: 465
            }
        }
    }
    /// Host name or IP address.
    public var server: String
    public var port: Int
    /// Use starttls to upgrade the connection after it is opened, or tls to encrypt it from the start.
    public var encryption: Encryption
    public var sender: String
    /// 1 to 20
    public var recipients: [String]
    public var user: String?
    public var password: Secret?
    public init(
        server: String, port: Int? = nil, encryption: Encryption = .starttls, sender: String, recipients: [String], user: String? = nil,
        password: Secret? = nil
    ) {
        self.server = server
        self.port = port ?? encryption.usualPort
        self.encryption = encryption
        self.sender = sender
        self.recipients = recipients
        self.user = user
        self.password = password
    }
}

extension NotificationReceiver {
    /// What signs or opens the way to it.
    public var secret: Secret? {
        get {
            switch channel {
            case .webhook(let webhook): webhook.secret
            case .mail(let settings): settings.password
            }
        }
        set {
            switch channel {
            case .webhook(var webhook):
                webhook.secret = newValue
                channel = .webhook(webhook)
            case .mail(var settings):
                settings.password = newValue
                channel = .mail(settings)
            }
        }
    }

    /// Whether a secret of the one is safe with the other: it goes to the same server, for the same user.
    public func sharesSecret(with other: NotificationReceiver) -> Bool {
        switch (channel, other.channel) {
        case (.webhook(let own), .webhook(let others)): own.url == others.url
        case (.mail(let own), .mail(let others)):
            own.server == others.server && own.port == others.port && own.encryption == others.encryption && own.user == others.user
        default: false
        }
    }
}

/// A receiver, and how far it has been told.
public struct ReceiverRecord: Hashable, Sendable, Codable {
    public var receiver: NotificationReceiver
    /// Events up to this number are known to have been sent, or were before its time. Some after it may have been sent, too.
    public var sentUpTo: UInt64
    /// Why it has not been reached for a while; nil when it is, as far as is known.
    public var problem: String?
    public init(receiver: NotificationReceiver, sentUpTo: UInt64, problem: String? = nil) {
        self.receiver = receiver
        self.sentUpTo = sentUpTo
        self.problem = problem
    }
}

/// What the node that leads writes down of the notifications that it sends.
public struct DeliveryReport: Hashable, Sendable, Codable {
    public var receiver: ReceiverName
    /// ``ReceiverRecord/sentUpTo``.
    public var sentUpTo: UInt64
    /// ``ReceiverRecord/problem``.
    public var problem: String?
    public init(receiver: ReceiverName, sentUpTo: UInt64, problem: String?) {
        self.receiver = receiver
        self.sentUpTo = sentUpTo
        self.problem = problem
    }
}

extension NotificationReceiver {
    /// Changes with every setting except the value of the secret.
    public var revision: Revision {
        var masked = self
        masked.secret = secret.map { _ in Secret("") }
        return Revision(of: masked)
    }
}
