extension OVFEnvelope {
    /// The categories of the settings of DMTF, VMware, VirtualBox and oVirt that an import does not carry over.
    static let catalog = SettingCatalog(
        containers: ["virtualsystemcollection", "virtualsystem", "virtualhardwaresection", "machine", "hardware"],
        patterns.merging(VMwareConfiguration.patterns) { $0 + " " + $1 })

    private static let patterns: [SettingCatalog.Category: String] = [
        .replaced: """
        Item/Address Item/AddressOnParent Item/CoresPerSocket Item/ResourceSubType Item/cpu_per_socket Item/num_of_sockets Item/slotInfo \
        Item/speed Item/threads_per_cpu bootOptions flags powerOpInfo uuid @uuid BIOS Chipset CPU Display Firmware HID HPET Paravirt Platform \
        StorageControllers UART USB Network/Adapter/@speed DefaultDisplayType IsBootMenuEnabled TimeZone VmType
        """,
        .unsupported: "ProductSection/Property",
        .hostTuning: """
        IO NumOfIoThreads MinAllocatedMem MigrationDowntime MigrationPolicyId MigrationSupport IsAutoConverge IsMigrateCompressed \
        TunnelMigration Item/backing.writeThrough StorageGroupSection StorageSection
        """,
        .management: """
        */@required */@id */Info */Caption */ElementName */InstanceID @buildId @lang @name @OSType @lastStateChange @schemaLocation \
        @snapshotFolder @version Name References Strings NetworkSection DeploymentOptionSection OperatingSystemSection ProductSection System \
        DiskSection/Disk/@diskId DiskSection/Disk/@format DiskSection/Disk/@populatedSize DiskSection/Disk/@uuid DiskSection/Disk/@size \
        DiskSection/Disk/@actual_size DiskSection/Disk/@disk-alias DiskSection/Disk/@disk-description DiskSection/Disk/@vm_snapshot_id \
        DiskSection/Disk/@volume-format DiskSection/Disk/@volume-type Item/Alias Item/AllocationUnits Item/ApplicationList Item/CreationDate \
        Item/Description Item/Device Item/LastModified Item/Name Item/Parent Item/StorageId Item/StoragePoolId Item/Template Item/Type \
        Item/connectable Item/last_modified_date ExtraData Groups GuestProperties MediaRegistry Memory Network/Adapter/@slot \
        Network/Adapter/BridgedInterface Network/Adapter/DisabledModes ClusterCompatibilityVersion ClusterName CreatedByUserId CreationDate \
        ExportDate Generation IsInitilized Origin OriginalTemplateId OriginalTemplateName TemplateId TemplateName StopTime BootTime
        """,
    ]
}
