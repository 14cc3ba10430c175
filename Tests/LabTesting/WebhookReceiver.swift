import ClusterModel
import Foundation
import Lab

/// A web server in the storage network of a lab, which every node reaches. It records the notifications that it receives.
public struct WebhookReceiver: Sendable {
    private let lab: Lab
    private let file = TemporaryPath("notifications", in: "/tmp")
    private let server: RunningCommand
    public static let url = "http://\(LabNetwork.sanAddress):8099/"

    public init(_ lab: Lab) async throws {
        self.lab = lab
        let script = """
            import http.server, os, sys
            class Hook(http.server.BaseHTTPRequestHandler):
                def do_POST(self):
                    body = self.rfile.read(int(self.headers["content-length"]))
                    is_off = os.path.exists(sys.argv[1] + ".off")
                    if not is_off:
                        with open(sys.argv[1], "ab") as file: file.write(body + b"\\n")
                    self.send_response(503 if is_off else 204)
                    self.end_headers()
            http.server.ThreadingHTTPServer(("\(LabNetwork.sanAddress)", 8099), Hook).serve_forever()
            """
        server = try lab.san.start(["/usr/bin/python3", "-c", script, file.path])
        let curl = ["curl", "--silent", Self.url, "--output", "/dev/null"]
        guard try await eventually(within: 20, { try await lab.san.exec(curl).isSuccess }) else {
            throw Unexpected("The webhook receiver did not start.")
        }
    }

    public func close() { server.terminate() }

    public func turn(off isOff: Bool) async throws {
        try await lab.san.check(isOff ? ["touch", "\(file).off"] : ["rm", "\(file).off"])
    }

    public var notifications: [EventNotification] {
        get async throws {
            let text = try await lab.san.exec(["cat", file.path]).output
            return try text.split(separator: "\n").map { try JSONDecoder().decode(EventNotification.self, from: Data($0.utf8)) }
        }
    }

    public func wait(for sentence: String) async throws {
        let isTold = try await eventually(within: 45, every: 200) {
            try await notifications.contains { $0.event.sentence == sentence }
        }
        if !isTold { throw MissedDeadline("Nobody was told: \(sentence) But: \(try await notifications.map(\.event.sentence))") }
    }
}
