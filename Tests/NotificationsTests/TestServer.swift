import ClusterModel
import Foundation
import Notifications
import TestSupport
import Testing

/// A web server or a mail server on the loopback interface, by other people's software: what it got, and what it makes of it.
struct TestServer: Sendable {
    enum Kind: String { case web, webOverTLS, mail, mailOverTLS }
    let port: Int
    let folder: String
    /// Trusts nobody but this server.
    let sender: NotificationSender

    static func with(_ kind: Kind, port: Int = 0, _ body: @escaping @Sendable (TestServer) async throws -> Void) async throws {
        let folder = try TemporaryPath.directory("notifications")
        try await checkProgram([
            "openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes", "-days", "2", "-subj",
            "/CN=receiver",
            "-addext", "subjectAltName=IP:127.0.0.1", "-keyout", folder.path + "/key.pem", "-out", folder.path + "/certificate.pem",
        ])
        try await withThrowingTaskGroup(of: Void.self) { group in
            group.addTask {
                _ = try await runProgram(["/usr/bin/python3", "-c", script, folder.path, kind.rawValue, "\(port)"], seconds: 50)
            }
            group.addTask {
                try await requireEventually(within: 120, every: 20) { FileManager.default.fileExists(atPath: folder.path + "/port") }
                let port = Int(try String(contentsOfFile: folder.path + "/port", encoding: .utf8)) ?? 0
                let sender = NotificationSender(folder: folder.path, authority: folder.path + "/certificate.pem", patience: .seconds(3))
                try await body(TestServer(port: port, folder: folder.path, sender: sender))
            }
            // Either ends first; the server, when it cannot begin.
            try await group.next()
            group.cancelAll()
        }
    }

    /// A request or a mail, as it was understood.
    struct Arrival: Decodable {
        var path: String?
        var headers: [String: String]
        var body: String
        /// Of a request: whether the signature is that of the secret "top secret".
        var isSigned: Bool?
        /// Of a mail, apart from its headers.
        var sender: String?
        var recipients: [String]?
        var user: String?
        var isEncrypted: Bool?
    }
    var arrivals: [Arrival] {
        get throws {
            guard let text = try? String(contentsOfFile: folder + "/arrivals", encoding: .utf8) else { return [] }
            return try text.split(separator: "\n").map { try JSONDecoder().decode(Arrival.self, from: Data($0.utf8)) }
        }
    }

    private static let script = #"""
        import asyncio, email, email.policy, hashlib, hmac, http.server, json, os, ssl, sys, threading, time
        folder, kind, port = sys.argv[1], sys.argv[2], int(sys.argv[3])
        context = ssl.create_default_context(ssl.Purpose.CLIENT_AUTH)
        context.load_cert_chain(folder + "/certificate.pem", folder + "/key.pem")

        def note(**arrival):
            with open(folder + "/arrivals", "a") as file: file.write(json.dumps(arrival) + "\n")

        def ready(port):
            with open(folder + "/new", "w") as file: file.write(str(port))
            os.rename(folder + "/new", folder + "/port")

        class Web(http.server.BaseHTTPRequestHandler):
            protocol_version = "HTTP/1.1"
            def log_message(self, *words): pass
            def do_POST(self):
                body = self.rfile.read(int(self.headers["content-length"]))
                code = "sha256=" + hmac.new(b"top secret", body, hashlib.sha256).hexdigest()
                note(path=self.path, headers={k.lower(): v for k, v in self.headers.items()}, body=body.decode(),
                     isSigned=self.headers["apus-signature"] == code)
                if self.path == "/hang": time.sleep(30)
                status, text = {"/ok": (200, "thanks\n"), "/refuse": (500, "out of \x1b[31morder"), "/redirect": (302, ""),
                                "/long": (200, "x" * 50_000_000)}.get(self.path, (404, "unknown"))
                self.send_response(status)
                self.send_header("content-length", str(len(text)))
                if status == 302: self.send_header("location", "/ok")
                self.end_headers()
                self.wfile.write(text.encode())

        class Mailboxes:
            async def handle_RCPT(self, server, session, envelope, address, options):
                if address.startswith("nobody"): return "550 5.1.1 There is no such mailbox"
                envelope.rcpt_tos.append(address)
                return "250 2.1.5 Ok"
            async def handle_DATA(self, server, session, envelope):
                mail = email.message_from_bytes(envelope.content, policy=email.policy.default)
                lines = envelope.content.split(b"\r\n")
                if any(len(line) > 78 or not line.isascii() for line in lines): return "554 A line is too long, or no ASCII"
                if mail.defects: return "554 " + str(mail.defects)
                note(headers={k.lower(): str(v) for k, v in mail.items()}, body=mail.get_content(), sender=envelope.mail_from,
                     recipients=envelope.rcpt_tos, user=session.auth_data, isEncrypted=session.ssl is not None)
                return "250 2.0.0 Ok: queued as 4711"

        async def mail():
            from aiosmtpd.smtp import AuthResult, SMTP
            def check(server, session, envelope, mechanism, data):
                is_right = data.login == b"apus" and data.password == b'pass "w\\ord'
                return AuthResult(success=is_right, handled=False, auth_data=data.login.decode())
            is_implicit = kind == "mailOverTLS"
            make = lambda: SMTP(Mailboxes(), authenticator=check, auth_require_tls=not is_implicit,
                                tls_context=None if is_implicit else context, require_starttls=False)
            server = await asyncio.get_running_loop().create_server(make, "127.0.0.1", port, ssl=context if is_implicit else None)
            ready(server.sockets[0].getsockname()[1])
            await asyncio.sleep(60)

        if kind.startswith("web"):
            server = http.server.ThreadingHTTPServer(("127.0.0.1", port), Web)
            if kind == "webOverTLS": server.socket = context.wrap_socket(server.socket, server_side=True)
            ready(server.server_address[1])
            server.serve_forever()
        else:
            asyncio.run(mail())
        """#
}
