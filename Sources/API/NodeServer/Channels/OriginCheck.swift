import ClusterAPI
import Hummingbird
import HummingbirdCore

/// Keeps the pages of other sites out: a browser lets them open WebSockets to any host, and sends along what it knows of the user.
enum OriginCheck {
    /// - Throws: ``APIError/Code/forbidden`` when a page of another host asks. Programs name no origin.
    static func require(_ request: Request) throws(APIError) {
        guard let origin = request.headers[.origin] else { return }
        // SCHEME://HOST[:PORT] (RFC 6454, section 6.2). Here as in `Host` browsers leave the port out when it is the scheme's own.
        let host = origin.split(separator: "//", maxSplits: 1).last.map { $0.lowercased() }
        guard let host, host == request.head.authority?.lowercased() else {
            throw APIError(
                .forbidden,
                """
                Cross-origin request rejected: the origin \(origin) does not match the requested host \
                (\(request.head.authority ?? "none")). If you use a proxy, it must forward the Host header unchanged.
                """)
        }
    }
}
