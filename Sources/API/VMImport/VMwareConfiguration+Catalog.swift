extension VMwareConfiguration {
    /// The categories of the VMware settings that an import does not carry over.
    static let catalog = SettingCatalog(patterns)

    /// An OVF export has the same keys as `ExtraConfig` elements, so they match at any depth.
    static let patterns: [SettingCatalog.Category: String] = [
        .replaced: """
        */bios */chipset */cpuid */ehci */ethernet.pciSlotNumber */hpet */ich */ide.present */numa */nvme.pciSlotNumber */nvme.present \
        */nvram */pciBridge */powerType */sata.pciSlotNumber */sata.present */scsi.pciSlotNumber */scsi.present */scsi.sasWWID \
        */scsi.virtualDev */serial */smbios */smc */svga */tools */usb */usb: */usb_xhci */usb_xhci: */vm.genid */vm.genidX */vmci */vtpm
        """,
        .unsupported: "*/bios.bootOrder */bios.hddOrder */usb.autoConnect",
        .hostTuning: """
        */evcCompatibilityMode */mainMem */MemTrimRate */monitor */prefvmx */priority */sched.cpu.units */sched.swap */scsi:.redo \
        */sata:.redo */nvme:.redo */ide:.redo */ethernet.uptCompatibility
        """,
        .management: """
        */.encoding */checkpoint */cleanShutdown */config */deploymentPlatform */ethernet.address */ethernet.addressType \
        */ethernet.allowGuestConnectionControl */ethernet.connectionType */ethernet.dvs */ethernet.generatedAddress \
        */ethernet.generatedAddressOffset */extendedConfigFile */gui */guestinfo.appInfo */guestinfo.detailed */guestinfo.vmtools \
        */guestOS.detailed */isolation */keyboardAndMouseProfile */log */logging */migrate */msg */policy */RemoteDisplay */replay \
        */snapshot */softPowerOff */toolScripts */toolsInstallManager */unity */uuid.action */uuid.location */vc */virtualHW */viv \
        */vm.createDate */vmotion */vmware.tools */vmxstats */workingDir
        """,
    ]
}
