import AsyncHTTPClient
import ClusterModel
import Foundation
import NIOCore
import NIOFoundationEssentialsCompat
import NIOHTTP1

/// A session of the WebDriver protocol: JSON over HTTP (W3C WebDriver, 6.3).
struct WebDriver: Sendable {
    /// Unlike the shared client, this one has no read timeout besides that of each request.
    private static let client = HTTPClient(eventLoopGroupProvider: .singleton)
    private let address: String

    /// Opens a browser.
    ///
    /// - Parameter port: Where chromedriver listens on loopback.
    static func open(port: Int, _ capabilities: [String: JSONValue]) async throws -> WebDriver {
        struct Session: Decodable { var sessionId: String }
        let server = "http://127.0.0.1:\(port)/session"
        let wish: [String: JSONValue] = ["capabilities": .object(["alwaysMatch": .object(capabilities)])]
        let session: Session = try await call(.POST, server, wish)
        return WebDriver(address: server + "/" + session.sessionId)
    }

    func get<Reply: Decodable>(_ path: String) async throws -> Reply { try await Self.call(.GET, address + path, nil) }

    func post<Reply: Decodable>(_ path: String, _ body: [String: JSONValue] = [:]) async throws -> Reply {
        try await Self.call(.POST, address + path, body)
    }
    func order(_ path: String, _ body: [String: JSONValue] = [:]) async throws { let _: JSONValue = try await post(path, body) }

    func end(_ path: String) async throws { let _: JSONValue = try await Self.call(.DELETE, address + path, nil) }

    private static func call<Reply: Decodable>(_ method: HTTPMethod, _ address: String, _ body: [String: JSONValue]?) async throws -> Reply
    {
        var request = HTTPClientRequest(url: address)
        request.method = method
        if let body {
            request.headers.add(name: "content-type", value: "application/json")
            request.body = .bytes(ByteBuffer(data: try JSONEncoder().encode(body)))
        }
        // An emulated host can need minutes to serve the files of a page.
        let response = try await client.execute(request, timeout: .seconds(address.hasSuffix("/url") ? 300 : 60))
        let data = Data(buffer: try await response.body.collect(upTo: 64 << 20))
        guard response.status == .ok else { throw try JSONDecoder().decode(Value<WebDriverError>.self, from: data).value }
        return try JSONDecoder().decode(Value<Reply>.self, from: data).value
    }

    /// Every answer is in an object of its own.
    private struct Value<Content: Decodable>: Decodable { var value: Content }
}

/// Why the browser did not do what it was asked for.
struct WebDriverError: Error, Decodable, CustomStringConvertible {
    /// One of the codes of the standard, for instance `stale element reference` (W3C WebDriver, 6.6).
    var error: String
    var message: String
    var description: String { "\(error): \(message.prefix(600))" }
}

/// An element of the page, as the protocol names it.
struct ElementReference: Codable, Sendable {
    var id: String
    enum CodingKeys: String, CodingKey { case id = "element-6066-11e4-a52e-4f735466cecf" }
}
