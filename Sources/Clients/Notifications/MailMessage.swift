import ClusterModel
import Foundation

/// A notification as a mail of plain text (RFC 5322).
struct MailMessage: Sendable {
    /// With all headers; lines end with CR and LF.
    let text: String

    /// - Parameter moment: When it is written.
    init(_ notification: EventNotification, by settings: MailSettings, at moment: Date) {
        let (event, domain) = (notification.event, settings.sender.drop { $0 != "@" })
        // The same for the same event: mail systems drop what they have already.
        let number =
            event.id == 0 ? UUID().uuidString : notification.events?.first.map { "\($0.id)-\(event.id)" } ?? "\(event.id)"
        let headers = [
            "From: Cluster \(notification.cluster) <\(settings.sender)>",
            "To: \(settings.recipients.joined(separator: ",\r\n "))",
            "Subject: \(Self.header(quotation("[\(notification.cluster)] \(event.severity.rawValue): \(event.sentence)")))",
            "Date: \(Self.date(moment))",
            "Message-ID: <event-\(number).\(notification.clusterID.uuidString)\(domain)>",
            // Answering machines stay silent (RFC 3834).
            "Auto-Submitted: auto-generated",
            "MIME-Version: 1.0",
            "Content-Type: text/plain; charset=utf-8",
            "Content-Transfer-Encoding: base64",
        ]
        let body = Data(Self.body(notification).utf8).base64EncodedString(options: [
            .lineLength76Characters, .endLineWithCarriageReturn, .endLineWithLineFeed,
        ])
        text = (headers + ["", body, ""]).joined(separator: "\r\n")
    }

    private static func body(_ notification: EventNotification) -> String {
        let event = notification.event
        var lines = [event.sentence]
        if let cause = event.cause { lines.append("Cause: \(cause)") }
        lines += (event.changes ?? []).map { "Change: \($0)" }
        lines += ["", "Cluster   \(notification.cluster)"]
        if let node = notification.nodeName { lines.append("Node      \(node)") }
        lines += ["Severity  \(event.severity.rawValue)", "Time      \(time(event))"]
        if event.id > 0 { lines.append("Event     \(event.id)") }
        if let events = notification.events {
            lines.append("")
            lines += events.map { "\(time($0))  \($0.severity.rawValue)  \($0.sentence)" + ($0.cause.map { " Cause: \($0)" } ?? "") }
        }
        return lines.joined(separator: "\n") + "\n"
    }

    private static func time(_ event: ClusterEvent) -> String { event.time.date.formatted(.iso8601) }

    /// `Fri, 15 Jan 2027 08:00:00 +0000`
    private static func date(_ moment: Date) -> String {
        let formatter = DateFormatter()
        formatter.locale = Locale(identifier: "en_US_POSIX")
        formatter.timeZone = .gmt
        formatter.dateFormat = "EEE, dd MMM yyyy HH:mm:ss '+0000'"
        return formatter.string(from: moment)
    }

    /// A line of text as the value of a header: as it is when it is short and plain, else in encoded words (RFC 2047).
    private static func header(_ line: String) -> String {
        if line.utf8.count <= 60, line.utf8.allSatisfy({ (0x20...0x7e).contains($0) }), !line.contains("=?") { return line }
        // Each word is whole characters, and no line is longer than 76 bytes.
        var words: [[UInt8]] = [[]]
        for character in line.unicodeScalars.map({ Array(String($0).utf8) }) {
            if words[words.count - 1].count + character.count > 39 { words.append([]) }
            words[words.count - 1] += character
        }
        return words.map { "=?UTF-8?B?\(Data($0).base64EncodedString())?=" }.joined(separator: "\r\n ")
    }
}
