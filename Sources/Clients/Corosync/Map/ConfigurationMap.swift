import CCorosync
import Glibc

/// A value in Corosync's maps.
public enum ConfigurationValue: Hashable, Sendable, CustomStringConvertible {
    case text(String)
    case unsigned(UInt64)
    case signed(Int64)
    case number(Double)
    case bytes([UInt8])

    public var description: String {
        switch self {
        case .text(let text): text
        case .unsigned(let value): "\(value)"
        case .signed(let value): "\(value)"
        case .number(let value): "\(value)"
        case .bytes(let bytes): "\(bytes.count) bytes"
        }
    }
    /// The integer, if it is one that is not negative.
    public var integer: UInt64? {
        switch self {
        case .unsigned(let value): value
        case .signed(let value): UInt64(exactly: value)
        default: nil
        }
    }
}

/// Reads Corosync's configuration at run time (cmap, cmap_keys(7)). Connects when it is used, and again after a restart.
public final class ConfigurationMap: Sendable {
    private let connection = LibraryConnection<cmap_handle_t>(
        label: "apus-cmap", call: "cmap_initialize_map", none: 0, initialize: { cmap_initialize_map(&$0, CMAP_MAP_DEFAULT) },
        finalize: { _ = cmap_finalize($0) })

    public init() {}

    /// - Returns: nil when there is no such key.
    public func value(_ key: String, within limit: Duration = .seconds(5)) async throws(CorosyncError) -> ConfigurationValue? {
        guard (1...Int(CMAP_KEYNAME_MAXLEN)).contains(key.utf8.count), !key.utf8.contains(0) else { throw .invalidName(key) }
        return try await connection.perform("cmap_get", within: limit) { handle throws(CorosyncError) in
            try Self.read(handle, key)
        }
    }

    /// The integer behind a key; nil when there is none.
    public func integer(_ key: String, within limit: Duration = .seconds(5)) async throws(CorosyncError) -> UInt64? {
        try await value(key, within: limit)?.integer
    }

    private static func read(_ handle: cmap_handle_t, _ key: String) throws(CorosyncError) -> ConfigurationValue? {
        var type = CMAP_VALUETYPE_UINT8
        var count = 0
        let code = cmap_get(handle, key, nil, &count, &type)
        if code == CS_ERR_NOT_EXIST { return nil }
        try check("cmap_get", code)
        // The longest text Corosync keeps is far below; a size from outside must not decide what we allocate.
        guard (0...1 << 20).contains(count) else { return nil }
        var bytes = [UInt8](repeating: 0, count: max(count, 8))
        count = bytes.count
        let second = cmap_get(handle, key, &bytes, &count, &type)
        if second == CS_ERR_NOT_EXIST { return nil }
        try check("cmap_get", second)
        return value(Array(bytes.prefix(max(0, count))), type)
    }

    private static func value(_ bytes: [UInt8], _ type: cmap_value_types_t) -> ConfigurationValue? {
        func load<Integer: FixedWidthInteger>(_: Integer.Type) -> Integer? {
            guard bytes.count >= MemoryLayout<Integer>.size else { return nil }
            return bytes.withUnsafeBytes { $0.loadUnaligned(as: Integer.self) }
        }
        return switch type {
        case CMAP_VALUETYPE_INT8: load(Int8.self).map { .signed(Int64($0)) }
        case CMAP_VALUETYPE_INT16: load(Int16.self).map { .signed(Int64($0)) }
        case CMAP_VALUETYPE_INT32: load(Int32.self).map { .signed(Int64($0)) }
        case CMAP_VALUETYPE_INT64: load(Int64.self).map { .signed($0) }
        case CMAP_VALUETYPE_UINT8: load(UInt8.self).map { .unsigned(UInt64($0)) }
        case CMAP_VALUETYPE_UINT16: load(UInt16.self).map { .unsigned(UInt64($0)) }
        case CMAP_VALUETYPE_UINT32: load(UInt32.self).map { .unsigned(UInt64($0)) }
        case CMAP_VALUETYPE_UINT64: load(UInt64.self).map { .unsigned($0) }
        case CMAP_VALUETYPE_FLOAT: load(UInt32.self).map { .number(Double(Float(bitPattern: $0))) }
        case CMAP_VALUETYPE_DOUBLE: load(UInt64.self).map { .number(Double(bitPattern: $0)) }
        case CMAP_VALUETYPE_STRING: .text(String(decoding: bytes.prefix { $0 != 0 }, as: UTF8.self))
        default: .bytes(bytes)
        }
    }
}
