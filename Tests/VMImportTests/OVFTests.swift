import ClusterModel
import Foundation
import Testing
import VMImport

@Suite("Machines of VMware and VirtualBox")
struct OVFTests {
    /// In the form of an export of vSphere.
    static let vmware = """
        <?xml version="1.0" encoding="UTF-8"?>
        <Envelope vmw:buildId="build-1" xmlns="http://schemas.dmtf.org/ovf/envelope/1" xmlns:ovf="http://schemas.dmtf.org/ovf/envelope/1" \
        xmlns:rasd="http://schemas.dmtf.org/wbem/wscim/1/cim-schema/2/CIM_ResourceAllocationSettingData" xmlns:vmw="http://www.vmware.com/schema/ovf">
          <References>
            <File ovf:href="web-1.vmdk" ovf:id="file1" ovf:size="1000"/>
          </References>
          <DiskSection>
            <Info>Disks</Info>
            <Disk ovf:capacity="20" ovf:capacityAllocationUnits="byte * 2^30" ovf:diskId="vmdisk1" ovf:fileRef="file1"/>
            <Disk ovf:capacity="1073741824" ovf:diskId="vmdisk2"/>
          </DiskSection>
          <VirtualSystem ovf:id="web">
            <Name>Web &amp; Mail</Name>
            <OperatingSystemSection ovf:id="112" vmw:osType="windows2019srv_64Guest"/>
            <VirtualHardwareSection>
              <Item>
                <rasd:AllocationUnits>hertz * 10^6</rasd:AllocationUnits>
                <rasd:ResourceType>3</rasd:ResourceType>
                <rasd:VirtualQuantity>4</rasd:VirtualQuantity>
              </Item>
              <Item>
                <rasd:AllocationUnits>byte * 2^20</rasd:AllocationUnits>
                <rasd:ResourceType>4</rasd:ResourceType>
                <rasd:VirtualQuantity>8192</rasd:VirtualQuantity>
              </Item>
              <Item>
                <rasd:ElementName>SCSI Controller 0</rasd:ElementName>
                <rasd:ResourceSubType>VirtualSCSI</rasd:ResourceSubType>
                <rasd:ResourceType>6</rasd:ResourceType>
              </Item>
              <Item ovf:required="false">
                <rasd:ElementName>CD/DVD drive 1</rasd:ElementName>
                <rasd:ResourceType>15</rasd:ResourceType>
              </Item>
              <Item>
                <rasd:HostResource>ovf:/disk/vmdisk1</rasd:HostResource>
                <rasd:ResourceType>17</rasd:ResourceType>
              </Item>
              <Item>
                <rasd:HostResource>ovf:/disk/vmdisk2</rasd:HostResource>
                <rasd:ResourceType>17</rasd:ResourceType>
              </Item>
              <Item>
                <rasd:Address>00:50:56:aa:bb:cc</rasd:Address>
                <rasd:Connection>VM Network</rasd:Connection>
                <rasd:ResourceSubType>VmxNet3</rasd:ResourceSubType>
                <rasd:ResourceType>10</rasd:ResourceType>
              </Item>
              <vmw:Config ovf:required="false" vmw:key="firmware" vmw:value="efi"/>
              <vmw:Config ovf:required="false" vmw:key="bootOptions.efiSecureBootEnabled" vmw:value="true"/>
            </VirtualHardwareSection>
          </VirtualSystem>
        </Envelope>
        """

    /// What VirtualBox does otherwise: words for units, no scheme, its own element for the firmware, items of OVF 2.0.
    static func virtualBox(memory: String = "<rasd:AllocationUnits>MegaBytes</rasd:AllocationUnits>", firmware: String = "EFI") -> String {
        """
        <Envelope ovf:version="2.0"><References><File ovf:href="box disk.vmdk" ovf:id="file1"/></References>
        <DiskSection><Disk ovf:capacity="8589934592" ovf:diskId="vmdisk1" ovf:fileRef="file1"/></DiskSection>
        <VirtualSystem ovf:id="box"><VirtualHardwareSection>
        <Item>\(memory)<rasd:ResourceType>4</rasd:ResourceType><rasd:VirtualQuantity>512</rasd:VirtualQuantity></Item>
        <StorageItem><sasd:HostResource>/disk/vmdisk1</sasd:HostResource><sasd:ResourceType>17</sasd:ResourceType></StorageItem>
        <EthernetPortItem><epasd:Connection>NAT</epasd:Connection><epasd:ResourceType>10</epasd:ResourceType></EthernetPortItem>
        </VirtualHardwareSection><vbox:Machine><Hardware><Firmware type="\(firmware)"/></Hardware></vbox:Machine></VirtualSystem></Envelope>
        """
    }

    @Test("vSphere's export, as files and as an archive", arguments: [false, true]) func vmware(isArchive: Bool) throws {
        let archive = tar([("web.ovf", Data(Self.vmware.utf8)), ("web.mf", Data("SHA256".utf8)), ("web-1.vmdk", Data("KDMV".utf8))])
        let path = isArchive ? "/srv/web.ova" : "/srv/web.ovf"
        let files = isArchive ? MemoryFiles(path, archive) : MemoryFiles(path, Self.vmware, beside: ["web-1.vmdk"])
        let machine = try imported(path, files).get()
        let definition = machine.definition
        #expect(definition.spelledName.description == "Web & Mail")
        #expect((definition.memoryMiB, definition.vcpus, definition.firmware) == (8_192, 4, .uefi))
        #expect(definition.hasSecureBoot)
        #expect(definition.disks.map(\.name) == ["disk1", "disk2"])
        #expect(definition.disks.map { $0.byteCount >> 30 } == [20, 1])
        // The second has no file: it is empty.
        #expect(machine.images == ["disk1": isArchive ? "/srv/web.ova/web-1.vmdk" : "/srv/web-1.vmdk"])
        #expect(machine.missingImages.isEmpty)
        #expect(definition.interfaces.map(\.mac.description) == ["00:50:56:aa:bb:cc"])
        #expect(definition.interfaces.map(\.bridge) == ["VM-Network"])
        for word in ["CD/DVD drive 1", "'VM Network=BRIDGE'"] {
            #expect(machine.told.contains { $0.contains(word) }, "\(word) is not told")
        }
    }

    @Test("VirtualBox's export") func virtualBox() throws {
        let machine = try imported("/srv/box.ovf", MemoryFiles("/srv/box.ovf", Self.virtualBox(), beside: ["box disk.vmdk"])).get()
        #expect((machine.definition.memoryMiB, machine.definition.firmware) == (512, .uefi))
        #expect(machine.images == ["disk1": "/srv/box disk.vmdk"])
        #expect(machine.definition.interfaces.map(\.bridge) == ["NAT"])
        let bios = Self.virtualBox(firmware: "BIOS")
        #expect(try imported("/box.ovf", MemoryFiles("/box.ovf", bios)).get().definition.firmware == .bios)
    }

    @Test("VirtualBox has the MAC addresses elsewhere, and says that it is no Windows") func virtualBoxAdapters() throws {
        let network =
            "<Network><Adapter enabled='false' MACAddress='080027000000'/><Adapter enabled='true' MACAddress='080027D4E5F6' type='82540EM'/></Network>"
        let text = Self.virtualBox().replacing("<Firmware", with: network + "<Firmware").replacing(
            "<VirtualHardwareSection>",
            with: "<OperatingSystemSection><Description>Debian_64</Description></OperatingSystemSection><VirtualHardwareSection>")
        let machine = try imported("/box.ovf", MemoryFiles("/box.ovf", text)).get()
        #expect(machine.definition.interfaces.map(\.mac.description) == ["08:00:27:d4:e5:f6"])
        #expect(machine.definition.interfaces.first?.model == .e1000 && !machine.hardware.joined().contains("Windows"))
    }

    /// Every part is a `Section` there, or `Content`, and says by its type what it is.
    @Test("oVirt's export") func oVirt() throws {
        let text = """
            <ovf:Envelope ovf:version="4.4.0.0"><References><File ovf:href="group/image" ovf:id="image" ovf:size="67108864"/></References>
            <Section xsi:type="ovf:DiskSection_Type"><Disk ovf:diskId="group" ovf:size="1" ovf:fileRef="group/image" ovf:disk-interface="VirtIO"/></Section>
            <Content ovf:id="out" xsi:type="ovf:VirtualSystem_Type"><Name>wiki</Name><BiosType>2</BiosType><HighAvailability>true</HighAvailability>
            <Section xsi:type="ovf:OperatingSystemSection_Type"><Description>debian_9</Description></Section>
            <Section xsi:type="ovf:VirtualHardwareSection_Type">
            <Item><rasd:ResourceType>3</rasd:ResourceType><rasd:VirtualQuantity>2</rasd:VirtualQuantity></Item>
            <Item><rasd:ResourceType>4</rasd:ResourceType><rasd:AllocationUnits>MegaBytes</rasd:AllocationUnits><rasd:VirtualQuantity>1024</rasd:VirtualQuantity></Item>
            <Item><rasd:ResourceType>17</rasd:ResourceType><rasd:HostResource>group/image</rasd:HostResource></Item>
            <Item><rasd:ResourceType>10</rasd:ResourceType><rasd:ResourceSubType>3</rasd:ResourceSubType><rasd:Connection>ovirtmgmt</rasd:Connection>
            <rasd:MACAddress>56:6f:1a:2b:00:01</rasd:MACAddress></Item></Section></Content></ovf:Envelope>
            """
        let machine = try imported("/srv/wiki.ovf", MemoryFiles("/srv/wiki.ovf", text, beside: ["image"])).get()
        let definition = machine.definition
        #expect((definition.name.rawValue, definition.vcpus, definition.memoryMiB, definition.firmware) == ("wiki", 2, 1_024, .uefi))
        #expect(machine.images == ["disk1": "/srv/image"] && definition.interfaces.map(\.mac.description) == ["56:6f:1a:2b:00:01"])
        #expect(machine.leftOut.contains { $0.contains("HighAvailability") } && !definition.hasDeviceModels)
    }

    @Test("Notes and a clock are kept, and an adapter without its cable is told") func others() throws {
        let words = "<AnnotationSection><Annotation>Call Anna first</Annotation></AnnotationSection>"
        let text = Self.virtualBox().replacing("<VirtualHardwareSection>", with: words + "<VirtualHardwareSection>").replacing(
            "<Firmware",
            with: "<RTC localOrUTC='local'/><Network><Adapter enabled='true' cable='false' MACAddress='080027D4E5F6'/></Network><Firmware")
        let machine = try imported("/a.ovf", MemoryFiles("/a.ovf", text)).get()
        #expect(machine.definition.clock == .local)
        for words in ["Call Anna first", "net0 was not connected"] { #expect(machine.told.contains { $0.contains(words) }, "\(words)") }
    }

    @Test(
        "Units of memory",
        arguments: [
            ("byte * 2^20", 512), ("bytes*2^30", 524_288), ("GigaBytes", 524_288), ("MB", 512), ("byte * 10^6", 489), ("hertz", nil),
            ("byte * 2^99", nil),
        ])
    func units(unit: String, mebibytes: Int?) {
        let text = Self.virtualBox(memory: "<rasd:AllocationUnits>\(unit)</rasd:AllocationUnits>")
        let machine = try? imported("/box.ovf", MemoryFiles("/box.ovf", text)).get()
        #expect(machine?.definition.memoryMiB == mebibytes)
    }

    /// Who writes an OVF must not choose which files of the node get into a machine.
    @Test("Files elsewhere are not taken", arguments: ["/etc/shadow", "../shadow", "a/../../shadow", "http://host/shadow"])
    func elsewhere(address: String) throws {
        var files = MemoryFiles("/srv/web.ovf", Self.vmware.replacing("web-1.vmdk", with: address), beside: ["shadow"])
        files.contents["/etc/shadow"] = Data()
        let machine = try imported("/srv/web.ovf", files).get()
        #expect(machine.images.isEmpty && machine.missingImages["disk1"]?.contains("--disk disk1=PATH") == true)
    }
}
