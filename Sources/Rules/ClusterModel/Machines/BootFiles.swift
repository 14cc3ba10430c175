/// The UEFI firmware images of the Debian package `ovmf`.
public enum FirmwarePath {
    /// The image without Secure Boot.
    public static let uefi = "/usr/share/OVMF/OVMF_CODE_4M.fd"
    /// The image with Secure Boot.
    public static let secureBoot = "/usr/share/OVMF/OVMF_CODE_4M.secboot.fd"
}

extension VMDefinition {
    /// The firmware and kernel files that QEMU reads from the host when it starts the VM.
    public var bootFiles: [String] {
        switch firmware {
        case .bios: []
        case .uefi: [hasSecureBoot ? FirmwarePath.secureBoot : FirmwarePath.uefi]
        case .kernel(let path, let initrd, _): [path, initrd].compactMap(\.self)
        }
    }
}
