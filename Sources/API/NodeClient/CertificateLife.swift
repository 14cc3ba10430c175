import Foundation
import NIOSSL

/// From when to when this side's certificates are good: that tells a wrong clock from a foreign certificate, which TLS refuses in one word.
struct CertificateLife: Hashable, Sendable {
    let folder: String
    private let from: Date
    private let until: Date

    init(_ certificates: [NIOSSLCertificate], folder: String) {
        self.folder = folder
        from = Date(timeIntervalSince1970: Double(certificates.map(\.notValidBefore).max() ?? 0))
        until = Date(timeIntervalSince1970: Double(certificates.map(\.notValidAfter).min() ?? .max))
    }

    /// What a refused TLS connection says about the clocks: a sentence and what to do; nil when it says nothing.
    func suspicion(after error: any Error, of peer: PeerName, now: Date = Date()) -> String? {
        let cure = "Compare `date -u` on both hosts and correct the wrong clock, for example with `chronyc makestep`."
        if now < from {
            return
                """
                The clocks differ: this host's clock is at least \(ClockGap.text(from.timeIntervalSince(now))) behind. It shows \
                \(Self.text(now)), but the certificates in \(folder) are not valid before \(Self.text(from)). \(cure)
                """
        }
        if now > until {
            return
                """
                The clocks differ, or the certificates in \(folder) have expired. They expired on \(Self.text(until)), and this \
                host's clock shows \(Self.text(now)). \(cure)
                """
        }
        // RFC 8446 section 6.2. BoringSSL sends it also for a certificate that is not valid yet.
        guard String(describing: error).contains("CERTIFICATE_EXPIRED") else { return nil }
        return
            """
            The clocks differ: \(peer) rejects this host's certificate as expired or not yet valid, but the certificate is valid by \
            this host's clock (\(Self.text(now))). \(cure)
            """
    }

    private static func text(_ date: Date) -> String { date.formatted(.iso8601) }
}

/// How far two clocks are apart, for people.
public enum ClockGap {
    /// `8 s`, `3 h`, `12 days`: whole units; above two minutes rounded down, so that no more is said than is certain.
    public static func text(_ seconds: TimeInterval) -> String {
        switch abs(seconds) {
        case let gap where gap < 120: "\(Int(gap.rounded())) s"
        case let gap where gap < 7_200: "\(Int(gap / 60)) min"
        case let gap where gap < 172_800: "\(Int(gap / 3_600)) h"
        case let gap: "\(Int(min(gap, 1e12) / 86_400)) days"
        }
    }
}
