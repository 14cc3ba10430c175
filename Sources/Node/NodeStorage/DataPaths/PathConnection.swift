import ClusterAPI
import ClusterModel
import Executors
import Logging
import SCSI
import SharedDisks

/// The node service's session on one data path, and the disks that it has found there.
actor PathConnection {
    /// A session with its disks and volumes.
    struct Link: Sendable {
        var session: any SANSession
        var inventory: SharedDiskInventory
        var volumes: [DiskID: ClusterSharedVolume]
        let surveyedAt = ContinuousClock.now
    }

    /// How long a request that concerns several paths waits for one of them.
    static let stallTimeout = Duration.seconds(2)

    nonisolated let id: DataPathID
    private let name: String
    private let volumeGuard: VolumeGuard
    private let logger: Logger
    private let connect: @Sendable () async throws -> any SANSession
    private var link: Link?
    private var opening: Task<Link, any Error>?
    private var isRemoved = false
    /// Why the last attempt to open a session failed; nil after a success.
    private(set) var openFailure: String?
    /// When ``visibleDisks()`` stops waiting for a new session. It waits once for each outage.
    private var reconnectDeadline: ContinuousClock.Instant?
    /// Whether ``surveyUnlessStalled(wanted:)`` has given up on this path. The next successful survey resets it.
    private var isStalled = false
    /// Serializes the metadata changes of each volume, across sessions.
    private var gates: [DiskID: SerialGate] = [:]

    /// - Parameter name: The storage in log messages, such as "the SAN".
    init(
        _ id: DataPathID, name: String, volumeGuard: VolumeGuard, logger: Logger,
        connect: @escaping @Sendable () async throws -> any SANSession
    ) {
        self.id = id
        self.name = name
        self.volumeGuard = volumeGuard
        self.logger = logger
        self.connect = connect
    }

    // MARK: Session

    /// The link; nil if its session is lost. It does not wait for the storage.
    var current: Link? { link.flatMap { $0.session.loss == nil ? $0 : nil } }

    /// Replaces a lost session within a second. Runs until it is canceled or the path is removed.
    func keepConnected() async {
        var hasWarned = false
        for await _ in ticks(every: .seconds(1), startsNow: true) {
            guard !isRemoved else { return }
            do {
                // A slow disk would otherwise be missing until a request needs it.
                if try await connected().inventory.hasSlowDisks || isStalled { _ = try await surveyAgain() }
                hasWarned = false
            } catch {
                if !hasWarned { logger.warning("\(name) is unreachable, retrying every second", metadata: ["error": "\(error)"]) }
                hasWarned = true
            }
        }
    }

    func close() async {
        opening?.cancel()
        await link?.session.close()
        link = nil
    }

    /// Closes the session permanently. Afterward, no request starts the path's process again.
    func remove() async {
        isRemoved = true
        opening?.cancel()
        if case .success(let late)? = await opening?.result { await late.session.close() }
        await close()
    }

    /// The link, after opening a new session if necessary.
    func connected() async throws -> Link {
        guard !isRemoved else { throw APIError(.notFound, "The cluster no longer uses \(name). See: apus disk list") }
        if let current { return current }
        if let opening { return try await opening.value }
        let task = Task { try await open() }
        opening = task
        defer { opening = nil }
        let new: Link
        do { new = try await task.value } catch {
            openFailure = (error as? APIError)?.message ?? "\(error)"
            throw error
        }
        openFailure = nil
        link = new
        reconnectDeadline = nil
        return new
    }

    private func open() async throws -> Link {
        if let lost = link?.session.loss { logger.warning("the session to \(name) was lost", metadata: ["reason": "\(lost)"]) }
        await link?.session.close()
        link = nil
        let session = try await connect()
        let link = try await survey(session)
        logger.info("connected to \(name)", metadata: ["by": "\(session.name)", "disks": "\(link.inventory.items.count)"])
        return link
    }

    // MARK: Disks

    func gate(of disk: DiskID) -> SerialGate {
        let gate = gates[disk] ?? SerialGate()
        gates[disk] = gate
        return gate
    }

    private func survey(_ session: any SANSession, wanted: Set<DiskID>? = nil) async throws -> Link {
        let earlier = link.flatMap { ($0.session as AnyObject) === (session as AnyObject) ? $0 : nil }
        let inventory = try await SharedDiskInventory.take(
            of: session, knowing: earlier?.inventory, wanted: id == .san ? wanted : nil, guardedBy: volumeGuard)
        // An emulated target lists its LUN also while the backend stalls. The node must not forget the disk then.
        if case .backend(let disk) = id, inventory.hasSlowDisks || inventory.disk(disk) == nil {
            throw APIError(.unreachable, "Cannot read \(name): \(inventory.problems.first ?? "its ID is not \(disk).")")
        }
        for problem in inventory.problems where earlier?.inventory.problems.contains(problem) != true {
            logger.warning("a LUN cannot be used", metadata: ["problem": "\(problem)"])
        }
        var volumes: [DiskID: ClusterSharedVolume] = [:]
        for item in inventory.items {
            guard case .clusterSharedVolume(let volume, let label) = item.status.content else { continue }
            // A volume stays open as long as its session.
            if let known = earlier?.volumes[item.disk.id], known.id == volume, known.label == label,
                known.disk.capacity == item.disk.capacity
            {
                volumes[item.disk.id] = known
            } else {
                volumes[item.disk.id] = try await ClusterSharedVolume.open(item.disk, gate: gate(of: item.disk.id))
            }
        }
        isStalled = false
        return Link(session: session, inventory: inventory, volumes: volumes)
    }

    /// Reads the disks again, because they can be added, removed, or changed by another node.
    ///
    /// - Parameter wanted: The disks of the SAN whose current state the caller needs; nil for all.
    func surveyAgain(wanted: Set<DiskID>? = nil) async throws -> Link {
        let session = try await connected().session
        let new: Link
        do { new = try await survey(session, wanted: wanted) } catch  where session.loss != nil {
            // A survey only reads, so it is safe to repeat in the next session.
            new = try await survey(connected().session)
        }
        link = new
        return new
    }

    /// Like ``surveyAgain(wanted:)``, but waits only once for each outage, and only for ``stallTimeout``.
    ///
    /// - Returns: nil if the path is slow or unreachable. ``keepConnected()`` then retries, and logs the cause.
    func surveyUnlessStalled(wanted: Set<DiskID>? = nil) async -> Link? {
        guard !isStalled else { return nil }
        let survey = Task { try? await surveyAgain(wanted: wanted) }
        defer { survey.cancel() }
        if case let link?? = await survey.value(until: .now + Self.stallTimeout) { return link }
        if !Task.isCancelled { isStalled = true }
        return nil
    }

    /// The disks of the current session. It waits up to a second for a session that was just lost.
    func visibleDisks() async -> [DiskID] {
        let end = reconnectDeadline ?? .now + .seconds(1)
        if current == nil { reconnectDeadline = end }
        return await poll(within: end - .now, every: .milliseconds(20), for: { current?.inventory.items.map(\.disk.id) }) ?? []
    }
}
