import ClusterAPI
import Foundation
import HTTPTypes
import Hummingbird
import HummingbirdCore

/// Signing in at a provider, and coming back from there.
///
/// What belongs to the way is in a cookie of its own, sealed. So only the browser that began can end it, and at the node where it began.
extension ConsoleSessions {
    private struct Way: Codable {
        var state: String
        var attempt: String
        /// Seconds since 1970.
        var endsAt: Int64
    }
    private static let life: Int64 = 900
    private static let cookie = "__Host-apus-sign-on"

    /// - Returns: Where the browser goes, and the header that makes it keep the way.
    func beginSignOn(_ request: HTTPRequest) async throws(APIError) -> (address: String, cookie: String) {
        let beginning = try await authority.beginSignOn(returningTo: try Self.place(request))
        let way = Way(state: beginning.state, attempt: beginning.attempt, endsAt: Int64(Date().timeIntervalSince1970) + Self.life)
        do { return (beginning.address, Self.header(try seal.sealed(way, for: "sign-on"), seconds: Self.life)) } catch {
            throw APIError(.failed, "Cannot save the state of the single sign-on attempt: \(error)")
        }
    }

    /// - Returns: The session, and the headers that make the browser keep it, and forget the way.
    func endSignOn(
        _ request: HTTPRequest, _ query: FlatDictionary<Substring, Substring>
    ) async throws(APIError) -> (ConsoleSession, [String]) {
        func value(_ name: String) -> String? { query[name[...]].map { String($0).removingPercentEncoding ?? String($0) } }
        let cookies = request.headerFields[values: .cookie].flatMap { $0.split(separator: ";") }.map { $0.trimmingPrefix(" ") }
        guard let kept = cookies.first(where: { $0.hasPrefix(Self.cookie + "=") }),
            let way: Way = seal.opened(kept.dropFirst(Self.cookie.count + 1), for: "sign-on"),
            way.endsAt > Int64(Date().timeIntervalSince1970), value("state") == way.state
        else { throw APIError(.forbidden, "This single sign-on attempt has expired or was started in another browser. Sign in again.") }
        guard let code = value("code") else {
            let reason = value("error_description") ?? value("error") ?? "no authorization code was returned"
            throw APIError(.forbidden, "The identity provider rejected the sign-in: \(reason.prefix(300))")
        }
        let user = try await authority.endSignOn(way.attempt, code: code, returningTo: try Self.place(request))
        let (session, cookie) = try await begin(Self.claims(of: user.name), user, for: request)
        return (session, [cookie, Self.header("", seconds: 0)])
    }

    /// The provider knows these addresses; it sends nobody elsewhere.
    private static func place(_ request: HTTPRequest) throws(APIError) -> String {
        guard let host = request.authority else { throw APIError(.invalid, "The request has no Host header.") }
        return "https://\(host)\(Endpoints.endSignOn.description.path)"
    }

    /// Lax: the provider's page leads back, and the cookie has to come along.
    private static func header(_ value: String, seconds: Int64) -> String {
        "\(cookie)=\(value); Path=/; Max-Age=\(seconds); Secure; HttpOnly; SameSite=Lax"
    }
}
