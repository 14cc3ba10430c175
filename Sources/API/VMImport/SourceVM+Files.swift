public import Foundation
public import SourceHosts

extension SourceVM.Files: SourceFiles {
    public func byteCount(of path: String) -> UInt64? { entries[path]?.byteCount }

    public func read(_ path: String, at offset: UInt64, count: Int) -> Data {
        guard let entry = entries[path], offset < entry.byteCount else { return Data() }
        if offset < entry.head.count { return Data(entry.head.dropFirst(Int(offset)).prefix(count)) }
        let remaining = entry.byteCount - offset
        return remaining > entry.tail.count ? Data() : Data(entry.tail.suffix(Int(remaining)).prefix(count))
    }

    public func files(below folder: String) -> [String]? { nil }
    public func identity(of path: String) -> String { entries[path]?.identity ?? path }

    public func cure(for disk: String, at path: String?, beside description: String) -> String {
        let copy = "Copy the disk to this node and specify its path: --disk \(disk)=PATH"
        guard let path, path.hasPrefix("/dev/") else { return copy }
        // Proxmox VE deactivates thick volumes when their VM stops.
        return
            """
            If the disk is a logical volume, it is inactive. Run `lvchange -ay \(shellWord(path))` on the source host, and run the \
            import again. Otherwise: \(copy)
            """
    }
}
