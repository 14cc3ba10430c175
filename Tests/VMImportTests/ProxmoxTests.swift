import ClusterModel
import Foundation
import Testing
import VMImport

@Suite("Machines of Proxmox")
struct ProxmoxTests {
    /// In the form of Proxmox VE 8.
    static let configuration = """
        #Moved here in May
        agent: 1
        bios: ovmf
        boot: order=scsi1;ide2;net0
        cores: 2
        cpu: x86-64-v2-AES
        efidisk0: local-lvm:vm-100-disk-0,efitype=4m,pre-enrolled-keys=1,size=4M
        hostpci0: 0000:01:00.0
        ide2: local:iso/debian-12.iso,media=cdrom,size=629M
        machine: q35
        memory: 4096
        name: web
        net0: virtio=BC:24:11:2E:C5:4A,bridge=vmbr0,firewall=1,tag=30
        numa: 0
        ostype: l26
        scsi0: local-lvm:vm-100-disk-2,iothread=1,size=200G
        scsi1: local-lvm:vm-100-disk-1,iothread=1,size=32G
        scsihw: virtio-scsi-single
        smbios1: uuid=7f0ae1cc-64e2-4313-9963-0434db48afe8
        sockets: 2
        unused0: local-lvm:vm-100-disk-9

        [before-upgrade]
        memory: 2048
        scsi1: local-lvm:vm-100-disk-1,size=16G
        """

    @Test("A machine with a snapshot; one disk was copied already") func wholeConfiguration() throws {
        let files = MemoryFiles("/srv/100.conf", Self.configuration, beside: ["vm-100-disk-1.qcow2"])
        let machine = try imported("/srv/100.conf", files).get()
        let definition = machine.definition
        #expect((definition.name.rawValue, definition.memoryMiB, definition.vcpus) == ("web", 4_096, 4))
        #expect(definition.id == UUID(uuidString: "7f0ae1cc-64e2-4313-9963-0434db48afe8"))
        #expect((definition.cpuModel, definition.machineType, definition.firmware) == ("Westmere", "pc-q35-7.2", .uefi))
        // The one to boot from is the first.
        #expect(definition.disks.map(\.name) == ["scsi1", "scsi0"])
        #expect(definition.disks.map { $0.byteCount >> 30 } == [32, 200])
        #expect(machine.images == ["scsi1": "/srv/vm-100-disk-1.qcow2"])
        #expect(machine.missingImages["scsi0"]?.contains("$(pvesm path local-lvm:vm-100-disk-2)\" vm-100-disk-2.qcow2") == true)
        #expect(definition.interfaces.map(\.bridge) == ["vmbr0"])
        #expect(definition.interfaces.map(\.mac.description) == ["bc:24:11:2e:c5:4a"])
        for word in ["before-upgrade", "VLAN \"30\"", "hostpci0", "debian-12.iso", "Secure Boot"] {
            #expect(machine.told.contains { $0.contains(word) }, "\(word) is not told")
        }
    }

    @Test("The least there is, with Windows' line ends") func least() throws {
        let text =
            "bootdisk: virtio0\r\nbios: OVMF\r\nostype: WIN10\r\nvirtio0: /dev/sdb,size=512M\r\nnet0: e1000=BC:24:11:2E:C5:4A,bridge=vmbr1\r\n"
        let machine = try imported("/srv/101.conf", MemoryFiles("/srv/101.conf", text)) { $0.images = ["virtio0": "/srv/a.raw"] }.get()
        #expect((machine.definition.name.rawValue, machine.definition.memoryMiB, machine.definition.vcpus) == ("vm-101", 512, 1))
        #expect((machine.images, machine.missingImages) == (["virtio0": "/srv/a.raw"], [:]))
        #expect((machine.definition.guest, machine.definition.firmware) == (.windows, .uefi))
    }

    @Test("What a cloud image was told it is told here; what has no place is named") func cloudInit() throws {
        let key = "ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIAABAgMEBQYHCAkKCwwNDg8QERITFBUWFxgZGhscHR4f admin@example.org"
        let text = """
            #shop front, customer 12
            agent: 1
            audio0: device=ich9-intel-hda,driver=none
            cipassword: $5$abcdefgh$J0sdfkjh4kjh5kjh3kjh5kj4h5kj34h5kj3h45kj3h4
            ciuser: admin
            cpu: x86-64-v3
            ide2: local-lvm:vm-112-cloudinit,media=cdrom
            ipconfig0: ip=192.0.2.12/24,gw=192.0.2.1
            memory: 2048
            name: shop-front
            nameserver: 192.0.2.53
            net0: virtio=BC:24:11:0A:0B:0C,bridge=vmbr0,firewall=1,tag=20
            onboot: 1
            ostype: l26
            scsi0: local-lvm:vm-112-disk-0,size=8G
            searchdomain: example.org
            sshkeys: \(key.replacing(" ", with: "%20").replacing("@", with: "%40"))%0A
            startup: order=2,up=30
            tags: shop;web
            unused0: local-lvm:vm-112-disk-1
            """
        let machine = try imported("/112.conf", MemoryFiles("/112.conf", text)).get()
        let seed = try #require(machine.definition.cloudInit)
        #expect((seed.user, seed.sshKeys) == ("admin", [key]) && seed.passwordHash?.hasPrefix("$5$abcdefgh$") == true)
        for line in ["macaddress: net0", "- 192.0.2.12/24", "gateway4: 192.0.2.1", "- 192.0.2.53", "- example.org"] {
            #expect(seed.network?.contains(line) == true, "\(line) is missing")
        }
        #expect(machine.definition.cpuModel == "x86-64-v3" && machine.definition.guest == nil)
        for word in ["shop front, customer 12", "audio0", "firewall", "order=2,up=30", "vm-112-disk-1", "agent", "onboot"] {
            #expect(machine.told.contains { $0.contains(word) }, "\(word) is not told")
        }
        #expect(!machine.hardware.joined().contains("Windows"))
        #expect(machine.definition.tags?.map(\.rawValue) == ["shop", "web"])
    }

    @Test("Volumes of one name on two storages get copies of different names, which are found") func sameName() throws {
        let text = "memory: 512\nscsi0: fast:1/vm-1-disk-0.raw,size=1G\nscsi1: slow:1/vm-1-disk-0.raw,size=2G\n"
        let missing = try imported("/1.conf", MemoryFiles("/1.conf", text)).get().missingImages
        #expect(
            missing["scsi0"]?.contains(" scsi0-vm-1-disk-0.qcow2`") == true
                && missing["scsi1"]?.contains(" scsi1-vm-1-disk-0.qcow2`") == true)
        let files = MemoryFiles("/1.conf", text, beside: ["scsi0-vm-1-disk-0.qcow2", "scsi1-vm-1-disk-0.qcow2"])
        #expect(try imported("/1.conf", files).get().images == ["scsi0": "/scsi0-vm-1-disk-0.qcow2", "scsi1": "/scsi1-vm-1-disk-0.qcow2"])
    }

    /// Somebody will paste the command that the message gives.
    @Test("A volume's name cannot become a command") func volumeName() throws {
        let text = "memory: 512\nscsi0: local:a'$(reboot)`x`;y,size=1G\n"
        let hint = try imported("/1.conf", MemoryFiles("/1.conf", text)).get().missingImages["scsi0"]
        #expect(hint?.contains("$(pvesm path 'local:a'\\''$(reboot)`x`;y')") == true)
    }
}

@Test("A hibernated Proxmox VM gets a warning, and a snapshot with memory does not", arguments: ["", "[before]\n"])
func hibernatedProxmoxVM(section: String) throws {
    let files = MemoryFiles("/srv/100.conf", "memory: 512\nscsi0: local:vm-100-disk-0,size=1G\n\(section)vmstate: local:vm-100-state-1\n")
    #expect(try imported("/srv/100.conf", files).get().leftOut.contains { $0.contains("suspended") } == section.isEmpty)
}
