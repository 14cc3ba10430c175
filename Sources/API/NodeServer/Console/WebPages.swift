import ClusterAPI
import Foundation
import Hummingbird
import NIOCore
import Synchronization

/// Answers browsers with the console's pages, and tells them what those may do.
final class WebPages: RouterMiddleware {
    private struct State {
        var files: WebFiles?
        var problem: WebFilesError?
        var changedAt: Date?
    }
    private let state = Mutex(State())
    private let folder: String
    private let policy: String

    /// - Parameter port: Of the consoles of all nodes: a page asks the others whether they answer when its own node is silent.
    init(folder: String, port: Int, consoleURLs: [String] = []) {
        self.folder = folder
        policy = [
            "default-src 'none'", "script-src 'self'", "style-src 'self'", "img-src 'self' data:", "font-src 'self'",
            (["connect-src 'self' https://*:\(port)"] + consoleURLs).joined(separator: " "), "form-action 'none'", "base-uri 'none'",
            "frame-ancestors 'none'",
        ].joined(separator: "; ")
    }

    func handle(
        _ request: Request, context: APIContext, next: (Request, APIContext) async throws -> Response
    ) async throws -> Response {
        var response = if let page = page(for: request) { page } else { try await next(request, context) }
        response.headers[.contentSecurityPolicy] = policy
        response.headers[.xContentTypeOptions] = "nosniff"
        response.headers[.init("Referrer-Policy")!] = "no-referrer"
        // What a node answers is of this moment, and some of it is for this user alone.
        if response.headers[.cacheControl] == nil { response.headers[.cacheControl] = "no-store" }
        return response
    }

    /// - Returns: nil for what is no page.
    private func page(for request: Request) -> Response? {
        guard request.method == .get || request.method == .head else { return nil }
        let path = request.uri.path
        if path == "/" { return index(request) }
        if path.hasPrefix("/manual/") {
            let file = ManualFiles(consoleDirectory: folder)[String(path.trimmingPrefix("/manual/"))]
            return file.map { response($0, to: request, cache: "no-cache") }
        }
        let parts = path.split(separator: "/", maxSplits: 2, omittingEmptySubsequences: true)
        guard parts.count == 3, parts[0] == "web" || parts[0] == "lib", let files = state.withLock({ $0.files }) else { return nil }
        let isCurrent = parts[1] == files.version
        // A page of before an update finds nothing, rather than parts of the new one.
        guard isCurrent, let file = files["/\(parts[0])/\(parts[2])"] else { return nil }
        return response(file, to: request, cache: "public, max-age=31536000, immutable")
    }

    private func index(_ request: Request) -> Response {
        let changedAt = WebFiles.changedAt(folder)
        let state = state.withLock { state in
            if state.changedAt != changedAt || state.files == nil {
                do throws(WebFilesError) { state = State(files: try WebFiles(folder: folder), changedAt: changedAt) } catch {
                    state = State(problem: error)
                }
            }
            return state
        }
        if let file = state.files?["/"] { return response(file, to: request, cache: "no-cache") }
        return Response(
            status: .serviceUnavailable, headers: [.contentType: "text/plain; charset=utf-8"],
            body: ResponseBody(byteBuffer: ByteBuffer(string: "\(state.problem.map { "\($0)" } ?? "")\n")))
    }

    private func response(_ file: WebFiles.File, to request: Request, cache: String) -> Response {
        var headers: HTTPFields = [.contentType: file.type, .cacheControl: cache, .vary: "Accept-Encoding"]
        var bytes = file.bytes
        if let compressed = file.compressed, request.headers[.acceptEncoding]?.contains("gzip") == true {
            bytes = compressed
            headers[.contentEncoding] = "gzip"
        }
        return Response(status: .ok, headers: headers, body: ResponseBody(byteBuffer: ByteBuffer(bytes: bytes)))
    }
}
