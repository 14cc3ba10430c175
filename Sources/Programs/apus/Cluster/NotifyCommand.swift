import ArgumentParser
import ClusterAPI
import ClusterModel
import Foundation
import NodeClient

struct NotifyCommand: RemoteCommand {
    static let configuration = CommandConfiguration(
        commandName: "notify", abstract: "Configure event notifications by webhook or email.",
        discussion: """
            A receiver is a webhook or a set of email recipients. It is notified of events in order, as they occur. The cluster leader \
            sends the notifications, so every node must be able to reach the receiver. Without a name, the command lists all receivers. \
            With only a name, it shows that receiver. Secrets and passwords are never shown.

            A webhook receives each event as JSON in a POST request. Email is sent through the SMTP server that you specify. --webhook and \
            --mail-server replace all previous settings of the receiver. --severity alone changes only the severity. With --test, every \
            node sends a test notification.

            EXAMPLES
              apus events notify
              apus events notify ops --webhook https://example.com/apus --secret-file -
              apus events notify admins --mail-server mail.example.com --mail-from apus@example.com --mail-to anna@example.com \
            --user apus --password-file /root/mail-password
              apus events notify admins --severity error
              apus events notify admins --test
              apus events notify admins --remove
            """)
    @Argument(help: "The name of the receiver.", completion: Completions.receivers, transform: ReceiverName.parse) var name: ReceiverName?
    @Option(help: "Set the minimum severity to send: information, warning or error. (default: warning)")
    var severity: ClusterEvent.Severity?
    @Option(help: ArgumentHelp("Post events to this URL.", valueName: "url")) var webhook: String?
    @Option(
        help: ArgumentHelp("Read the secret that signs webhook requests from this file, or - for standard input.", valueName: "path"),
        completion: .file())
    var secretFile: String?
    @Option(help: ArgumentHelp("Send email through this SMTP server. The default port depends on --encryption.", valueName: "host[:port]"))
    var mailServer: String?
    @Option(help: "Set the SMTP encryption: starttls (port 587), tls (implicit TLS, port 465) or none (port 25). (default: starttls)")
    var encryption: MailSettings.Encryption?
    @Option(help: ArgumentHelp("Send email from this address.", valueName: "address")) var mailFrom: String?
    @Option(help: ArgumentHelp("Send email to this address. Can be repeated.", valueName: "address")) var mailTo: [String] = []
    @Option(help: ArgumentHelp("Authenticate to the SMTP server as this user.", valueName: "name")) var user: String?
    @Option(help: ArgumentHelp("Read the SMTP password from this file, or - for standard input.", valueName: "path"), completion: .file())
    var passwordFile: String?
    @Flag(help: "Remove the receiver.") var remove = false
    @Flag(help: "Send a test notification from every node and show the responses.") var test = false
    @OptionGroup var connection: ConnectionOptions
    @ParentCommand var events: EventsCommand

    func validate() throws {
        if events.follow || events.after > 0 || events.note != nil {
            throw ValidationError("--follow, --after and --note cannot be used with notify.")
        }
        guard [webhook != nil, mailServer != nil, remove, test].count(where: { $0 }) <= 1 else {
            throw ValidationError("Specify only one of --webhook, --mail-server, --remove and --test.")
        }
        if severity != nil, remove || test { throw ValidationError("--severity cannot be combined with --remove or --test.") }
        if webhook == nil, secretFile != nil { throw ValidationError("--secret-file requires --webhook.") }
        if mailServer == nil, mailFrom != nil || !mailTo.isEmpty || encryption != nil || user != nil || passwordFile != nil {
            throw ValidationError("--mail-from, --mail-to, --encryption, --user and --password-file require --mail-server.")
        }
        guard let name else {
            let isQuestion = webhook == nil && mailServer == nil && severity == nil && !remove && !test
            if !isQuestion { throw ValidationError("Specify the receiver, for example: apus events notify ops --test") }
            return
        }
        // Any text in the place of the password, which is not read yet.
        if let channel = try channel(secret: user == nil ? nil : Secret("unread")),
            let mistake = NotificationReceiver(name: name, channel: channel).mistake
        {
            throw ValidationError(mistake)
        }
    }

    /// What the options describe; nil when they describe none.
    private func channel(secret: Secret?) throws -> NotificationReceiver.Channel? {
        if let webhook { return .webhook(Webhook(url: webhook, secret: secret)) }
        guard let mailServer else { return nil }
        guard let mailFrom, !mailTo.isEmpty else { throw ValidationError("--mail-server requires --mail-from and --mail-to.") }
        guard (user == nil) == (passwordFile == nil) else { throw ValidationError("Specify both --user and --password-file, or neither.") }
        let encryption = encryption ?? .starttls
        let (server, port) = try ConnectionOptions.parse(address: mailServer, usualPort: encryption.usualPort)
        return .mail(
            MailSettings(
                server: server, port: port, encryption: encryption, sender: mailFrom, recipients: mailTo, user: user, password: secret))
    }

    func run(asking client: NodeClient) async throws {
        guard let name else {
            let receivers = try await client.call(Endpoints.receivers)
            return try show(receivers) { NotificationText.receivers(receivers) }
        }
        if test { return try await runTest(of: name, client) }
        let receivers: [ReceiverStatus]
        if remove {
            receivers = try await client.call(Endpoints.removeReceiver, name)
            return try show(receivers) { "Receiver \(name) was removed." }
        } else if let changed = try await change(name, client) {
            receivers = changed
        } else {
            receivers = try await client.call(Endpoints.receivers)
        }
        guard let receiver = receivers.first(where: { $0.receiver.name == name }) else { throw Self.unknown(name) }
        try show(receiver) {
            NotificationText.receivers([receiver])
                + (webhook ?? mailServer == nil ? "" : "\nTo test it, run: apus events notify \(name) --test")
        }
    }

    /// Applies the options. Returns nil if they specify no change.
    private func change(_ name: ReceiverName, _ client: NodeClient) async throws -> [ReceiverStatus]? {
        if let channel = try channel(secret: try (secretFile ?? passwordFile).map(PasswordFile.read)) {
            let receiver = NotificationReceiver(name: name, leastSeverity: severity ?? .warning, channel: channel)
            return try await client.call(Endpoints.setReceiver, body: SetReceiverRequest(receiver: receiver))
        }
        guard let severity else { return nil }
        guard let former = try await client.call(Endpoints.receivers).first(where: { $0.receiver.name == name }) else {
            throw Self.unknown(name)
        }
        var receiver = former.receiver
        receiver.leastSeverity = severity
        let request = SetReceiverRequest(receiver: receiver, keepsSecret: true)
        return try await client.expecting(former.revision).call(Endpoints.setReceiver, body: request)
    }

    private func runTest(of name: ReceiverName, _ client: NodeClient) async throws {
        let answers = try await client.call(Endpoints.testReceiver, name)
        try show(answers) { NotificationText.answers(answers) }
        let failed = answers.filter { $0.answer == nil }.map(\.node.rawValue)
        guard failed.isEmpty else {
            throw CommandFailure(
                message: "\(name) would not receive notifications while \(failed.joined(separator: " or ")) leads the cluster.")
        }
    }

    private static func unknown(_ name: ReceiverName) -> CommandFailure {
        CommandFailure(message: "There is no receiver \(name). Create it with --webhook or --mail-server. See --help for examples.")
    }
}

enum NotificationText {
    static func receivers(_ receivers: [ReceiverStatus]) -> String {
        var table = Table("RECEIVER", "MIN SEVERITY", "DESTINATION", "SECRET", ">LAST SENT", "PROBLEM")
        for status in receivers {
            table.add(
                status.receiver.name.rawValue, status.receiver.leastSeverity.rawValue, place(of: status.receiver),
                status.hasSecret ? "set" : nil, String(status.sentUpTo), status.problem)
        }
        return table.text(none: "No notification receivers are configured. For examples, see: apus events notify --help")
    }

    private static func place(of receiver: NotificationReceiver) -> String {
        switch receiver.channel {
        case .webhook(let webhook): webhook.url
        case .mail(let settings):
            "mail to \(settings.recipients.joined(separator: ", ")) via \(settings.server):\(settings.port) (\(settings.encryption.rawValue))"
        }
    }

    static func answers(_ answers: [ReceiverAnswer]) -> String {
        var table = Table("SENT BY", "RESPONSE", "PROBLEM")
        for answer in answers { table.add(answer.node.rawValue, answer.answer, answer.problem) }
        return table.text(none: "No node is available to send a test notification.")
    }
}

extension ClusterEvent.Severity: ExpressibleByArgument {}
extension MailSettings.Encryption: ExpressibleByArgument {}
