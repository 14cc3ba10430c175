import Executors
import Foundation
import Logging

/// A certificate of the administrator's own, shown anew when its file changes: such certificates are renewed every few weeks.
public struct OwnCertificate: Hashable, Sendable {
    /// PEM, with the certificates between it and the authority.
    private let certificate: String
    private let key: String
    private static let interval = Duration.seconds(30)

    public init(certificate: String, key: String) {
        self.certificate = certificate
        self.key = key
    }

    /// - Throws: ``NodeServerError/unusableCertificate(path:reason:)``.
    public func show(on identity: ListenerIdentity) throws(NodeServerError) { try identity.showOwn(certificate: certificate, key: key) }

    /// Until cancelled. A file that cannot be used leaves what is shown.
    func keepShown(on identity: ListenerIdentity, _ logger: Logger) async {
        var shown = changedAt
        for await _ in ticks(every: Self.interval) {
            let now = changedAt
            guard now != shown else { continue }
            shown = now
            do throws(NodeServerError) {
                try show(on: identity)
                logger.notice("loaded the new web console certificate", metadata: ["file": "\(certificate)"])
            } catch {
                logger.error("cannot use the new web console certificate, keeping the previous one", metadata: ["reason": "\(error)"])
            }
        }
    }

    private var changedAt: [Date?] {
        [certificate, key].map { try? FileManager.default.attributesOfItem(atPath: $0)[.modificationDate] as? Date }
    }
}
