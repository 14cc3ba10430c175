import ClusterAPI
import Foundation
import HTTPTypes
import Hummingbird
import HummingbirdCore
import NIOCore

extension Response {
    /// Streams a file at the speed of the client. The transfer continues if the file is deleted.
    static func attachment(_ file: FileReply) throws(APIError) -> Response {
        let url = URL(filePath: file.path)
        let handle: FileHandle
        let byteCount: UInt64
        do {
            handle = try FileHandle(forReadingFrom: url)
            byteCount = try handle.seekToEnd()
            try handle.seek(toOffset: 0)
        } catch { throw APIError(.failed, "Cannot open the file for the download: \(error)") }
        return Response(
            status: .ok, headers: [.contentType: BinaryContent.contentType, .contentDisposition: disposition(of: url.lastPathComponent)],
            body: ResponseBody(contentLength: Int(byteCount)) { writer in
                while let chunk = try await Self.nextChunk(of: handle), !chunk.isEmpty {
                    try await writer.write(chunk.withUnsafeBytes { ByteBuffer(bytes: $0) })
                }
                try await writer.finish(nil)
            })
    }

    /// Reads outside the cooperative thread pool, because the call blocks.
    private static func nextChunk(of handle: FileHandle) async throws -> Data? {
        try await withCheckedThrowingContinuation { continuation in
            DispatchQueue.global().async { continuation.resume(with: Result(catching: { try handle.read(upToCount: 1 << 20) })) }
        }
    }

    /// RFC 6266. The name comes from a guest, so it can contain any character.
    static func disposition(of name: String) -> String {
        let encoded = name.utf8.map { byte -> String in
            let character = Character(Unicode.Scalar(byte))
            let isPlain = character.isASCII && (character.isLetter || character.isNumber || "-._".contains(character))
            return isPlain ? String(character) : String(format: "%%%02X", Int32(byte))
        }.joined()
        return "attachment; filename=\"\(encoded)\"; filename*=UTF-8''\(encoded)"
    }
}
