import ClusterModel
import Foundation
import Processes

/// Sends notifications as mail, with the program curl.
struct MailClient: Sendable {
    let folder: String
    let authority: String?
    /// For the whole dialogue.
    let patience: Duration
    private var seconds: Int64 { max(1, patience.components.seconds) }

    func send(_ notification: EventNotification, by settings: MailSettings) async throws(DeliveryError) -> String {
        guard access("/usr/bin/curl", X_OK) == 0 else {
            throw DeliveryError("Sending email requires curl, which is not installed. Install it: apt install curl")
        }
        let file = "\(folder)/mail-\(UUID().uuidString)"
        let message = MailMessage(notification, by: settings, at: Date())
        defer { unlink(file) }
        guard FileManager.default.createFile(atPath: file, contents: Data(message.text.utf8), attributes: [.posixPermissions: 0o600]) else {
            throw DeliveryError("The email cannot be written to \(folder): \(String(cString: strerror(errno))).")
        }
        return try await run(options(for: settings, file: file), hiding: settings.password)
    }

    /// As lines of a configuration file, which goes in as standard input: every user of the host can read command lines.
    private func options(for settings: MailSettings, file: String) -> String {
        let scheme = settings.encryption == .tls ? "smtps" : "smtp"
        let host = settings.server.contains(":") ? "[\(settings.server)]" : settings.server
        var options = [
            ("url", "\(scheme)://\(host):\(settings.port)"), ("proto", "=smtp,smtps"), ("mail-from", settings.sender),
            ("upload-file", file), ("connect-timeout", "10"), ("max-time", "\(seconds)"),
            // All that the server says, and nothing of what it is told.
            ("dump-header", "-"),
        ]
        options += settings.recipients.map { ("mail-rcpt", $0) }
        if let user = settings.user, let password = settings.password { options.append(("user", "\(user):\(password.exposed)")) }
        if let authority { options.append(("cacert", authority)) }
        // One mailbox that is gone must not keep the others from knowing.
        var flags = ["globoff", "silent", "show-error", "mail-rcpt-allowfails"]
        if settings.encryption != .none { flags.append("ssl-reqd") }
        return (options.map { "\($0) = \(Self.quoted($1))" } + flags).joined(separator: "\n") + "\n"
    }

    static func quoted(_ text: String) -> String {
        "\"" + text.replacing("\\", with: "\\\\").replacing("\"", with: "\\\"") + "\""
    }

    private func run(_ options: String, hiding password: Secret?) async throws(DeliveryError) -> String {
        // The timeout of curl does not cover every phase.
        let curl = Program(
            ["/usr/bin/curl", "--disable", "--config", "-"], timeout: .seconds(seconds + 5), termination: .immediate,
            environment: Program.systemEnvironment, outputLimit: 64 << 10)
        do {
            let result = try await curl.run(input: options)
            let dialogue = MailDialogue(result.output)
            if result.isSuccess { return dialogue.answer }
            throw DeliveryError(dialogue.refusal ?? Self.words(of: result.errors))
        } catch let error as DeliveryError {
            throw DeliveryError(password.map { error.description.replacing($0.exposed, with: "\($0)") } ?? error.description)
        } catch { throw DeliveryError("The email was not sent: curl cannot be run or produced too much output.") }
    }

    /// `curl: (7) Failed to connect to ...`, sometimes with lines of advice after it.
    private static func words(of complaint: String) -> String {
        guard let words = complaint.firstMatch(of: /curl: \(\d+\) (.+)/)?.output.1 else {
            return "The mail server did not respond in time."
        }
        return "The email was not sent: \(quotation(words))."
    }
}

/// What a mail server said (RFC 5321 section 4.2): a line for each thing that it was told, which begins with a number.
struct MailDialogue {
    private let replies: [String]
    init(_ text: String) { replies = text.split(whereSeparator: \.isNewline).map { quotation($0) } }

    /// Its last word about the mail, and whom it refused.
    var answer: String {
        let last = replies.last { !$0.hasPrefix("221") } ?? "The mail server accepted the email."
        // 50x only says that it does not know a command for which there is another one.
        let refused = refusals.filter { !$0.hasPrefix("50") }
        return refused.isEmpty ? last : "\(last) Rejected: \(refused.joined(separator: "; "))"
    }
    /// Why it took nothing; nil when it did not say so.
    var refusal: String? { refusals.last.map { "The mail server rejected the email: \($0)." } }
    private var refusals: [String] { replies.filter { $0.hasPrefix("4") || $0.hasPrefix("5") } }
}
