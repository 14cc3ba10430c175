import ClusterAPI
import ClusterModel
import Lab
import NodeClient

@testable import ClusterTesting

extension StormOperation {
    /// The volume commands for Ceph. `csv2` is on Ceph in every lab that has it.
    ///
    /// An interrupted command must succeed when it is repeated on the idle cluster.
    static let onCeph: [Self] = [
        Self("add-volume", when: \.canAddVolume) { call in
            let (storm, label, ceph) = (call.storm, "extra\(call.id)", try call.storm.lab.ceph())
            let connection = ceph.connectionArguments.joined(separator: " ")
            let command = "disk add ceph \(ceph.image(label).name) --label \(label) \(connection)"
            // The second site has no mapping for the new volume.
            if try await call.apus(command + " --size 2G"), !call.vm.isReplicated {
                try await call.apus("vm move-disks \(call.vm) \(label)")
            }
            call.afterRound {
                // After a crash, the image can exist without being listed. The command then asks you to omit the size.
                if !call.succeeded, try await !storm.attempt(command + " --size 2G", on: call.node) { try await storm.require(command) }
                try await storm.requireVolume(label, byteCount: 2 << 30)
                storm.extraVolume = label
            }
        },
        Self("remove-volume", when: \.canRemoveVolume) { call in
            guard let label = call.storm.extraVolume else { return }
            guard try await call.storm.attempt("disk drain \(label)", on: call.node) else { return }
            try await call.apus("disk remove \(label)")
            call.afterRound {
                if !call.succeeded, try await call.storm.volume(label) != nil { try await call.storm.require("disk remove \(label)") }
                try await call.storm.requireVolume(label, byteCount: nil)
                call.storm.extraVolume = nil
            }
        },
        Self("grow-volume") { call in
            call.storm.growthByteCount += 16 << 20
            let size = call.storm.lab.description.disks[2].byteCount + call.storm.growthByteCount
            let command = "disk grow csv2 --size \(size >> 20)MiB"
            try await call.apus(command)
            call.afterRound {
                if !call.succeeded { try await call.storm.require(command) }
                try await call.storm.requireVolume("csv2", byteCount: size)
            }
        },
        Self("set-monitors") { call in
            // Two spellings of the same monitor. A change makes all nodes reconnect.
            let monitor = "v2:\(LabNetwork.sanAddress):3300"
            try await call.apus("disk set csv2 --monitors \(call.pick([monitor, "[\(monitor)]"]))")
        },
    ]
}

extension StormCall {
    fileprivate var canAddVolume: Bool { storm.extraVolume == nil }
    fileprivate var canRemoveVolume: Bool { storm.extraVolume != nil }
}

extension OperationStorm {
    func volume(_ label: String) async throws -> SharedDiskStatus? {
        try await sites.hq.client().disks().first { if case .clusterSharedVolume(_, label) = $0.content { true } else { false } }
    }

    /// Waits until the cluster lists a volume with this size, or no such volume if the size is nil.
    fileprivate func requireVolume(_ label: String, byteCount: UInt64?) async throws {
        try await wait(for: "the change of volume \(label)") {
            let found = try await volume(label)?.byteCount
            return found == byteCount ? [] : [found.map { "it has \($0) bytes" } ?? "it is missing"]
        }
    }
}
