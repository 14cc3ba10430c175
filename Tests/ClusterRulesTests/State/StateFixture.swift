import ClusterModel
import ClusterRules
import Foundation
import TestSupport

/// Values that the tests of the state share.
enum StateFixture {
    static func id(_ number: UInt16) -> NodeID { NodeID(rawValue: number) ?? NodeID(rawValue: 1)! }
    static func uuid(_ number: Int) -> UUID {
        UUID(uuid: (0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, UInt8(number >> 8 & 0xff), UInt8(number & 0xff)))
    }
    static let witnessDisk = DiskID("naa.0001")
    static let dataDisk = DiskID("naa.0002")
    static func place(_ index: UInt64 = 1, by: String? = nil) -> CommandPlace {
        CommandPlace(index: index, time: WallTime(milliseconds: Int64(index) * 1000), proposer: id(1), requestedBy: by)
    }
    static func certificate(_ serial: String) -> CertificateFacts {
        CertificateFacts(serial: serial, fingerprint: "f" + serial, notAfter: WallTime(milliseconds: 1_000_000_000))
    }
    static func newNode(_ number: UInt16) -> NewNode {
        NewNode(
            id: id(number), name: NodeName(unchecked: "node\(number)"),
            addresses: NodeAddresses(rings: ["10.0.1.\(number)"], migration: "10.0.2.\(number)"), certificate: certificate("\(number)"))
    }
    static func founding(nodes: Int, witness: Witness, quorum: QuorumSettings? = nil) -> ClusterFounding {
        let model = QuorumModel.recommended(nodes: nodes, witness: witness)
        let numbers = (1...UInt16(nodes)).map { $0 }
        let table = VoteTable(
            nodes: Dictionary(uniqueKeysWithValues: numbers.map { (id($0), 1) }), witness: model == .nodeMajority ? 0 : 1)
        return ClusterFounding(
            id: uuid(1), name: ClusterName(unchecked: "office"), nodes: numbers.map(newNode),
            disks: [
                ClusterDisk(id: witnessDisk, use: .witness, addedAt: WallTime(milliseconds: 0)),
                ClusterDisk(
                    id: dataDisk, use: .clusterSharedVolume(id: uuid(2), label: "data"), addedAt: WallTime(milliseconds: 0)),
            ],
            witness: witness, quorum: quorum ?? QuorumSettings(model: model), votes: table,
            authority: ClusterAuthority(certificatePEM: "CERTIFICATE", privateKeyPEM: Secret("THE-KEY")))
    }
    /// A cluster of nodes 1...n, all up.
    static func cluster(nodes: Int, witness: Witness = .disk(id: witnessDisk), quorum: QuorumSettings? = nil) throws -> ClusterState {
        var state = ClusterState()
        try apply(.createCluster(founding: founding(nodes: nodes, witness: witness, quorum: quorum)), at: place(), to: &state)
        return state
    }
    /// A cluster of three nodes that has risen to a level, and runs the VM `web` on one of them.
    static func cluster(level: Int, runningWebOn owner: NodeID) throws -> ClusterState {
        var state = try cluster(nodes: 3)
        let web = machine("web")
        if level > 1 { try apply(.raiseLevel(level: level), at: place(), to: &state) }
        try apply(.addMachine(machine: web, owner: owner, epoch: 1), at: place(2), to: &state)
        try apply(.startMachine(machine: web.name), at: place(3), to: &state)
        return state
    }

    static func machine(_ name: String, number: Int = 7) -> VirtualMachine {
        VirtualMachine(
            definition: VMDefinition.sample(name, id: uuid(number), memoryMiB: 512, disks: [VMDisk(name: "root", byteCount: 1 << 30)]),
            extents: ["root": Extent(disk: dataDisk, byteOffset: UInt64(number) << 30, byteCount: 1 << 30)], firmwareVariables: nil,
            ownershipSlot: OwnershipSlot(disk: dataDisk, index: number))
    }
    static func entry(
        _ index: UInt64, _ command: ClusterCommand, request: UInt64? = nil, node: UInt16 = 1, incarnation: UInt64 = 5
    ) throws -> LogEntry {
        LogEntry(
            index: index, epoch: 1, request: RequestID(node: id(node), incarnation: incarnation, number: request ?? index),
            payload: try ClusterCoding.bytes(
                of: CommandProposal(time: WallTime(milliseconds: Int64(index)), requestedBy: "root on node1", command: command)),
            votes: command.votes, chain: index)
    }
}

/// Applies commands as the next entries of the log.
func run(_ commands: [ClusterCommand], _ state: inout ClusterState) throws {
    for command in commands {
        try apply(command, at: StateFixture.place(state.appliedIndex + 1), to: &state)
        state.appliedIndex += 1
    }
}

extension ClusterState {
    /// Returns the error with which this state rejects a command, or "accepted".
    func rejection(of command: ClusterCommand) -> String {
        var state = self
        do { try run([command], &state) } catch { return "\(error)" }
        return "accepted"
    }
}
