import Lab
import LabTesting
import Testing

/// A web server in the storage network of a lab, which every node reaches. It takes whatever it is posted.
struct Hook {
    static let url = "http://\(LabNetwork.sanAddress):8099/"
    private let server: RunningCommand

    init(_ lab: Lab) async throws {
        let script = """
            import http.server
            class Hook(http.server.BaseHTTPRequestHandler):
                def do_POST(self):
                    self.rfile.read(int(self.headers["content-length"]))
                    self.send_response(204)
                    self.end_headers()
            http.server.ThreadingHTTPServer(("\(LabNetwork.sanAddress)", 8099), Hook).serve_forever()
            """
        server = try lab.san.start(["/usr/bin/python3", "-c", script])
        try await requireEventually(within: 20) {
            try await lab.san.exec(["curl", "--silent", Self.url, "--output", "/dev/null"]).isSuccess
        }
    }

    func close() { server.terminate() }
}
