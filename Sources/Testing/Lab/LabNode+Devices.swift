/// Simulated PCI and USB devices, because a lab host has no IOMMU and no devices to spare.
///
/// The node reads a sysfs tree in which all PCI functions are already bound to `vfio-pci`. A wrapper of QEMU opens the device files as the
/// VM's user, and replaces the host devices with emulated ones. It cannot replace a hot-plugged device.
extension LabNode {
    /// The prefix of `/sys`, `/proc` and `/dev` for the devices of a node, as the node sees it.
    public static let deviceRoot = "/run/apus/lab-devices"

    /// Gives a running node these devices until it is powered off.
    ///
    /// | Address | Device |
    /// |---|---|
    /// | 0000:01:00.0, 0000:02:00.0 | GPUs, in the IOMMU groups 1 and 2 |
    /// | 0000:03:00.0 | An unused NVMe controller |
    /// | 0000:04:00.0 | A SATA controller with the system disk |
    /// | 1-2 | A USB device with the serial number KEY1 and the file `dev/bus/usb/001/002` |
    public func installDevices() async throws(LabError) {
        try await keeper.script(Self.deviceTree + "\n" + Self.wrapQEMU, [Self.deviceRoot, Self.qemuWrapper])
    }

    private static let deviceTree = """
        umask 022
        mkdir -p "$1.new" && cd "$1.new"
        mkdir -p sys/bus/pci/devices sys/bus/pci/drivers/vfio-pci sys/bus/usb/devices sys/class/block dev/vfio dev/bus/usb/001 proc/self
        attributes() {
          directory=$1; shift
          mkdir -p "$directory"
          for pair; do echo "${pair#*=}" >"$directory/${pair%%=*}"; done
        }
        pci() {
          device=devices/pci0000:00/0000:0$1:00.0
          attributes "sys/$device" "vendor=$2" "device=$3" "class=$4" reset=
          ln -s "../../../$device" sys/bus/pci/devices/
          ln -s "../../../kernel/iommu_groups/$1" "sys/$device/iommu_group"
          ln -s "../../../bus/pci/drivers/$5" "sys/$device/driver"
          install -m 600 /dev/null "dev/vfio/$1"
        }
        pci 1 0x10de 0x20b5 0x030200 vfio-pci
        pci 2 0x10de 0x20b5 0x030200 vfio-pci
        pci 3 0x1b36 0x0010 0x010802 vfio-pci
        pci 4 0x8086 0x2922 0x010601 ahci
        disk=$device/ata1/host0/target0:0:0/0:0:0:0/block/sda
        attributes "sys/$disk" dev=8:0
        ln -s "../../$disk" sys/class/block/
        echo '25 1 8:0 / / rw - ext4 /dev/sda rw' >proc/self/mountinfo
        echo ' 4: 10 IR-IO-APIC 4-edge ttyS0' >proc/interrupts
        attributes sys/devices/usb1/1-2 idVendor=0529 idProduct=0001 bDeviceClass=ff busnum=1 devnum=2 serial=KEY1 'product=License key'
        ln -s ../../../devices/usb1/1-2 sys/bus/usb/devices/
        install -m 664 /dev/null dev/bus/usb/001/002
        mv -T "$1.new" "$1"
        """

    /// QEMU finds its firmware and its modules relative to its own path.
    private static let wrapQEMU = """
        qemu=/usr/bin/qemu-system-x86_64
        mkdir -p /run/lab/usr/bin
        ln -s /usr/share /usr/lib /run/lab/usr/
        touch "/run/lab$qemu"
        mount --bind "$qemu" "/run/lab$qemu"
        printf '%s\\n' "$2" >/run/lab/qemu
        chmod 755 /run/lab/qemu
        mount --bind /run/lab/qemu "$qemu"
        """

    private static let qemuWrapper = #"""
        #!/bin/sh
        member() { echo "$argument" | sed "s/.*\"$1\":\"\([^\"]*\)\".*/\1/"; }
        replace() {
          : <>"$1"
          argument=$(echo "$argument" | sed -E "s/(vfio-pci|usb-host)/$2/; s/,\"(host|hostdevice|bootindex)\":[^,}]*//g")
        }
        for argument; do
          shift
          case $argument in
            '{"driver":"vfio-pci"'*)
              group=$(readlink "\#(deviceRoot)/sys/bus/pci/devices/$(member host)/iommu_group")
              replace "\#(deviceRoot)/dev/vfio/${group##*/}" pci-testdev ;;
            '{"driver":"usb-host"'*) replace "$(member hostdevice)" usb-tablet ;;
          esac
          set -- "$@" "$argument"
        done
        exec /run/lab/usr/bin/qemu-system-x86_64 "$@"
        """#
}
