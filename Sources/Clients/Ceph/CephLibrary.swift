import CCeph
import Foundation

/// The functions of librados and librbd.
typealias CephLibrary = cceph_functions

extension CephLibrary {
    /// Loads the libraries. A failure is not cached, so installing them requires no restart.
    static func load(file: String = "librbd.so.1") throws(CephError) -> Self {
        var functions = cceph_functions()
        if let message = cceph_load(file, &functions) {
            throw CephError(
                ELIBACC,
                "Cannot load the Ceph client libraries: \(String(cString: message)). "
                    + "Install version 16 or later on every node with `apt install librbd1`.")
        }
        _ = exitHandler
        return functions
    }

    /// Skips the static destructors of the libraries at exit. They free data that the threads of a client still use.
    ///
    /// Exit handlers run in reverse order, so this one must be registered after the libraries are loaded.
    private static let exitHandler = on_exit(
        { status, _ in
            fflush(nil)
            _exit(status)
        }, nil)
}

/// Calls a function that writes a null-terminated string into a buffer.
func readString(_ action: String, _ call: (UnsafeMutablePointer<CChar>?, Int) -> Int32) throws(CephError) -> String {
    var buffer = [CChar](repeating: 0, count: 4_096)
    try check(buffer.withUnsafeMutableBufferPointer { call($0.baseAddress, $0.count) }, action)
    return String(decoding: buffer.prefix { $0 != 0 }.map { UInt8(truncatingIfNeeded: $0) }, as: UTF8.self)
}
