import Foundation
import Lab

/// The disk of libvirt's guest on the storage of a lab. It has no cache, like the disks of Apus.
struct VirshDisk: Sendable {
    struct Secret {
        /// The elements that identify the secret.
        var usage: String
        var base64: String
    }

    /// The `disk` element of the domain.
    let element: String
    let secret: Secret?

    /// Uses LUN 2, or creates an RBD image or a preallocated raw file.
    init(creatingIn lab: Lab) async throws {
        let size = "\(GuestShape.diskMiB)M"
        let source: String
        switch lab.description.storage {
        case .iscsi, .mixed, .nfs:
            let password = Data(lab.sanCredentials.secret.utf8).base64EncodedString()
            secret = Secret(usage: "<usage type='iscsi'><target>san</target></usage>", base64: password)
            source = """
                <auth username='\(lab.sanCredentials.user)'><secret type='iscsi' usage='san'/></auth>
                <source protocol='iscsi' name='\(lab.sanTarget)/2'>
                  <host name='\(LabNetwork.sanAddress)' port='3260'/>
                  <initiator><iqn name='iqn.2025-01.io.apus.lab:n1'/></initiator>
                </source>
                """
        case .ceph:
            let ceph = try lab.ceph()
            let image = "\(ceph.pool)/\(GuestShape.name)"
            try await ceph.rbd(["create", image, "--size", size, "--image-feature", "layering"])
            secret = Secret(usage: "<usage type='ceph'><name>ceph</name></usage>", base64: ceph.key)
            source = """
                <auth username='\(ceph.user)'><secret type='ceph' usage='ceph'/></auth>
                <source protocol='rbd' name='\(image)'><host name='\(LabNetwork.sanAddress)' port='3300'/></source>
                """
        case .local:
            let path = lab.localVolumePath(GuestShape.name)
            try await lab.node("n1").member.check(["fallocate", "--length", size, path])
            secret = nil
            source = "<source file='\(path)'/>"
        }
        element = Self.element(source: source, isFile: lab.description.storage == .local)
    }

    /// Creates a preallocated file with the LUKS format and the cipher that Apus uses.
    init(creatingLUKSFileIn lab: Lab) async throws {
        let (node, path, id) = (try lab.node("n1"), lab.localVolumePath(GuestShape.name + "-luks"), UUID().uuidString.lowercased())
        try Data(GuestShape.diskKey.utf8).write(to: URL(filePath: node.runtimeFolder + "/luks.key"))
        try await node.member.check(["fallocate", "--length", "\(GuestShape.diskMiB + 2)M", path])
        let options = "-q --type luks1 -c aes-xts-plain64 -s 512 -h sha256 --pbkdf-force-iterations 1000 --align-payload 4096"
        try await node.member.check(
            ["cryptsetup", "luksFormat"] + options.split(separator: " ").map(String.init) + [path, "/run/apus/luks.key"])
        secret = Secret(
            usage: "<uuid>\(id)</uuid><usage type='volume'><volume>\(path)</volume></usage>",
            base64: Data(GuestShape.diskKey.utf8).base64EncodedString())
        let encryption = "<encryption format='luks'><secret type='passphrase' uuid='\(id)'/></encryption>"
        element = Self.element(source: "<source file='\(path)'>\(encryption)</source>", isFile: true)
    }

    private static func element(source: String, isFile: Bool) -> String {
        """
        <disk type='\(isFile ? "file" : "network")' device='disk' model='virtio-non-transitional'>
          <driver name='qemu' type='raw' cache='none'\(isFile ? " io='native'" : "")/>
          \(source)
          <target dev='vda' bus='virtio'/>
          <address type='pci' bus='1' slot='8'/>
        </disk>
        """
    }
}
