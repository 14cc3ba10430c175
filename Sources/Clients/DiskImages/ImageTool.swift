import ByteStreams
import Executors
import Foundation
import Processes

/// `qemu-img`, which knows the formats of disk images, with nothing in reach but the images that it is given.
///
/// It runs as nobody, can write no file, and has its images through sockets on its standard input and output: whatever an image says of
/// other files, there is no way to them.
enum ImageTool {
    /// An image that the tool has, as it is called on its command line.
    enum Place: Int { case input, output }

    /// - Parameters:
    ///   - driver: ``ImageKind/driver``.
    ///   - options: Options of the driver, as members of a JSON object.
    static func name(_ place: Place, _ driver: String, options: [String] = []) -> String {
        // A backing file is what an image builds on. Without the word here the image itself could name one.
        let backing = driver == "qcow2" || driver == "qed" ? #""backing":null,"# : ""
        let members = backing + options.map { $0 + "," }.joined()
        return #"json:{"driver":"\#(driver)",\#(members)"file":{"driver":"nbd","server":{"type":"fd","str":"\#(place.rawValue)"}}}"#
    }

    /// What the tool says of an image.
    struct Facts: Decodable {
        /// Of the disk that the image holds.
        var virtualByteCount: UInt64
        var snapshots: [Snapshot]
        private enum Keys: String, CodingKey {
            case snapshots
            case virtualByteCount = "virtual-size"
        }
        struct Snapshot: Decodable {
            /// The image's own: digits.
            var number: String
            var name: String
            /// Since 1970.
            var seconds: Int64
            enum CodingKeys: String, CodingKey {
                case name
                case number = "id"
                case seconds = "date-sec"
            }
        }
        init(from decoder: any Decoder) throws {
            let members = try decoder.container(keyedBy: Keys.self)
            virtualByteCount = try members.decode(UInt64.self, forKey: .virtualByteCount)
            snapshots = try members.decodeIfPresent([Snapshot].self, forKey: .snapshots) ?? []
        }
    }

    static func facts(of image: any ImageBytes, _ driver: String) async throws -> Facts {
        try await ask(image, ["info", "--output=json", name(.input, driver)], for: Facts.self)
    }

    /// Takes, deletes or goes back to a snapshot.
    ///
    /// - Parameters:
    ///   - option: Of `qemu-img snapshot`.
    ///   - snapshot: A name; to go back to it, its number.
    static func change(_ image: ThinImage, snapshot option: String, _ snapshot: String) async throws {
        let options = image.snapshotOptions
        let arguments = ["snapshot", option, snapshot, name(.input, "qcow2", options: options.members)]
        // The tool sends no requests while it processes the cached tables of a large image.
        try await serving(image.room, silence: .seconds(600)) { input in
            let result = try await Confinement.process("qemu-img", arguments, cacheBytes: options.l2CacheBytes + options.refcountCacheBytes)
                .run(input: .transferred(input))
            guard result.isSuccess else { throw Refusal(result.errors) }
        }
        try await image.room.synchronize()
    }

    /// The size of a qcow2 image with the content of `image`, whose disk has `diskBytes`.
    static func thinByteCount(of image: any ImageBytes, _ driver: String, diskBytes: UInt64, options: [String] = []) async throws -> UInt64
    {
        struct Answer: Decodable {
            var required, full: UInt64
            enum CodingKeys: String, CodingKey {
                case required
                case full = "fully-allocated"
            }
        }
        let answer = try await ask(
            image, ["measure", "--output=json", "-O", "qcow2", name(.input, driver, options: options)], for: Answer.self)
        // The tool counts the metadata of a full disk, which is 2.5 GiB for an empty disk of 16 TiB.
        var unallocated = answer.full - min(answer.required, answer.full)
        // QEMU reports every block of a VHDX as allocated. The format has no compression, so the size of the file limits its data.
        if driver == "vhdx" { unallocated = diskBytes - min(image.byteCount, diskBytes) }
        let clusters = (diskBytes - min(unallocated, diskBytes)) / ThinImage.clusterBytes + 1
        let tables = driver == "qcow2" ? try await ThinImage(in: image).tableCount() : nil
        return min(answer.required, ThinImage.byteCount(clusters: clusters, tables: min(tables ?? clusters, clusters)))
    }

    /// The offset after the last byte that an image uses.
    static func end(of image: ThinImage) async throws -> UInt64 {
        struct Answer: Decodable {
            var end: UInt64
            enum CodingKeys: String, CodingKey { case end = "image-end-offset" }
        }
        // Like a snapshot, a check looks up the refcount of each cluster. It also builds a second copy of the refcounts.
        let options = image.snapshotOptions
        return try await ask(
            image.room, ["check", "--output=json", name(.input, "qcow2", options: options.members)],
            cacheBytes: options.l2CacheBytes + 2 * options.refcountCacheBytes, for: Answer.self
        ).end
    }

    private static func ask<Answer: Decodable>(
        _ image: any ImageBytes, _ arguments: [String], cacheBytes: UInt64 = 0, for answer: Answer.Type
    ) async throws -> Answer {
        let text = try await serving(image) { input in
            let result = try await Confinement.process("qemu-img", arguments, cacheBytes: cacheBytes)
                .run(input: .transferred(input), output: .collected(limit: 1 << 20))
            // qemu-img(1): 3 is room that nothing uses.
            guard [0, 3].contains(result.exitCode) else { throw Refusal(result.errors) }
            return result.output
        }
        return try JSONDecoder().decode(Answer.self, from: Data(text.utf8))
    }

    /// Whether all is there that an image says to have. Where an image was cut off, reading it gives zeros and no error.
    static func isWhole(_ image: any ImageBytes, _ driver: String) async throws -> Bool {
        try await serving(image) { input in
            let result = try await Confinement.process("qemu-img", ["check", "-q", name(.input, driver)])
                .run(input: .transferred(input), errors: .collected(limit: 1 << 20))
            // qemu-img(1): 3 is room that nothing uses, 63 a format that cannot be checked.
            return [0, 3, 63].contains(result.exitCode)
        }
    }

    /// Writes the disk that an image holds into another one, which is there already and has only zeros.
    ///
    /// - Parameter progress: How far the first was read, in its own bytes, now and then.
    static func convert(
        _ image: any ImageBytes, _ driver: String, options: [String] = [], to other: any ImageBytes, _ otherDriver: String,
        progress: @escaping @Sendable (UInt64) -> Void
    ) async throws {
        let arguments = [
            "convert", "-n", "--target-is-zero", "-W", "-m", "8", "-t", "writeback", "-O", otherDriver,
            name(.input, driver, options: options),
            name(.output, otherDriver, options: otherDriver == "qcow2" ? ThinImage.wholeTables : []),
        ]
        // qemu-img writes nothing while it waits for a read, so the source's limit applies to both images.
        try await serving(image, silence: image.readTimeout, progress: progress) { input in
            try await serving(other, silence: image.readTimeout) { output in
                let result = try await Confinement.process("qemu-img", arguments)
                    .run(input: .transferred(input), output: .transferred(output))
                guard result.isSuccess else { throw Refusal(result.errors) }
            }
        }
        try await other.synchronize()
    }

    /// What the tool complained about.
    struct Refusal: Error {
        var words: String
        init(_ output: String) {
            let lines = output.split(whereSeparator: \.isNewline)
            words =
                lines.map { String($0.replacing(/^qemu-img: |'?json:\{.*\}'?:? ?/, with: "")) }.first { !$0.isEmpty }
                ?? "qemu-img exited without an error message"
        }
    }

    // MARK: How it runs

    /// How long the tool may ask for nothing.
    static let silence = Duration.seconds(60)

    /// Serves an image to a program for as long as `body` runs that.
    ///
    /// - Parameters:
    ///   - preamble: Bytes that the program receives before the NBD greeting.
    ///   - body: Gives the descriptor to the program.
    /// - Throws: What went wrong with the image before anything that the program said of it.
    static func serving<Result: Sendable>(
        _ image: any ImageBytes, silence: Duration = silence, preamble: [UInt8] = [],
        progress: @escaping @Sendable (UInt64) -> Void = { _ in }, _ body: @escaping @Sendable (Int32) async throws -> Result
    ) async throws -> Result {
        var ends: [Int32] = [0, 0]
        guard socketpair(AF_UNIX, Int32(SOCK_STREAM.rawValue) | Int32(SOCK_CLOEXEC.rawValue), 0, &ends) == 0 else {
            throw Refusal("cannot create a socket: " + FileBytes.systemMessage())
        }
        let theirs = ends[1]
        let stream = try await ByteStream.adopt(ends[0])
        let server = ImageServer(image)
        // If this fails, the program finds the connection closed and reports it.
        if !preamble.isEmpty { _ = await stream.send(preamble) }
        do {
            return try await race {
                try await body(theirs)
            } against: {
                async let _ = server.serve(stream)
                var (last, since) = (0, ContinuousClock.now)
                for await _ in ticks(every: .milliseconds(500)) {
                    progress(server.position)
                    if server.requestCount != last { (last, since) = (server.requestCount, .now) }
                    if ContinuousClock.now - since > silence {
                        throw Refusal("qemu-img made no progress for \(silence.components.seconds) s")
                    }
                }
                return nil
            }
        } catch {
            // A cancellation kills the program, which is not a fault of the image.
            try Task.checkCancellation()
            throw server.problem ?? error
        }
    }
}
