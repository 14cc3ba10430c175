import ClusterModel
import ClusterRules
import Corosync
import Executors
import Logging

/// The group of node services: messages in one order for all.
extension ClusterMember {
    static let groupName = "apus"

    /// Joins the group whenever Corosync is there, and tells the log what comes from it.
    func followGroup() async {
        var complaint: CorosyncError?
        for await _ in ticks(every: .milliseconds(200), startsNow: true) {
            // What is asked earlier keeps Corosync busy with nothing (decision 0007).
            guard await poll(within: nil, every: .milliseconds(50), until: { standing.isRingDecided }) else { return }
            do throws(CorosyncError) {
                let group = try await ProcessGroup.join(Self.groupName, on: executor, within: .seconds(3))
                complaint = nil
                corosync(problem: nil)
                await takePart(in: group)
            } catch {
                if error != complaint { logger.warning("cannot connect to Corosync", metadata: ["reason": "\(error)"]) }
                complaint = error
                corosync(problem: "\(error)")
            }
            left()
        }
    }

    private func takePart(in group: ProcessGroup) async {
        self.group = group
        updateMessageHold()
        // The group runs on this actor's thread, so a message needs neither a task nor a thread switch.
        let (ended, end) = AsyncStream<Void>.makeStream()
        group.events.forward(on: executor) { [weak self] event in
            guard self?.assumeIsolated({ $0.received(event, in: group) }) != true else { return }
            end.finish()
        }
        for await _ in ended {}
        self.group = nil
        await group.leave()
    }

    /// - Returns: Whether the membership goes on.
    private func received(_ event: ProcessGroupEvent?, in group: ProcessGroup) -> Bool {
        guard self.group === group, let event else { return false }
        switch event {
        case .message(let from, let bytes): received(bytes, from: from)
        case .membership(let members, _, _): groupChanged(members.compactMap(Self.member))
        case .ring: break
        case .lost(let error):
            logger.warning("lost the connection to Corosync", metadata: ["reason": "\(error)"])
            return false
        }
        return true
    }

    private func received(_ bytes: [UInt8], from sender: Corosync.GroupMember) {
        guard let from = Self.member(sender) else { return }
        do throws(CodingError) {
            switch try GroupMessage.decode(bytes) {
            case .log(let message): feed(.delivered(from: from, message))
            case .wrote(let version):
                corosyncVersions.wrote(version, from.node)
                noteNews()
            case .runs(let version):
                corosyncVersions.runs(version, from.node)
                noteNews()
            case .understands(let level):
                standing.levels[from.node] = Int(clamping: level)
                announcedLevels[from.node] = Int(clamping: level)
                leaveOutUnsupportedMembers()
                publish()
            case .newcomer: newcomers.insert(from.node)
            case .echo(let number): heardEcho(number, from: from)
            case nil: logger.debug("ignoring a message of an unknown type", metadata: ["node": "\(sender.node)"])
            }
        } catch {
            // From a version that speaks otherwise: to this node it is as if that one said nothing.
            logger.warning("ignoring an unreadable message", metadata: ["node": "\(sender.node)", "reason": "\(error)"])
        }
    }

    private static func member(_ member: Corosync.GroupMember) -> ClusterRules.GroupMember? {
        NodeID(member.node).map { ClusterRules.GroupMember(node: $0, process: member.processID) }
    }

    /// What is meant for a group that is gone goes with it: the log asks again.
    func send(_ message: GroupMessage) {
        let bytes = message.encoded()
        group?.assumeIsolated { $0.post(bytes) }
    }

    private func groupChanged(_ members: [ClusterRules.GroupMember]) {
        standing.members = members.map(\.node).sorted()
        logger.info("group", metadata: ["members": "\(members.sorted().map { "\(names($0.node)):\($0.process)" }.joined(separator: ", "))"])
        groupIsAlive()
        // Before the log's first message, so that the leader of the next epoch has heard it of all.
        newcomers = []
        if isNewcomer { send(.newcomer) }
        (logMembers, announcedLevels) = (members, [:])
        feed(.membership(members))
        corosyncVersions.forget(exceptFor: standing.members)
        // One that comes back may be of another version.
        standing.levels = standing.levels.filter { level in members.contains { $0.node == level.key } }
        send(.understands(level: UInt64(ClusterCoding.version)))
        // Who is new does not know it yet.
        if let version = corosyncVersions.writtenVersion(of: settings.node) { send(.wrote(version: version)) }
        if let version = corosyncVersions.runningVersion(of: settings.node) { send(.runs(version: version)) }
        publish()
    }

    /// For the log, this is the same as if their node services had left the group.
    private func leaveOutUnsupportedMembers() {
        let supported = SupportWindow.logMembers(among: logMembers, levels: announcedLevels)
        guard supported != logMembers else { return }
        let nodes = logMembers.filter { !supported.contains($0) }.map { names($0.node) }
        logger.warning("ignoring nodes that run an unsupported release", metadata: ["nodes": "\(nodes.joined(separator: ", "))"])
        logMembers = supported
        feed(.membership(supported))
    }

    private func left() {
        (standing.members, logMembers) = ([], [])
        corosyncVersions.forget(exceptFor: [])
        feed(.membership([]))
        publish()
    }

    func corosync(problem: String?) {
        guard standing.corosyncProblem != problem else { return }
        standing.corosyncProblem = problem
        publish()
    }
}
