/// The commands that import errors recommend.
///
/// A command never changes its source, and each disk gets its own output file. It names the source format, because `qemu-img` would
/// otherwise guess it from data that the guest controls.
enum DiskCommands {
    /// Copies an image and its backing images into one image.
    static func merge(_ path: String, format: String, in files: any SourceFiles) -> String {
        "qemu-img convert -f \(format) -O qcow2 \(shellWord(path)) \(newPath(beside: path, "merged.qcow2", in: files))"
    }

    /// The advice for an encrypted image, without a final period.
    ///
    /// - Parameter isQCOW2: false for a raw disk in a LUKS container.
    static func decryption(of path: String, isQCOW2: Bool, in files: any SourceFiles) -> String {
        let driver = isQCOW2 ? "driver=qcow2,encrypt.key-secret=key" : "driver=luks,key-secret=key"
        let source = shellWord("\(driver),file.filename=\(path.replacing(",", with: ",,"))")
        return "Write the passphrase to a file KEYFILE, without a line break. Create an unencrypted copy with `qemu-img convert --object "
            + "secret,id=key,file=KEYFILE --image-opts -O qcow2 \(source) \(newPath(beside: path, "decrypted.qcow2", in: files))`"
    }

    /// Unpacks a file. `gunzip` and similar programs would delete it, and reject a name without their suffix.
    static func unpack(_ path: String, with program: String, in files: any SourceFiles) -> String {
        let target = newPath(beside: path, "unpacked", in: files)
        return program == "unzip" ? "unzip \(shellWord(path)) -d \(target)" : "\(program) -dc <\(shellWord(path)) >\(target)"
    }

    /// Copies a Proxmox VE volume to a file. Only volumes with a format suffix are not raw.
    static func copy(proxmoxVolume volume: String, to file: String) -> String {
        let format = ["qcow2", "vmdk"].first { volume.hasSuffix("." + $0) } ?? "raw"
        return "qemu-img convert -p -f \(format) -O qcow2 \"$(pvesm path \(shellWord(volume)))\" \(shellWord(file))"
    }

    /// An unused path, as a shell word. `/dev` has no space, so the copy of a device goes to `/var/tmp`.
    private static func newPath(beside path: String, _ suffix: String, in files: any SourceFiles) -> String {
        let stem = path.hasPrefix("/dev/") ? "/var/tmp/" + path.dropFirst(5).replacing("/", with: "-") : path
        var (candidate, number) = ("\(stem).\(suffix)", 1)
        while files.byteCount(of: candidate) != nil || files.files(below: candidate)?.isEmpty == false {
            number += 1
            candidate = "\(stem).\(number).\(suffix)"
        }
        return shellWord(candidate)
    }
}
