extension LibvirtDomain {
    /// The categories of the libvirt settings that an import does not carry over.
    static let catalog = SettingCatalog(
        containers: ["devices"], hasOffValues: false,
        [
            .replaced: """
            channel clock/timer console controller cpu/@match cpu/@migratable cpu/cache cpu/maxphysaddr cpu/numa cpu/topology cpu/vendor \
            features genid graphics input memballoon os/bios os/bootmenu os/loader os/nvram panic pm rng serial video watchdog \
            disk/address disk/driver/@discard disk/driver/@error_policy disk/driver/@rerror_policy interface/address interface/rom
            """,
            .unsupported: "graphics/@passwd graphics/@keymap",
            .hostTuning: """
            cpu/@check cpu/model/@fallback defaultiothread disk/backenddomain disk/driver emulator interface/backend \
            interface/backenddomain interface/coalesce interface/driver interface/tune iothreadids iothreads memory/@dumpCore numatune \
            resource seclabel disk/source/seclabel disk/source/@startupPolicy vcpu/@placement
            """,
            .management: """
            @id deprecation metadata */alias disk/@type disk/backingStore disk/mirror disk/privateData disk/source/@index \
            disk/source/privateData interface/target interface/source/@portid
            """,
        ])
}
