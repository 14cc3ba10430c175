import ClusterModel

/// ``LogMessage`` as bytes: a version, the kind, the session, and the fields in order, all big endian.
///
/// A member of another version is told apart by the first byte, and what it says is refused as a whole.
public enum LogMessageCodec {
    static let version: UInt8 = 3

    public static func encode(_ message: LogMessage) -> [UInt8] {
        let payloads =
            switch message.body {
            case .chunk(let chunk): chunk.bytes.count
            case .propose(let proposal), .force(let proposal): proposal.payload.count
            case .append(let append): append.items.reduce(0) { $0 + ($1.proposal?.payload.count ?? 0) + 32 }
            default: 0
            }
        return message.encoded(version: version, capacity: payloads + 128)
    }

    /// - Throws: ``CodingError`` for anything that ``encode(_:)`` does not make.
    public static func decode(_ bytes: [UInt8]) throws(CodingError) -> LogMessage { try LogMessage(decoding: bytes, version: version) }
}

extension LogMessage: ByteCoded {
    package func write(to writer: inout ByteWriter) {
        func write<each Field: ByteCoded>(_ kind: UInt8, _ fields: repeat each Field) {
            writer.write(kind, tag.round, tag.membership, repeat each fields)
        }
        switch body {
        case .hello(let hello): write(1, hello)
        case .begin(let begin): write(2, begin)
        case .promised(let epoch, let witness): write(3, epoch, witness)
        case .witness(let report): write(4, report)
        case .fetch(let fetch): write(5, fetch)
        case .chunk(let chunk): write(6, chunk)
        case .chunkReceived(let transfer, let sequence): write(7, transfer, sequence)
        case .propose(let proposal): write(8, proposal)
        case .append(let append): write(9, append)
        case .acknowledged(let epoch, let index, let witness): write(10, epoch, index, witness)
        case .refused(let request, let reason): write(11, request, reason.rawValue)
        case .turnedAway(let node, let version): write(12, node, version)
        case .force(let proposal): write(13, proposal)
        case .pulse: write(14)
        }
    }

    package init(from reader: inout ByteReader) throws(CodingError) {
        let kind: UInt8 = try reader.read()
        tag = SessionTag(round: try reader.read(), membership: try reader.read())
        switch kind {
        case 1: body = .hello(try reader.read())
        case 2: body = .begin(try reader.read())
        case 3: body = .promised(epoch: try reader.read(), witness: try reader.read())
        case 4: body = .witness(try reader.read())
        case 5: body = .fetch(try reader.read())
        case 6: body = .chunk(try reader.read())
        case 7: body = .chunkReceived(transfer: try reader.read(), sequence: try reader.read())
        case 8: body = .propose(try reader.read())
        case 9: body = .append(try reader.read())
        case 10: body = .acknowledged(epoch: try reader.read(), index: try reader.read(), witness: try reader.read())
        case 11:
            let request: RequestID = try reader.read()
            guard let reason = Refusal(rawValue: try reader.read()) else { throw .outOfRange("a rejection reason") }
            body = .refused(request, reason)
        case 12: body = .turnedAway(try reader.read(), tableVersion: try reader.read())
        case 13: body = .force(try reader.read())
        case 14: body = .pulse
        default: throw .unknownKind(kind)
        }
    }
}

extension GroupMember: ByteCoded {
    package func write(to writer: inout ByteWriter) { writer.write(node, process) }
    package init(from reader: inout ByteReader) throws(CodingError) { self.init(node: try reader.read(), process: try reader.read()) }
}

extension Hello: ByteCoded {
    package func write(to writer: inout ByteWriter) { writer.write(members, leftOut, incarnation, replica, witness) }
    package init(from reader: inout ByteReader) throws(CodingError) {
        self.init(
            members: try reader.read(), leftOut: try reader.read(), incarnation: try reader.read(), replica: try reader.read(),
            witness: try reader.read())
    }
}

extension ReplicaReport: ByteCoded {
    package func write(to writer: inout ByteWriter) { writer.write(position, counts, tables) }
    package init(from reader: inout ByteReader) throws(CodingError) {
        self.init(position: try reader.read(), counts: try reader.read(), tables: try reader.readVoteTables())
    }
}

extension ByteReader {
    fileprivate mutating func readVoteTables() throws(CodingError) -> [VoteTable] {
        let tables: [VoteTable] = try read()
        guard tables.count <= 2 else { throw .outOfRange("a list of \(tables.count) vote tables") }
        return tables
    }
}

extension WitnessReport: ByteCoded {
    package func write(to writer: inout ByteWriter) { writer.write(witnessID, replica, requests) }
    package init(from reader: inout ByteReader) throws(CodingError) {
        self.init(witnessID: try reader.read(), replica: try reader.read(), requests: try reader.read())
    }
}

extension Begin: ByteCoded {
    package func write(to writer: inout ByteWriter) {
        writer.write(epoch, leader, base, baseIsWitness, tables, witnessID, witnessHolder, forced)
    }
    package init(from reader: inout ByteReader) throws(CodingError) {
        self.init(
            epoch: try reader.read(), leader: try reader.read(), base: try reader.read(), baseIsWitness: try reader.read(),
            tables: try reader.readVoteTables(), witnessID: try reader.read(), witnessHolder: try reader.read(), forced: try reader.read())
        // An epoch without a table would need no majority.
        guard !tables.isEmpty else { throw .outOfRange("an epoch without a vote table") }
    }
}

extension Fetch: ByteCoded {
    package func write(to writer: inout ByteWriter) { writer.write(transfer, lastIndex, chain, committed, committedChain) }
    package init(from reader: inout ByteReader) throws(CodingError) {
        self.init(
            transfer: try reader.read(), lastIndex: try reader.read(), chain: try reader.read(), committed: try reader.read(),
            committedChain: try reader.read())
    }
}

extension Chunk: ByteCoded {
    package func write(to writer: inout ByteWriter) {
        writer.write(to, transfer, sequence, count)
        writer.write(bytes: bytes)
    }
    package init(from reader: inout ByteReader) throws(CodingError) {
        self.init(
            to: try reader.read(), transfer: try reader.read(), sequence: try reader.read(), count: try reader.read(),
            bytes: try reader.readBytes(limit: LogLimits.chunkBytes))
    }
}

extension Proposal: ByteCoded {
    package func write(to writer: inout ByteWriter) {
        writer.write(request)
        writer.write(bytes: payload)
        // The last byte is unused. Version 0.2 reads it as "order this entry through Corosync".
        writer.write(votes, true)
    }
    package init(from reader: inout ByteReader) throws(CodingError) {
        self.init(request: try reader.read(), payload: try reader.readBytes(limit: LogLimits.payloadBytes), votes: try reader.read())
        _ = try reader.read(Bool.self)
    }
}

extension Append: ByteCoded {
    package func write(to writer: inout ByteWriter) { writer.write(epoch, firstIndex, previousChain, items) }
    package init(from reader: inout ByteReader) throws(CodingError) {
        self.init(epoch: try reader.read(), firstIndex: try reader.read(), previousChain: try reader.read(), items: try reader.read())
        guard firstIndex <= UInt64(Int64.max) else { throw .outOfRange("an entry's index") }
    }
}

extension Append.Item: ByteCoded {
    package func write(to writer: inout ByteWriter) {
        switch self {
        case .proposal(let proposal): writer.write(true, proposal)
        case .delivered(let request): writer.write(false, request)
        }
    }
    package init(from reader: inout ByteReader) throws(CodingError) {
        self = try reader.read() ? .proposal(try reader.read()) : .delivered(try reader.read())
    }
}
