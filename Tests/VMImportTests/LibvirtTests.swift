import ClusterModel
import Foundation
import Testing
import VMDefinitions
import VMImport

@Suite("Machines of libvirt")
struct LibvirtTests {
    /// Made by virt-install 4.1 and printed by virsh 9.0, without its PCI controllers and addresses.
    static let windows = """
        <domain type='kvm'>
          <name>Windows_Server 2019</name>
          <uuid>efe912b1-1a9f-4817-a713-8be1dca45d1d</uuid>
          <metadata>
            <libosinfo:libosinfo xmlns:libosinfo="http://libosinfo.org/xmlns/libvirt/domain/1.0">
              <libosinfo:os id="http://microsoft.com/win/2k19"/>
            </libosinfo:libosinfo>
          </metadata>
          <memory unit='KiB'>4194304</memory>
          <currentMemory unit='KiB'>4194304</currentMemory>
          <vcpu placement='static'>4</vcpu>
          <os firmware='efi'>
            <type arch='x86_64' machine='pc-q35-7.2'>hvm</type>
            <boot dev='hd'/>
          </os>
          <features>
            <acpi/>
            <apic/>
            <hyperv mode='custom'>
              <relaxed state='on'/>
              <vapic state='on'/>
              <spinlocks state='on' retries='8191'/>
            </hyperv>
            <vmport state='off'/>
          </features>
          <cpu mode='custom' match='exact' check='partial'>
            <model fallback='allow'>Skylake-Server-IBRS</model>
            <feature policy='require' name='ibpb'/>
            <feature policy='require' name='ssbd'/>
            <feature policy='force' name='vmx'/>
          </cpu>
          <clock offset='localtime'>
            <timer name='rtc' tickpolicy='catchup'/>
            <timer name='pit' tickpolicy='delay'/>
            <timer name='hpet' present='no'/>
            <timer name='hypervclock' present='yes'/>
          </clock>
          <on_poweroff>destroy</on_poweroff>
          <on_reboot>restart</on_reboot>
          <on_crash>destroy</on_crash>
          <pm>
            <suspend-to-mem enabled='no'/>
            <suspend-to-disk enabled='no'/>
          </pm>
          <devices>
            <emulator>/usr/bin/qemu-system-x86_64</emulator>
            <disk type='file' device='disk'>
              <driver name='qemu' type='qcow2'/>
              <source file='/var/lib/libvirt/images/windows.qcow2'/>
              <target dev='sda' bus='sata'/>
            </disk>
            <disk type='file' device='cdrom'>
              <driver name='qemu' type='raw'/>
              <source file='/srv/install.iso'/>
              <target dev='sdb' bus='sata'/>
              <readonly/>
            </disk>
            <disk type='file' device='disk'>
              <driver name='qemu' type='qcow2'/>
              <source file='/var/lib/libvirt/images/logs.qcow2'/>
              <target dev='vda' bus='virtio'/>
            </disk>
            <filesystem type='mount' accessmode='mapped'>
              <source dir='/srv'/>
              <target dir='share'/>
            </filesystem>
            <interface type='user'>
              <mac address='52:54:00:4e:48:38'/>
              <model type='e1000e'/>
            </interface>
            <serial type='pty'>
              <target type='isa-serial' port='0'>
                <model name='isa-serial'/>
              </target>
            </serial>
            <console type='pty'>
              <target type='serial' port='0'/>
            </console>
            <channel type='spicevmc'>
              <target type='virtio' name='com.redhat.spice.0'/>
            </channel>
            <input type='tablet' bus='usb'/>
            <input type='mouse' bus='ps2'/>
            <input type='keyboard' bus='ps2'/>
            <tpm model='tpm-crb'>
              <backend type='emulator' version='2.0'/>
            </tpm>
            <graphics type='spice' autoport='yes'>
              <listen type='address'/>
              <image compression='off'/>
            </graphics>
            <sound model='ich9'/>
            <audio id='1' type='spice'/>
            <video>
              <model type='qxl' ram='65536' vram='65536' vgamem='16384' heads='1' primary='yes'/>
            </video>
            <memballoon model='virtio'/>
          </devices>
        </domain>
        """

    /// A domain with what is under test, and as little else as libvirt allows.
    static func domain(_ inside: String = "", devices: String = "") -> String {
        "<domain type='kvm'><name>web</name><memory unit='KiB'>2097152</memory><vcpu>2</vcpu><os><type arch='x86_64' machine='pc-q35-6.2'>hvm</type></os>"
            + "\(inside)<devices>\(devices)</devices></domain>"
    }

    @Test("A Windows server with UEFI, two disks and a TPM") func windows() throws {
        let files = MemoryFiles("/srv/windows.xml", Self.windows, beside: ["windows.qcow2", "logs.qcow2"])
        let machine = try imported("/srv/windows.xml", files).get()
        let definition = machine.definition
        #expect(definition.name.rawValue == "windows-server-2019")
        #expect(definition.id == UUID(uuidString: "efe912b1-1a9f-4817-a713-8be1dca45d1d"))
        #expect((definition.memoryMiB, definition.vcpus) == (4_096, 4))
        #expect((definition.cpuModel, definition.machineType) == ("Skylake-Server-IBRS", "pc-q35-7.2"))
        #expect((definition.firmware, definition.vnc) == (.uefi, true))
        #expect(definition.hasSecureBoot)
        // Its paths are those of its old host; the copies lie beside the description.
        #expect(definition.disks.map(\.name) == ["sda", "vda"])
        #expect(machine.images == ["sda": "/srv/windows.qcow2", "vda": "/srv/logs.qcow2"])
        #expect(definition.interfaces.map(\.mac.description) == ["52:54:00:4e:48:38"])
        for word in ["TPM", "sdb", "vmx", "filesystem", "windows-server-2019", "BOOTX64.EFI"] {
            #expect(machine.told.contains { $0.contains(word) }, "\(word) is not told")
        }
    }

    @Test(
        "A clock with the local time makes no Windows of a guest",
        arguments: [
            ("<clock offset='localtime'/>", nil, GuestClock.local), ("<clock offset='utc'/>", nil, nil),
            ("<clock offset='localtime'><timer name='hypervclock'/></clock>", GuestSystem.windows, nil),
            ("<features><hyperv/></features><clock offset='utc'/>", .windows, .utc),
            (
                "<metadata><os:libosinfo><os:os id='http://debian.org/debian/11'/></os:libosinfo></metadata><clock offset='localtime'/>",
                nil, .local
            ),
            ("<metadata><os:libosinfo><os:os id='http://microsoft.com/win/10'/></os:libosinfo></metadata>", .windows, nil),
        ] as [(String, GuestSystem?, GuestClock?)])
    func clocks(inside: String, guest: GuestSystem?, clock: GuestClock?) throws {
        let definition = try imported("/a.xml", MemoryFiles("/a.xml", Self.domain(inside))).get().definition
        #expect((definition.guest, definition.clock) == (guest, clock))
    }

    @Test(
        "What becomes of it after a crash",
        arguments: [("destroy", CrashPolicy.stop), ("preserve", .stop), ("restart", .restart), ("", .restart)])
    func crash(word: String, policy: CrashPolicy) throws {
        let machine = try imported("/a.xml", MemoryFiles("/a.xml", Self.domain(word.isEmpty ? "" : "<on_crash>\(word)</on_crash>"))).get()
        #expect(machine.definition.onCrash == policy)
    }

    @Test("What people wrote is named, and an encrypted disk is not taken for a plain one") func words() throws {
        let disk = "<disk><source file='/a.qcow2'><encryption format='luks'/></source><target dev='vda'/></disk>"
        let text = Self.domain("<title>Shop</title><description>Call Anna first</description>", devices: disk)
        let machine = try imported("/a.xml", MemoryFiles("/a.xml", text, beside: ["a.qcow2"])).get()
        #expect(machine.definition.description == "Shop\nCall Anna first")
        #expect(machine.images.isEmpty && machine.missingImages["vda"]?.contains("is encrypted") == true)
    }

    @Test(
        "Memory comes in many units, and is rounded up",
        arguments: [
            ("<memory>1048576</memory>", 1_024), ("<memory unit='GiB'>3</memory>", 3_072), ("<memory unit='b'>16777217</memory>", 17),
            ("<memory unit='MB'>100</memory>", 96), ("<memory unit='bytes'>1073741824</memory>", 1_024),
        ])
    func memory(element: String, mebibytes: Int) throws {
        let text = "<domain><name>a</name>\(element)</domain>"
        #expect(try imported("/a.xml", MemoryFiles("/a.xml", text)).get().definition.memoryMiB == mebibytes)
    }

    @Test(
        "A VM keeps its name, and a name that is not allowed is replaced with a finding",
        arguments: [
            ("Web_01", "Web_01"), ("Büro Server", "Büro Server"), ("web", "web"), ("--a--b--", "a-b"), ("Windows 10/11", "windows-10-11"),
            (String(repeating: "long", count: 20), String(repeating: "long", count: 20)),
        ])
    func names(old: String, new: String) throws {
        let text = "<domain><name>\(old)</name><memory>1048576</memory></domain>"
        let machine = try imported("/a.xml", MemoryFiles("/a.xml", text)).get()
        #expect(machine.definition.spelledName.description == new)
        #expect(machine.leftOut.contains { $0.contains(old.prefix(40)) } == (old != new))
    }

    @Test("A long name is not cut for those of its disks") func longName() throws {
        let disk = "<disk device='disk'><source file='/d.raw'/><target dev='vda'/></disk>"
        let text = Self.domain(devices: disk).replacing("<name>web<", with: "<name>\(String(repeating: "n", count: 50))<")
        let definition = try imported("/a.xml", MemoryFiles("/a.xml", text, beside: ["d.raw"])).get().definition
        #expect(definition.name.rawValue.count == 50)
    }

    @Test(
        "How it starts",
        arguments: [
            ("<os/>", Firmware.bios), ("<os firmware='efi'/>", .uefi),
            ("<os><loader type='pflash'>/usr/share/OVMF/OVMF_CODE.fd</loader></os>", .uefi),
            (
                "<os><kernel>/boot/vmlinuz</kernel><cmdline>quiet</cmdline></os>",
                .kernel(path: "/boot/vmlinuz", initrd: nil, commandLine: "quiet")
            ),
        ])
    func firmware(system: String, expected: Firmware) throws {
        let text = "<domain><name>a</name><memory>1048576</memory>\(system)</domain>"
        #expect(try imported("/a.xml", MemoryFiles("/a.xml", text)).get().definition.firmware == expected)
    }

    @Test(
        "A disk that is not here is named, with what to do",
        arguments: [
            ("<source file='/old/a.qcow2'/>", "Copy it to the same directory as /srv/a.xml"),
            ("<source pool='fast' volume='a'/>", "virsh vol-path --pool fast a"),
            ("<source protocol='rbd' name='pool/a'/>", "qemu-img convert"), ("", "--disk vda=PATH"),
        ])
    func missing(source: String, hint: String) throws {
        let text = Self.domain(devices: "<disk type='file' device='disk'>\(source)<target dev='vda' bus='virtio'/></disk>")
        let machine = try imported("/srv/a.xml", MemoryFiles("/srv/a.xml", text)).get()
        #expect(machine.images.isEmpty)
        #expect(machine.missingImages["vda"]?.contains(hint) == true)
    }

    @Test("Networks become bridges, and two never one") func bridges() throws {
        let names = ["br0", "Production LAN 1", "Production LAN 2", "old"]
        let adapters = names.map { "<interface type='network'><source network='\($0)'/><model type='virtio'/></interface>" }.joined()
        let machine = try imported("/a.xml", MemoryFiles("/a.xml", Self.domain(devices: adapters))) { $0.bridges = ["old": "br7"] }.get()
        #expect(machine.definition.interfaces.map(\.bridge) == ["br0", "Production-LAN", "Production-L-2", "br7"])
        #expect(machine.leftOut.contains { $0.contains("--bridge 'Production LAN 2=BRIDGE'") })
    }
}
