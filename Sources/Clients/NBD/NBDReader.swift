import Glibc
import Synchronization
import UnixSockets

/// The client's side: reads an export that a program serves at a Unix socket. It blocks, one read after the other, and gives up on a server that
/// says nothing for a minute.
public final class NBDReader: Sendable {
    public let byteCount: UInt64
    /// Whether the server tells what was written: see ``changes()``.
    public let knowsChanges: Bool
    private let connection: Mutex<Connection>

    private struct Connection {
        let socket: Int32
        var cookie: UInt64 = 0
        /// Why nothing that comes after can be understood.
        var problem: NBDReaderError?
    }
    private static let patience = 60
    private static let optionMagic: UInt64 = 0x4948_4156_454f_5054
    private static let largestText = 64 << 10

    /// - Parameters:
    ///   - user: Whom the server runs as: nothing else that listens there is asked.
    ///   - bitmap: In which QEMU has noted what was written.
    public init(path: String, export: String = "", user: uid_t, bitmap: String? = nil) throws(NBDReaderError) {
        let socket = try Self.connect(to: path, user)
        do throws(NBDReaderError) { (byteCount, knowsChanges) = try Self.open(export, socket, bitmap) } catch {
            close(socket)
            throw error
        }
        connection = Mutex(Connection(socket: socket))
    }

    deinit { connection.withLock { _ = close($0.socket) } }

    /// Fills a buffer, of 32 MiB at most.
    public func read(at offset: UInt64, into buffer: UnsafeMutableRawBufferPointer) throws(NBDReaderError) {
        guard offset <= byteCount, UInt64(buffer.count) <= byteCount - offset, buffer.count <= NBDHandshake.largestRequest else {
            throw NBDReaderError("\(buffer.count) bytes at offset \(offset) are outside the disk of \(byteCount) bytes")
        }
        try connection.withLock { (connection) throws(NBDReaderError) in
            if let problem = connection.problem { throw problem }
            connection.cookie += 1
            do throws(NBDReaderError) { try Self.read(at: offset, into: buffer, connection.socket, connection.cookie) } catch {
                if !error.isAnswer { connection.problem = error }
                throw error
            }
        }
    }

    /// Where the disk was written, in order, as the server has noted it.
    ///
    /// - Precondition: ``knowsChanges``
    public func changes() throws(NBDReaderError) -> [Range<UInt64>] {
        precondition(knowsChanges, "the export has no dirty bitmap")
        return try connection.withLock { (connection) throws(NBDReaderError) in
            if let problem = connection.problem { throw problem }
            var (place, changes): (UInt64, [Range<UInt64>]) = (0, [])
            while place < byteCount {
                connection.cookie += 1
                let length = UInt32(min(byteCount - place, 1 << 30))
                do throws(NBDReaderError) {
                    for run in try Self.status(at: place, length, connection.socket, connection.cookie) {
                        let end = min(place + UInt64(run.length), byteCount)
                        if run.isChanged { changes.append(place..<end) }
                        place = end
                    }
                } catch {
                    connection.problem = error
                    throw error
                }
            }
            return changes
        }
    }

    private static func request(
        _ command: NBDRequest.Command, at offset: UInt64, _ length: UInt32, _ socket: Int32, _ cookie: UInt64
    ) throws(NBDReaderError) {
        var request: [UInt8] = []
        request.append(number: 0x2560_9513 as UInt32)
        request.append(number: 0 as UInt16)
        request.append(number: command.rawValue)
        request.append(number: cookie)
        request.append(number: offset)
        request.append(number: length)
        try send(request, socket)
    }

    /// - Returns: Runs from `offset` on, at least one.
    private static func status(
        at offset: UInt64, _ length: UInt32, _ socket: Int32, _ cookie: UInt64
    ) throws(NBDReaderError) -> [(length: UInt32, isChanged: Bool)] {
        try request(.blockStatus, at: offset, length, socket, cookie)
        var head = try take(20, socket)
        guard head.number(UInt32.self) == 0x668e_33ef, head.number(UInt16.self) == 1, head.number(UInt16.self) == 5,
            head.number(UInt64.self) == cookie
        else { throw .disorder }
        let count = Int(head.number(UInt32.self))
        guard count >= 12, count % 8 == 4, count <= 64 << 20 else { throw .disorder }
        // The first four bytes say which of the facts that were asked for they are: there is one.
        var content = try take(count, socket).dropFirst(4)
        var runs: [(length: UInt32, isChanged: Bool)] = []
        while !content.isEmpty { runs.append((content.number(UInt32.self), content.number(UInt32.self) & 1 == 1)) }
        guard runs.allSatisfy({ $0.length > 0 }) else { throw .disorder }
        return runs
    }

    private static func read(
        at offset: UInt64, into buffer: UnsafeMutableRawBufferPointer, _ socket: Int32, _ cookie: UInt64
    ) throws(NBDReaderError) {
        try request(.read, at: offset, UInt32(buffer.count), socket, cookie)
        var (missing, refusal): (Int, NBDReaderError?) = (buffer.count, nil)
        while true {
            var head = try take(16, socket)
            let magic = head.number(UInt32.self)
            if magic == 0x6744_6698 {
                // Without data: only an error comes like this.
                let error = head.number(UInt32.self)
                guard head.number(UInt64.self) == cookie, error != 0 else { throw .disorder }
                throw NBDReaderError(errno: error)
            }
            let (flags, kind) = (head.number(UInt16.self), head.number(UInt16.self))
            guard magic == 0x668e_33ef, head.number(UInt64.self) == cookie else { throw .disorder }
            var rest = try take(4, socket)
            let length = Int(rest.number(UInt32.self))
            switch kind {
            case 0: guard length == 0 else { throw .disorder }
            case 1, 2:
                guard length >= (kind == 1 ? 8 : 12) else { throw .disorder }
                var place = try take(kind == 1 ? 8 : 12, socket)
                let start = place.number(UInt64.self)
                let count = kind == 1 ? length - 8 : Int(place.number(UInt32.self))
                guard start >= offset, start - offset <= UInt64(buffer.count), count <= buffer.count - Int(start - offset) else {
                    throw .disorder
                }
                let part = UnsafeMutableRawBufferPointer(rebasing: buffer[Int(start - offset)..<Int(start - offset) + count])
                if kind == 1 { try take(into: part, socket) } else { part.initializeMemory(as: UInt8.self, repeating: 0) }
                missing -= count
            default:
                guard kind & 0x8000 != 0, (6...largestText).contains(length) else { throw .disorder }
                var error = try take(length, socket)
                refusal = NBDReaderError(errno: error.number(UInt32.self))
            }
            guard flags & 1 != 0 else { continue }
            if let refusal { throw refusal }
            guard missing == 0 else { throw .disorder }
            return
        }
    }

    // MARK: Beginning

    private static func connect(to path: String, _ user: uid_t) throws(NBDReaderError) -> Int32 {
        let socket: Int32
        do { socket = try UnixSocket.open(path, timeoutSeconds: patience) } catch { throw NBDReaderError("\(path): \(error)") }
        guard UnixSocket.peer(of: socket)?.user == user else {
            close(socket)
            throw NBDReaderError("a process of another user is listening on \(path)")
        }
        return socket
    }

    /// - Returns: The size of the export, and whether the server has the bitmap.
    private static func open(
        _ export: String, _ socket: Int32, _ bitmap: String?
    ) throws(NBDReaderError) -> (byteCount: UInt64, hasBitmap: Bool) {
        var greeting = try take(18, socket)
        guard greeting.number(UInt64.self) == 0x4e42_444d_4147_4943, greeting.number(UInt64.self) == optionMagic else { throw .disorder }
        let flags = greeting.number(UInt16.self)
        guard flags & 1 == 1 else { throw .disorder }
        var answer: [UInt8] = []
        answer.append(number: UInt32(flags & 3))
        try send(answer, socket)
        // Structured replies; what was written; then the export itself.
        _ = try ask(8, [], socket)
        func text(_ text: String) -> [UInt8] {
            var bytes: [UInt8] = []
            bytes.append(number: UInt32(text.utf8.count))
            return bytes + Array(text.utf8)
        }
        var hasBitmap = false
        if let bitmap { hasBitmap = try ask(10, text(export) + [0, 0, 0, 1] + text("qemu:dirty-bitmap:" + bitmap), socket).hasContext }
        guard let size = try ask(7, text(export) + [0, 0], socket).size else { throw .disorder }
        return (size, hasBitmap)
    }

    /// Asks for an option, and waits until it is granted.
    ///
    /// - Returns: The size of an export, if that was told, and whether facts were named that it tells of its parts.
    private static func ask(
        _ option: UInt32, _ data: [UInt8], _ socket: Int32
    ) throws(NBDReaderError) -> (size: UInt64?, hasContext: Bool) {
        var request: [UInt8] = []
        request.append(number: optionMagic)
        request.append(number: option)
        request.append(number: UInt32(data.count))
        try send(request + data, socket)
        var (size, hasContext): (UInt64?, Bool) = (nil, false)
        while true {
            var head = try take(20, socket)
            guard head.number(UInt64.self) == 0x0003_e889_0455_65a9, head.number(UInt32.self) == option else { throw .disorder }
            let (kind, length) = (head.number(UInt32.self), Int(head.number(UInt32.self)))
            guard length <= largestText else { throw .disorder }
            var content = try take(length, socket)
            if kind == 1 { return (size, hasContext) }
            if kind == 4 {
                hasContext = true
                continue
            }
            guard kind == 3 else {
                throw NBDReaderError("the NBD server rejected the request for the disk (reply type \(kind))", isAnswer: true)
            }
            if length >= 10, content.number(UInt16.self) == 0 { size = content.number(UInt64.self) }
        }
    }

    // MARK: Bytes

    private static func send(_ bytes: [UInt8], _ socket: Int32) throws(NBDReaderError) {
        var done = 0
        while done < bytes.count {
            let count = bytes.withUnsafeBytes {
                Glibc.send(socket, $0.baseAddress.map { $0 + done }, bytes.count - done, Int32(MSG_NOSIGNAL))
            }
            if count < 0, errno == EINTR { continue }
            guard count > 0 else { throw .silence }
            done += count
        }
    }

    private static func take(_ count: Int, _ socket: Int32) throws(NBDReaderError) -> ArraySlice<UInt8> {
        let memory = UnsafeMutableRawBufferPointer.allocate(byteCount: max(count, 1), alignment: 8)
        defer { memory.deallocate() }
        try take(into: UnsafeMutableRawBufferPointer(rebasing: memory[..<count]), socket)
        return Array(memory[..<count])[...]
    }

    private static func take(into buffer: UnsafeMutableRawBufferPointer, _ socket: Int32) throws(NBDReaderError) {
        var done = 0
        while done < buffer.count {
            let count = recv(socket, buffer.baseAddress.map { $0 + done }, buffer.count - done, 0)
            if count < 0, errno == EINTR { continue }
            guard count > 0 else { throw .silence }
            done += count
        }
    }
}

/// Why a disk is not read.
public struct NBDReaderError: Error, Hashable, CustomStringConvertible {
    public var description: String
    /// The server answered, and goes on.
    var isAnswer: Bool

    init(_ description: String, isAnswer: Bool = false) {
        self.description = description
        self.isAnswer = isAnswer
    }
    /// - Parameter errno: As the protocol has it: Linux's numbers.
    init(errno: UInt32) { self.init("the disk cannot be read: \(String(cString: strerror(Int32(clamping: errno))))", isAnswer: true) }
    static let silence = NBDReaderError("the NBD server of the disk exited or does not respond")
    static let disorder = NBDReaderError("the NBD server of the disk violated the protocol")
}

extension ArraySlice<UInt8> {
    /// Takes a number off the beginning: big endian.
    fileprivate mutating func number<Number: FixedWidthInteger>(_ type: Number.Type) -> Number {
        let count = MemoryLayout<Number>.size
        precondition(self.count >= count, "\(self.count) bytes for a number of \(count)")
        defer { removeFirst(count) }
        return prefix(count).reduce(0) { $0 << 8 | Number($1) }
    }
}
