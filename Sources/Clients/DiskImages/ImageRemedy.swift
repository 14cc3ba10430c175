import Foundation

/// The commands that errors recommend for an image that Apus cannot read.
///
/// A command never changes the image, and writes to a path that does not exist yet. It names the format, because `qemu-img` would
/// otherwise copy a file that it does not recognize as a raw disk.
struct ImageRemedy {
    let path: String
    /// Whether ``path`` is the image itself, not a compressed file or an archive.
    let isPlainFile: Bool

    /// `qemu-img` ignores the parent of a VHD, and reads its blocks as zeros.
    static let mergeInHyperV =
        "Merge it with its parents on the Hyper-V host, and specify the new file. In PowerShell, run: "
        + "Convert-VHD -Path DISK -DestinationPath MERGED.vhdx -VHDType Dynamic"
    static let mergeInVirtualBox =
        "Merge it with its parents on the VirtualBox host, and specify the new file. Run: VBoxManage clonemedium disk DISK MERGED.vdi "
        + "--format VDI"
    static let cloneInVMware = "Export the VM from VMware as an OVA, or clone the disk on the ESXi host: vmkfstools -i DISK.vmdk NEW.vmdk"

    /// Copies an image and the files that it depends on into one image.
    func merge(_ driver: String) -> String { advice("merge", convert(driver)) }

    /// QEMU looks for an external data file in the working directory.
    var mergeDataFile: String {
        advice("merge", "env -C \(Self.quoted(URL(filePath: path).deletingLastPathComponent().path)) \(convert("qcow2"))")
    }

    var decrypt: String {
        let options = "driver=qcow2,encrypt.key-secret=key,file.filename=" + path.replacing(",", with: ",,")
        return advice(
            "decrypt",
            "qemu-img convert --object secret,id=key,file=KEYFILE --image-opts -O qcow2 \(Self.quoted(options)) "
                + newPath("decrypted.qcow2"), note: " KEYFILE contains the passphrase, without a line break.")
    }

    /// `qemu-img check -r` changes the file that it is given.
    var replayLog: String {
        let copy = newPath("repaired.vhdx")
        return advice("repair", "cp --sparse=always \(Self.quoted(path)) \(copy) && qemu-img check -f vhdx -r all \(copy)")
    }

    var unzip: String {
        isPlainFile ? "Unpack it with `unzip \(Self.quoted(path)) -d \(newPath("unpacked"))`, and specify the image." : "Unpack it first."
    }

    func check(_ driver: String) -> String {
        isPlainFile ? "Copy it again. For details, run `qemu-img check -f \(driver) \(Self.quoted(path))`." : "Copy it again."
    }

    private func convert(_ driver: String) -> String {
        "qemu-img convert -f \(driver) -O qcow2 \(Self.quoted(path)) \(newPath("merged.qcow2"))"
    }

    private func advice(_ verb: String, _ command: String, note: String = "") -> String {
        isPlainFile
            ? "To \(verb) it, run `\(command)`, and specify the new file.\(note)"
            : "Unpack it and specify the unpacked image. Apus then shows the command to \(verb) it."
    }

    /// An unused path next to the image. `/dev` has no space, so the copy of a device goes to `/var/tmp`.
    private func newPath(_ suffix: String) -> String {
        let stem = path.hasPrefix("/dev/") ? "/var/tmp/" + path.dropFirst(5).replacing("/", with: "-") : path
        var (candidate, number) = ("\(stem).\(suffix)", 1)
        while FileManager.default.fileExists(atPath: candidate) {
            number += 1
            candidate = "\(stem).\(number).\(suffix)"
        }
        return Self.quoted(candidate)
    }

    private static func quoted(_ word: String) -> String {
        word.wholeMatch(of: /[A-Za-z0-9_.,:=\/-]+/) != nil ? word : "'" + word.replacing("'", with: #"'\''"#) + "'"
    }
}
