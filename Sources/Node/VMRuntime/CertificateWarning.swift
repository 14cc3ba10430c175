import Synchronization

/// The current warning about this node's console certificate, which the other nodes read in its facts.
package final class CertificateWarning: Sendable {
    package let text = Mutex<String?>(nil)
}
