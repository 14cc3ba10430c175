public import Foundation

/// The port and the settings of a receiving relay that has yet to be started.
///
/// Release it after the start. It keeps the port open, so a sender would not notice that the relay has exited.
public final class ReceivingRelay: Sendable {
    /// The port on the migration network.
    public let port: Int
    private let listener: ListeningSocket
    private let cargo: RelayCargo
    private let migration: UUID
    private let source: String
    private let identityFolder: String

    /// Opens the port. See ``MemoryStreams/receive(_:of:into:from:on:)`` for the parameters.
    public init(
        _ cargo: RelayCargo = .memory, of migration: UUID, from source: String, on address: String, identityFolder: String
    ) throws(MachineProcessError) {
        let listener = try ListeningSocket(address: address)
        port = try listener.port
        self.listener = listener
        self.cargo = cargo
        self.migration = migration
        self.source = source
        self.identityFolder = identityFolder
    }

    /// Starts the relay. It connects to QEMU only when the source sends, so QEMU need not listen yet.
    func start(in folder: MachineFolder, for user: MachineUser) throws(MachineProcessError) {
        _ = try MemoryStreams(identityFolder: identityFolder, user: user)
            .start(["--deliver-to", folder.arrivingSocket(for: cargo)], listener, cargo, migration, with: source, in: folder)
    }
}
