import ClusterModel

// Acknowledgements: which entries each replica has stored durably.
extension ConfigurationLog {
    /// Reports to the group that entries are durable here, or on the witness. This node counts its own acknowledgement at once.
    mutating func acknowledge(epoch: UInt64, index: UInt64, witness: Bool) {
        guard let session else { return }
        send(.acknowledged(epoch: epoch, index: index, witness: witness))
        guard !session.leftOut.contains(me) else { return }
        acknowledged(epoch, index, by: me, witness: witness)
    }

    mutating func acknowledged(_ epoch: UInt64, _ index: UInt64, by node: NodeID, witness: Bool) {
        guard let current = session, let begin = current.begin, current.isPromised, epoch == begin.epoch, index >= baseIndex(begin) else {
            return
        }
        if witness {
            guard let id = current.witnesses[node]?.witnessID else { return }
            session?.witnessAcknowledged[id] = max(current.witnessAcknowledged[id] ?? 0, index)
        } else {
            session?.acknowledged[node] = max(current.acknowledged[node] ?? 0, index)
        }
        advance()
    }
}
