import Synchronization

/// The current warning about this node's console certificate, which the other nodes read in its facts.
final class CertificateWarning: Sendable {
    let text = Mutex<String?>(nil)
}
