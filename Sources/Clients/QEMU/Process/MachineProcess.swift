import CProcess
public import ClusterModel
import Executors
public import Foundation

/// The QEMU of one machine, started by this node service or by one before it: it outlives us.
///
/// No child of ours, so its exit code is unknown; that it ended, and its last words, are known.
public struct MachineProcess: Sendable {
    public private(set) var folder: MachineFolder
    private let handle: ProcessHandle
    /// Whom it runs as.
    public let user: MachineUser
    /// What it was built with.
    public let layout: HardwareLayout
    /// The VM generation ID that its guest sees; nil if the layout has no such device.
    public let generationID: UUID?
    /// The accelerator that it runs with, whatever the node uses for new VMs by now.
    public let acceleration: Acceleration
    /// Whether it continues a guest from a migration or a saved state, instead of booting it.
    public let continuesGuest: Bool
    /// Whether the guest's boot memory is ``SharedMemory``.
    public let hasSharedMemory: Bool
    /// Whether it has an ``IOThread`` for its VirtIO disks.
    public let hasIOThread: Bool
    /// Whether it reaches its disks and taps through a checkpoint relay.
    public let usesCheckpointRelay: Bool
    /// The installed QEMU.
    public static let program = "/usr/bin/qemu-system-x86_64"

    private init(folder: MachineFolder, handle: ProcessHandle, user: MachineUser, arguments: [String]) {
        self.folder = folder
        self.user = user
        self.handle = handle
        hasSharedMemory = SharedMemory.isUsed(in: arguments)
        hasIOThread = IOThread.isUsed(in: arguments)
        usesCheckpointRelay = RelayedAdapter.isUsed(in: arguments)
        layout = HardwareLayout(arguments: arguments)
        generationID = GenerationIDDevice.id(in: arguments)
        acceleration = zip(arguments, arguments.dropFirst()).contains { $0 == "-accel" && $1 == "kvm" } ? .kvm : .tcg
        continuesGuest = arguments.contains("-incoming")
    }

    /// Distinguishes it from other processes with the same ID.
    public var identity: ProcessIdentity { handle.identity }
    public var processID: Int32 { handle.identity.processID }

    /// Whether the installed QEMU is another file than the one that this process runs, as after an update.
    public var isOutdated: Bool {
        var (running, installed) = (stat(), stat())
        guard stat("/proc/\(processID)/exe", &running) == 0, stat(Self.program, &installed) == 0 else { return false }
        return (running.st_dev, running.st_ino) != (installed.st_dev, installed.st_ino)
    }

    /// The same process after its directory has been renamed.
    public func moved(to folder: MachineFolder) -> MachineProcess {
        var moved = self
        moved.folder = folder
        return moved
    }

    /// Starts QEMU as `user` and returns when it has built the machine: disks are open, both monitors answer, no guest code has run.
    ///
    /// The folder is made anew. Files with secrets are gone when this returns, whether it succeeds or not.
    ///
    /// - Parameters:
    ///   - deadline: For QEMU to become ready; a disk that does not answer shows here. It is renewed while QEMU uses CPU time.
    ///   - relay: The relay of an incoming migration, which starts together with QEMU.
    ///   - memory: Required with ``MachineHostSettings/hasSharedMemory``.
    /// - Throws: ``MachineProcessError``; then no process is left.
    public static func start(
        _ commandLine: QEMUCommandLine, folder: MachineFolder, user: MachineUser, program: String = program,
        deadline: Duration = .seconds(20), relay: ReceivingRelay? = nil, memory: SharedMemory? = nil
    ) async throws(MachineProcessError) -> MachineProcess {
        try await onOwnThread("start \(folder.path)") { () throws(MachineProcessError) in
            try startBlocking(commandLine, folder: folder, user: user, program: program, deadline: deadline, relay: relay, memory: memory)
        }
    }

    /// Finds the process of a machine again after a restart of the node service.
    ///
    /// - Parameter machine: nil for whichever it is.
    /// - Returns: nil unless the process of the folder's record lives, is the one that wrote the record, and was started for this
    ///   machine: a process that only got the same number is never taken for it.
    public static func adopt(folder: MachineFolder, machine: UUID? = nil) -> MachineProcess? {
        guard let identity = recorded(in: folder), ProcessIdentity.current(identity.processID) == identity else { return nil }
        let arguments = ProcessIdentity.arguments(of: identity.processID)
        guard let option = arguments.firstIndex(of: "-uuid"), arguments.indices.contains(option + 1),
            machine == nil || UUID(uuidString: arguments[option + 1]) == machine, let handle = ProcessHandle(identity),
            let user = MachineUser(of: identity.processID)
        else { return nil }
        return MachineProcess(folder: folder, handle: handle, user: user, arguments: arguments)
    }

    public var hasEnded: Bool { handle.hasEnded }

    /// Stops or continues the whole process with a signal. That needs no monitor, and a suspended QEMU does not answer its monitor.
    public func setSuspended(_ isSuspended: Bool) {
        handle.send(isSuspended ? SIGSTOP : SIGCONT)
        if usesCheckpointRelay { folder.signalCheckpointRelay(isSuspended ? SIGSTOP : SIGCONT) }
    }

    /// Returns when the process has ended, or when the task is cancelled.
    public func waitForEnd() async { await handle.waitForEnd() }

    /// Waits until the process has ended, at most so long.
    ///
    /// - Returns: whether it has ended.
    public func hasEnded(within limit: Duration) async -> Bool {
        await withTimeout(limit) { [self] in await waitForEnd() }
        return hasEnded
    }

    /// Ends the process at once and waits until it is gone: afterwards it can write nothing more.
    ///
    /// - Parameter limit: The timeout. It is renewed while the process uses CPU time, because freeing terabytes takes minutes.
    /// - Throws: ``MachineProcessError/unkillable(processID:seconds:)``.
    public func kill(within limit: Duration = .seconds(10)) async throws(MachineProcessError) {
        var deadline = ProgressDeadline(for: processID, timeout: limit, periods: 60)
        handle.kill()
        // In a task of its own: a wait that is cancelled ends early, and would say of a process that just dies that it cannot be killed.
        while await !Task(operation: { await hasEnded(within: limit) }).value {
            if deadline.hasExpired() { throw .unkillable(processID: processID, seconds: deadline.elapsedSeconds) }
        }
    }

    /// What QEMU said last; for the message about its end. Reads a file.
    public func lastWords() -> String {
        // `qemu-system-x86_64: ` stands before every message.
        QEMU.lastWords(in: MachineFolder.tail(of: folder.log), program: "qemu-system-x86_64")
    }
}

extension MachineFolder {
    /// - Throws: ``MachineProcessError/alreadyRunning(folder:processID:)``.
    func requireNoProcess() throws(MachineProcessError) {
        guard let identity = MachineProcess.recorded(in: self), ProcessIdentity.current(identity.processID) == identity else { return }
        throw .alreadyRunning(folder: path, processID: identity.processID)
    }
}

extension MachineProcess {
    fileprivate static func recorded(in folder: MachineFolder) -> ProcessIdentity? {
        MachineFolder.tail(of: folder.processRecord, byteCount: 64).flatMap(ProcessIdentity.init(record:))
    }

    /// As ``start(_:folder:user:program:deadline:relay:memory:)``, on the calling thread.
    static func startBlocking(
        _ commandLine: QEMUCommandLine, folder: MachineFolder, user: MachineUser, program: String, deadline: Duration,
        relay: ReceivingRelay? = nil, memory: SharedMemory? = nil
    ) throws(MachineProcessError) -> MachineProcess {
        try folder.requireNoProcess()
        MachineTPM.end(in: folder)
        if !RelayedAdapter.isUsed(in: commandLine.arguments) { try folder.create(for: user) }
        do throws(MachineProcessError) {
            // The storage daemon of the TPM reads the passphrase too.
            for (name, secret) in commandLine.secrets { try folder.write(Array(secret.utf8), to: name, for: user) }
            try commandLine.tpm?.start(in: folder, for: user)
            for (name, bytes) in commandLine.files { try folder.write(bytes, to: name, for: user) }
            let identity = try spawn(program, commandLine, folder: folder, user: user, memory: memory)
            do throws(MachineProcessError) { try relay?.start(in: folder, for: user) } catch {
                DetachedProgram(identity: identity).endBlocking()
                throw error
            }
            let handle = try waitUntilReady(identity, program: program, folder: folder, deadline: deadline)
            try removeSecrets(of: commandLine, in: folder)
            return MachineProcess(folder: folder, handle: handle, user: user, arguments: commandLine.arguments)
        } catch {
            DetachedProgram.running(record: folder.relayRecord(of: .memory))?.endBlocking()
            try removeSecrets(of: commandLine, in: folder)
            MachineTPM.end(in: folder)
            throw error
        }
    }

    /// Ends what ran beside a QEMU that has ended.
    public static func endCompanions(in folder: MachineFolder) async {
        for cargo in RelayCargo.allCases { await MemoryStreams.end(cargo, in: folder) }
        guard MachineTPM.wasStarted(in: folder) else { return }
        await onOwnThread("end \(folder.path)") { MachineTPM.end(in: folder) }
    }

    private static func removeSecrets(of commandLine: QEMUCommandLine, in folder: MachineFolder) throws(MachineProcessError) {
        for name in commandLine.secrets.keys { try folder.remove(folder.file(name)) }
    }

    private static func waitUntilReady(
        _ identity: ProcessIdentity, program: String, folder: MachineFolder, deadline: Duration
    ) throws(MachineProcessError) -> ProcessHandle {
        func words() -> String { QEMU.lastWords(in: MachineFolder.tail(of: folder.log), program: program) }
        guard let handle = ProcessHandle(identity) else { throw .endedAtStart(program: program, words: words()) }
        var deadline = ProgressDeadline(for: identity.processID, timeout: deadline)
        while !deadline.hasExpired() {
            // Two milliseconds pass here, or less when the process ends.
            if handle.waitBlocking(milliseconds: 2) { throw .endedAtStart(program: program, words: words()) }
            if let monitor = MonitorHandshake(socket: folder.eventSocket) {
                switch monitor.waitForAnswer(of: handle, until: deadline.end) {
                case .answered: return handle
                case .closed: continue
                case .deadline: break
                }
            }
        }
        handle.kill()
        guard handle.waitBlocking(milliseconds: 5_000) else { throw .unkillable(processID: identity.processID, seconds: 5) }
        throw .notReady(program: program, seconds: deadline.elapsedSeconds, words: words())
    }

    private static func spawn(
        _ program: String, _ commandLine: QEMUCommandLine, folder: MachineFolder, user: MachineUser, memory: SharedMemory?
    ) throws(MachineProcessError) -> ProcessIdentity {
        let log = try folder.createForRoot(folder.log)
        defer { close(log) }
        let record = try folder.createForRoot(folder.processRecord)
        defer { close(record) }
        defer { withExtendedLifetime(memory) {} }
        return try DetachedProgram.spawn(
            program, commandLine.arguments, input: memory?.file.fileDescriptor ?? -1, log: log, record: record, user: user.userID,
            group: user.groupID, groups: user.groups, avoidsHugePages: commandLine.avoidsHugePages,
            lockedMemoryBytes: commandLine.lockedMemoryBytes)
    }
}
