public import Foundation

/// The body of ``Endpoints/beginUpload``. The same file is the one that is alike in all of it.
public struct UploadRequest: Hashable, Described {
    /// Name of the file on the client.
    public var fileName: String
    public var byteCount: UInt64
    /// Modification time of the file. With the name and size, it identifies the file so that you can resume the upload.
    public var changedAt: Date?
    public init(fileName: String, byteCount: UInt64, changedAt: Date? = nil) {
        self.fileName = fileName
        self.byteCount = byteCount
        self.changedAt = changedAt
    }
}

/// A file on its way to the node that was asked. One that nobody goes on with is removed after a day.
public struct FileUpload: Hashable, Described {
    public var id: UUID
    /// Path to pass to POST /v1/images on the same node when the upload is complete. The file is removed when it becomes an image.
    public var path: String
    public var byteCount: UInt64
    /// Number of bytes received, counted from the start of the file.
    public var receivedByteCount: UInt64
    public init(id: UUID, path: String, byteCount: UInt64, receivedByteCount: UInt64) {
        self.id = id
        self.path = path
        self.byteCount = byteCount
        self.receivedByteCount = receivedByteCount
    }
}

/// Bytes as they are: the only body of a request that is no JSON.
public struct BinaryContent: Hashable, Sendable, Codable {
    public static let contentType = "application/octet-stream"
    public var data: Data
    public init(_ data: Data) { self.data = data }
    public init(from decoder: any Decoder) throws { data = try decoder.singleValueContainer().decode(Data.self) }
    public func encode(to encoder: any Encoder) throws {
        var container = encoder.singleValueContainer()
        try container.encode(data)
    }
}

extension BinaryContent: Described {
    public static var schema: Schema { .text(format: "binary") }
    public static var schemaName: String? { nil }
}
