/// The keys that the documentation of each source lists. `a(b @c)` is the key `a` with the key `b` and the XML attribute `c` below it.
enum DocumentedKeys {
    /// All elements and attributes below `domain` in the RELAX NG schema of libvirt 9.0.
    static let libvirt = """
        @id @type blkiotune(device(path read_bytes_sec read_iops_sec weight write_bytes_sec write_iops_sec) weight) bootloader
        bootloader_args capabilities(add(@capability) del(@capability)) clock(@adjustment @basis @offset @start @timezone timer(@frequency
        @mode @name @present @tickpolicy @track catchup(@limit @slew @threshold))) commandline(arg(@value) env(@name @value)) cpu(@check
        @match @migratable @mode cache(@level @mode) feature(@name @policy) maxphysaddr(@bits @mode) model(@fallback @vendor_id)
        numa(cell(@cpus @discard @id @memAccess @memory @unit cache(@associativity @level @policy line(@unit @value) size(@unit @value))
        distances(sibling(@id @value))) interconnects(bandwidth(@cache @initiator @target @type @unit @value) latency(@cache @initiator
        @target @type @value))) topology(@cores @dies @sockets @threads) vendor) cputune(cachetune(@id @vcpus cache(@id @level @size @type
        @unit) monitor(@level @vcpus)) emulator_period emulator_quota emulatorpin(@cpuset) emulatorsched(@priority @scheduler)
        global_period global_quota iothread_period iothread_quota iothreadpin(@cpuset @iothread) iothreadsched(@iothreads @priority
        @scheduler) memorytune(@vcpus monitor(@vcpus) node(@bandwidth @id)) period quota shares vcpupin(@cpuset @vcpu) vcpusched(@priority
        @scheduler @vcpus)) currentMemory(@unit) datacenterpath defaultiothread(@thread_pool_max @thread_pool_min) deprecation(@behavior)
        description devices(audio(@driver @dspPolicy @exclusive @id @path @serverName @timerPeriod @tryMMap @type input(@bufferCount
        @bufferLength @clientName @connectPorts @dev @exactName @fixedSettings @latency @mixingEngine @name @serverName @streamName
        @tryPoll @voices settings(@channels @format @frequency)) output(@bufferCount @bufferLength @clientName @connectPorts @dev
        @exactName @fixedSettings @latency @mixingEngine @name @serverName @streamName @tryPoll @voices settings(@channels @format
        @frequency))) channel(@type address(@base @bus @controller @cssid @devno @domain @function @iobase @irq @multifunction @port @reg
        @slot @ssid @target @type @unit zpci(@fid @uid)) alias(@name) log(@append @file) protocol(@type) source(@append @channel @host
        @master @mode @path @service @slave @tls clipboard(@copypaste) mouse(@mode) reconnect(@enabled @timeout) seclabel(@labelskip
        @model @relabel label)) target(@address @name @port @state @type)) console(@tty @type acpi(@index) address(@base @bus @controller
        @cssid @devno @domain @function @iobase @irq @multifunction @port @reg @slot @ssid @target @type @unit zpci(@fid @uid))
        alias(@name) log(@append @file) protocol(@type) source(@append @channel @host @master @mode @path @service @slave @tls
        clipboard(@copypaste) mouse(@mode) reconnect(@enabled @timeout) seclabel(@labelskip @model @relabel label)) target(@port @type
        model(@name))) controller(@index @maxEventChannels @maxGrantFrames @model @ports @type @vectors acpi(@index) address(@base @bus
        @controller @cssid @devno @domain @function @iobase @irq @multifunction @port @reg @slot @ssid @target @type @unit zpci(@fid
        @uid)) alias(@name) driver(@ats @cmd_per_lun @ioeventfd @iommu @iothread @max_sectors @packed @page_per_vq @queues)
        master(@startport) model(@name) pcihole64(@unit) target(@busNr @chassis @chassisNr @hotplug @index @port node)) disk(@device
        @model @rawio @sgio @snapshot @type acpi(@index) address(@base @bus @controller @cssid @devno @domain @function @iobase @irq
        @multifunction @port @reg @slot @ssid @target @type @unit zpci(@fid @uid)) alias(@name) auth(@username secret(@type @usage @uuid))
        backenddomain(@name) backingStore(@index @type format(@type metadata_cache(max_size(@unit))) source(@dev @dir @fdgroup @file
        @index @managed @mode @name @namespace @path @pool @protocol @query @startupPolicy @tls @tlsHostname @type @volume address(@bus
        @domain @function @multifunction @slot) auth(@username secret(@type @usage @uuid)) config(@file) cookies(cookie(@name))
        encryption(@engine @format cipher(@hash @mode @name @size) ivgen(@hash @name) secret(@type @usage @uuid)) host(@name @port @socket
        @transport) identity(@group @user) initiator(iqn(@name)) privateData readahead(@size) reconnect(@enabled @timeout)
        reservations(@managed source(@mode @path @type reconnect(@enabled @timeout))) seclabel(@labelskip @model @relabel label)
        slices(slice(@offset @size @type)) snapshot(@name) ssl(@verify) timeout(@seconds))) blockio(@logical_block_size
        @physical_block_size) boot(@loadparm @order) driver(@ats @cache @copy_on_read @detect_zeroes @discard @error_policy @event_idx @io
        @ioeventfd @iommu @iothread @name @packed @page_per_vq @queue_size @queues @rerror_policy @type metadata_cache(max_size(@unit)))
        encryption(@engine @format cipher(@hash @mode @name @size) ivgen(@hash @name) secret(@type @usage @uuid)) geometry(@cyls @heads
        @secs @trans) iotune(group_name read_bytes_sec read_bytes_sec_max read_bytes_sec_max_length read_iops_sec read_iops_sec_max
        read_iops_sec_max_length size_iops_sec total_bytes_sec total_bytes_sec_max total_bytes_sec_max_length total_iops_sec
        total_iops_sec_max total_iops_sec_max_length write_bytes_sec write_bytes_sec_max write_bytes_sec_max_length write_iops_sec
        write_iops_sec_max write_iops_sec_max_length) mirror(@file @format @job @ready @type backingStore(@index @type format(@type
        metadata_cache(max_size(@unit))) source(@dev @dir @fdgroup @file @index @managed @mode @name @namespace @path @pool @protocol
        @query @startupPolicy @tls @tlsHostname @type @volume address(@bus @domain @function @multifunction @slot) auth(@username
        secret(@type @usage @uuid)) config(@file) cookies(cookie(@name)) encryption(@engine @format cipher(@hash @mode @name @size)
        ivgen(@hash @name) secret(@type @usage @uuid)) host(@name @port @socket @transport) identity(@group @user) initiator(iqn(@name))
        privateData readahead(@size) reconnect(@enabled @timeout) reservations(@managed source(@mode @path @type reconnect(@enabled
        @timeout))) seclabel(@labelskip @model @relabel label) slices(slice(@offset @size @type)) snapshot(@name) ssl(@verify)
        timeout(@seconds))) format(@type metadata_cache(max_size(@unit))) source(@dev @dir @fdgroup @file @index @managed @mode @name
        @namespace @path @pool @protocol @query @startupPolicy @tls @tlsHostname @type @volume address(@bus @domain @function
        @multifunction @slot) auth(@username secret(@type @usage @uuid)) config(@file) cookies(cookie(@name)) encryption(@engine @format
        cipher(@hash @mode @name @size) ivgen(@hash @name) secret(@type @usage @uuid)) host(@name @port @socket @transport)
        identity(@group @user) initiator(iqn(@name)) privateData readahead(@size) reconnect(@enabled @timeout) reservations(@managed
        source(@mode @path @type reconnect(@enabled @timeout))) seclabel(@labelskip @model @relabel label) slices(slice(@offset @size
        @type)) snapshot(@name) ssl(@verify) timeout(@seconds))) privateData product readonly serial shareable source(@dev @dir @fdgroup
        @file @index @managed @mode @name @namespace @path @pool @protocol @query @startupPolicy @tls @tlsHostname @type @volume
        address(@bus @domain @function @multifunction @slot) auth(@username secret(@type @usage @uuid)) config(@file)
        cookies(cookie(@name)) encryption(@engine @format cipher(@hash @mode @name @size) ivgen(@hash @name) secret(@type @usage @uuid))
        host(@name @port @socket @transport) identity(@group @user) initiator(iqn(@name)) privateData readahead(@size) reconnect(@enabled
        @timeout) reservations(@managed source(@mode @path @type reconnect(@enabled @timeout))) seclabel(@labelskip @model @relabel label)
        slices(slice(@offset @size @type)) snapshot(@name) ssl(@verify) timeout(@seconds)) target(@bus @dev @removable @rotation_rate
        @tray) transient(@shareBacking) vendor wwn) emulator filesystem(@accessmode @dmode @fmode @model @multidevs @type acpi(@index)
        address(@base @bus @controller @cssid @devno @domain @function @iobase @irq @multifunction @port @reg @slot @ssid @target @type
        @unit zpci(@fid @uid)) alias(@name) binary(@path @xattr cache(@mode) lock(@flock @posix) sandbox(@mode) thread_pool(@size))
        boot(@loadparm @order) driver(@ats @format @iommu @packed @page_per_vq @queue @type @wrpolicy) readonly source(@dev @dir @file
        @name @socket @units @usage) space_hard_limit(@unit) space_soft_limit(@unit) target(@dir)) graphics(@address @autoport @connected
        @defaultMode @display @fullscreen @keymap @listen @multiUser @p2p @passwd @passwdValidTo @port @powerControl @replaceUser
        @sharePolicy @socket @tlsPort @type @websocket @xauth audio(@id) channel(@mode @name) clipboard(@copypaste) filetransfer(@enable)
        gl(@enable @rendernode) image(@compression) jpeg(@compression) listen(@address @network @socket @type) mouse(@mode)
        playback(@compression) streaming(@mode) zlib(@compression)) hostdev(@display @managed @mode @model @ramfb @rawio @sgio @type
        acpi(@index) address(@base @bus @controller @cssid @devno @domain @function @iobase @irq @multifunction @port @reg @slot @ssid
        @target @type @unit zpci(@fid @uid)) alias(@name) boot(@loadparm @order) driver(@name) ip(@address @family @peer @prefix) readonly
        rom(@bar @enabled @file) route(@address @family @gateway @metric @netmask @prefix) shareable source(@guestReset @name @protocol
        @startupPolicy @writeFiltering @wwpn adapter(@managed @name @parent @parent_fabric_wwn @parent_wwnn @parent_wwpn @type @wwnn @wwpn
        parentaddr(@unique_id address(@bus @domain @function @multifunction @slot))) address(@bus @device @domain @function @multifunction
        @slot @target @unit @uuid) auth(@username secret(@type @usage @uuid)) block char host(@name @port) initiator(iqn(@name)) interface
        product(@id) vendor(@id)) teaming(@persistent @type)) hub(@type address(@base @bus @controller @cssid @devno @domain @function
        @iobase @irq @multifunction @port @reg @slot @ssid @target @type @unit zpci(@fid @uid)) alias(@name)) input(@bus @model @type
        acpi(@index) address(@base @bus @controller @cssid @devno @domain @function @iobase @irq @multifunction @port @reg @slot @ssid
        @target @type @unit zpci(@fid @uid)) alias(@name) driver(@ats @iommu @packed @page_per_vq) source(@dev @evdev @grab @grabToggle
        @repeat)) interface(@managed @trustGuestRxFilters @type acpi(@index) address(@base @bus @controller @cssid @devno @domain
        @function @iobase @irq @multifunction @port @reg @slot @ssid @target @type @unit zpci(@fid @uid)) alias(@name) backend(@logFile
        @tap @type @vhost) backenddomain(@name) bandwidth(@classID inbound(@average @burst @floor @peak) outbound(@average @burst @floor
        @peak)) boot(@loadparm @order) coalesce(rx(frames(@max))) downscript(@path) driver(@ats @event_idx @ioeventfd @iommu @name @packed
        @page_per_vq @queues @rss @rss_hash_report @rx_queue_size @tx_queue_size @txmode guest(@csum @ecn @tso4 @tso6 @ufo) host(@csum
        @ecn @gso @mrg_rxbuf @tso4 @tso6 @ufo)) filterref(@filter parameter(@name @value)) guest(@actual @dev) ip(@address @family @peer
        @prefix) link(@state) mac(@address @check @type) model(@type) mtu(@size) port(@isolated) portForward(@address @dev @proto
        range(@end @exclude @start @to)) rom(@bar @enabled @file) route(@address @family @gateway @metric @netmask @prefix) script(@path)
        source(@address @bridge @connectionid @dev @macTableManager @missing @mode @name @network @path @port @portgroup @portgroupid
        @portid @switchid @type address(@bus @device @domain @function @multifunction @slot @type) ip(@address @family @peer @prefix)
        local(@address @port) product(@id) reconnect(@enabled @timeout) route(@address @family @gateway @metric @netmask @prefix)
        vendor(@id)) target(@dev @managed) teaming(@persistent @type) tune(sndbuf) virtualport(@type parameters(@instanceid @interfaceid
        @managerid @profileid @typeid @typeidversion)) vlan(@trunk tag(@id @nativeMode))) iommu(@model acpi(@index) address(@base @bus
        @controller @cssid @devno @domain @function @iobase @irq @multifunction @port @reg @slot @ssid @target @type @unit zpci(@fid
        @uid)) alias(@name) driver(@aw_bits @caching_mode @eim @intremap @iotlb)) lease(key lockspace target(@offset @path))
        memballoon(@autodeflate @freePageReporting @model acpi(@index) address(@base @bus @controller @cssid @devno @domain @function
        @iobase @irq @multifunction @port @reg @slot @ssid @target @type @unit zpci(@fid @uid)) alias(@name) driver(@ats @iommu @packed
        @page_per_vq) stats(@period)) memory(@access @discard @model acpi(@index) address(@base @bus @controller @cssid @devno @domain
        @function @iobase @irq @multifunction @port @reg @slot @ssid @target @type @unit zpci(@fid @uid)) alias(@name)
        source(alignsize(@unit) nodemask pagesize(@unit) path pmem) target(block(@unit) current(@unit) label(size(@unit)) node readonly
        requested(@unit) size(@unit)) uuid) nvram(address(@base @bus @controller @cssid @devno @domain @function @iobase @irq
        @multifunction @port @reg @slot @ssid @target @type @unit zpci(@fid @uid))) panic(@model address(@base @bus @controller @cssid
        @devno @domain @function @iobase @irq @multifunction @port @reg @slot @ssid @target @type @unit zpci(@fid @uid)) alias(@name))
        parallel(@tty @type acpi(@index) address(@base @bus @controller @cssid @devno @domain @function @iobase @irq @multifunction @port
        @reg @slot @ssid @target @type @unit zpci(@fid @uid)) alias(@name) log(@append @file) protocol(@type) source(@append @channel
        @host @master @mode @path @service @slave @tls clipboard(@copypaste) mouse(@mode) reconnect(@enabled @timeout) seclabel(@labelskip
        @model @relabel label)) target(@port @type model(@name))) redirdev(@bus @type address(@base @bus @controller @cssid @devno @domain
        @function @iobase @irq @multifunction @port @reg @slot @ssid @target @type @unit zpci(@fid @uid)) alias(@name) boot(@loadparm
        @order) log(@append @file) protocol(@type) source(@append @channel @host @master @mode @path @service @slave @tls
        clipboard(@copypaste) mouse(@mode) reconnect(@enabled @timeout) seclabel(@labelskip @model @relabel label)))
        redirfilter(usbdev(@allow @class @product @vendor @version)) rng(@model acpi(@index) address(@base @bus @controller @cssid @devno
        @domain @function @iobase @irq @multifunction @port @reg @slot @ssid @target @type @unit zpci(@fid @uid)) alias(@name)
        backend(@model @type log(@append @file) protocol(@type) source(@append @channel @host @master @mode @path @service @slave @tls
        clipboard(@copypaste) mouse(@mode) reconnect(@enabled @timeout) seclabel(@labelskip @model @relabel label))) driver(@ats @iommu
        @packed @page_per_vq) rate(@bytes @period)) serial(@tty @type acpi(@index) address(@base @bus @controller @cssid @devno @domain
        @function @iobase @irq @multifunction @port @reg @slot @ssid @target @type @unit zpci(@fid @uid)) alias(@name) log(@append @file)
        protocol(@type) source(@append @channel @host @master @mode @path @service @slave @tls clipboard(@copypaste) mouse(@mode)
        reconnect(@enabled @timeout) seclabel(@labelskip @model @relabel label)) target(@port @type model(@name))) shmem(@name @role
        acpi(@index) address(@base @bus @controller @cssid @devno @domain @function @iobase @irq @multifunction @port @reg @slot @ssid
        @target @type @unit zpci(@fid @uid)) alias(@name) model(@type) msi(@ioeventfd @vectors) server(@path) size(@unit)) smartcard(@mode
        @type acpi(@index) address(@base @bus @controller @cssid @devno @domain @function @iobase @irq @multifunction @port @reg @slot
        @ssid @target @type @unit zpci(@fid @uid)) certificate database log(@append @file) protocol(@type) source(@append @channel @host
        @master @mode @path @service @slave @tls clipboard(@copypaste) mouse(@mode) reconnect(@enabled @timeout) seclabel(@labelskip
        @model @relabel label)) target(@port @type model(@name))) sound(@model acpi(@index) address(@base @bus @controller @cssid @devno
        @domain @function @iobase @irq @multifunction @port @reg @slot @ssid @target @type @unit zpci(@fid @uid)) alias(@name) audio(@id)
        codec(@type)) tpm(@model address(@base @bus @controller @cssid @devno @domain @function @iobase @irq @multifunction @port @reg
        @slot @ssid @target @type @unit zpci(@fid @uid)) alias(@name) backend(@persistent_state @type @version active_pcr_banks(sha1
        sha256 sha384 sha512) device(@path) encryption(@secret) source(@mode @path @type))) video(acpi(@index) address(@base @bus
        @controller @cssid @devno @domain @function @iobase @irq @multifunction @port @reg @slot @ssid @target @type @unit zpci(@fid
        @uid)) alias(@name) driver(@ats @iommu @name @packed @page_per_vq @vgaconf) model(@heads @primary @ram @type @vgamem @vram @vram64
        acceleration(@accel2d @accel3d @rendernode) resolution(@x @y))) vsock(@model acpi(@index) address(@base @bus @controller @cssid
        @devno @domain @function @iobase @irq @multifunction @port @reg @slot @ssid @target @type @unit zpci(@fid @uid)) alias(@name)
        cid(@address @auto) driver(@ats @iommu @packed @page_per_vq)) watchdog(@action @model acpi(@index) address(@base @bus @controller
        @cssid @devno @domain @function @iobase @irq @multifunction @port @reg @slot @ssid @target @type @unit zpci(@fid @uid))
        alias(@name))) features(acpi apic(@eoi) capabilities(@policy audit_control(@state) audit_write(@state) block_suspend(@state)
        chown(@state) dac_override(@state) dac_read_search(@state) fowner(@state) fsetid(@state) ipc_lock(@state) ipc_owner(@state)
        kill(@state) lease(@state) linux_immutable(@state) mac_admin(@state) mac_override(@state) mknod(@state) net_admin(@state)
        net_bind_service(@state) net_broadcast(@state) net_raw(@state) setfcap(@state) setgid(@state) setpcap(@state) setuid(@state)
        sys_admin(@state) sys_boot(@state) sys_chroot(@state) sys_module(@state) sys_nice(@state) sys_pacct(@state) sys_ptrace(@state)
        sys_rawio(@state) sys_resource(@state) sys_time(@state) sys_tty_config(@state) syslog(@state) wake_alarm(@state))
        ccf-assist(@state) cfpc(@value) gic(@version) hap(@state) hpt(@resizing maxpagesize(@unit)) htm(@state) hyperv(@mode avic(@state)
        evmcs(@state) frequencies(@state) ipi(@state) reenlightenment(@state) relaxed(@state) reset(@state) runtime(@state)
        spinlocks(@retries @state) stimer(@state direct(@state)) synic(@state) tlbflush(@state) vapic(@state) vendor_id(@state @value)
        vpindex(@state)) ibs(@value) ioapic(@driver) kvm(dirty-ring(@size @state) hidden(@state) hint-dedicated(@state)
        poll-control(@state) pv-ipi(@state)) msrs(@unknown) nested-hv(@state) pae pmu(@state) privnet pvspinlock(@state) sbbc(@value)
        smm(@state tseg(@unit)) tcg(tb-cache(@unit)) viridian vmcoreinfo(@state) vmport(@state) xen(e820_host(@state) passthrough(@mode
        @state))) genid idmap(gid(@count @start @target) uid(@count @start @target)) iothreadids(iothread(@id @thread_pool_max
        @thread_pool_min)) iothreads keywrap(cipher(@name @state)) launchSecurity(@kernelHashes @type cbitpos dhCert handle policy
        reducedPhysBits session) maxMemory(@slots @unit) memory(@dumpCore @unit) memoryBacking(access(@mode) allocation(@mode @threads)
        discard hugepages(page(@nodeset @size @unit)) locked nosharepages source(@type)) memtune(hard_limit(@unit) min_guarantee(@unit)
        soft_limit(@unit) swap_hard_limit(@unit)) metadata name namespace(shareipc(@type @value) sharenet(@type @value) shareuts(@type
        @value)) numatune(memnode(@cellid @mode @nodeset) memory(@mode @nodeset @placement)) on_crash on_lockfailure on_poweroff on_reboot
        os(@firmware acpi(table(@type)) bios(@rebootTimeout @useserial) boot(@dev) bootmenu(@enable @timeout) cmdline dtb
        firmware(feature(@enabled @name)) init initarg initdir initenv(@name) initgroup initrd inituser kernel loader(@readonly @secure
        @stateless @type) nvram(@template @type source(@dev @dir @fdgroup @file @index @managed @mode @name @namespace @path @pool
        @protocol @query @startupPolicy @tls @tlsHostname @type @volume address(@bus @domain @function @multifunction @slot)
        auth(@username secret(@type @usage @uuid)) config(@file) cookies(cookie(@name)) encryption(@engine @format cipher(@hash @mode
        @name @size) ivgen(@hash @name) secret(@type @usage @uuid)) host(@name @port @socket @transport) identity(@group @user)
        initiator(iqn(@name)) privateData readahead(@size) reconnect(@enabled @timeout) reservations(@managed source(@mode @path @type
        reconnect(@enabled @timeout))) seclabel(@labelskip @model @relabel label) slices(slice(@offset @size @type)) snapshot(@name)
        ssl(@verify) timeout(@seconds))) root smbios(@mode) type(@arch @machine)) override(device(@alias frontend(property(@name @type
        @value)))) perf(event(@enabled @name)) pm(suspend-to-disk(@enabled) suspend-to-mem(@enabled)) resource(fibrechannel(@appid)
        partition) seclabel(@model @relabel @type baselabel imagelabel label) sysinfo(@type baseBoard(entry(@name)) bios(entry(@name))
        chassis(entry(@name)) entry(@file @name) oemStrings(entry) system(entry(@name))) title uuid vcpu(@cpuset @current @placement)
        vcpus(vcpu(@enabled @hotpluggable @id @order))
        """

    /// All options and properties in qm.conf(5) of Proxmox VE 9, and the keys that Proxmox VE adds to the file.
    static let proxmox = """
        acpi affinity agent(enabled freeze-fs fstrim_cloned_disks type) allow-ksm amd-sev(allow-smt kernel-hashes no-debug no-key-sharing
        type) arch args audio0(device driver) autostart balloon bios boot(legacy order) bootdisk cdrom cicustom(meta network user vendor)
        cipassword citype ciupgrade ciuser cores cpu(cputype flags guest-phys-bits hidden hv-vendor-id phys-bits reported-model) cpulimit
        cpuunits description efidisk0(efitype file format ms-cert pre-enrolled-keys size) freeze hookscript hostpci0(device-id driver host
        legacy-igd mapping mdev pcie rombar romfile sub-device-id sub-vendor-id vendor-id x-vga) hotplug hugepages ide0(aio backup bps
        bps_max_length bps_rd bps_rd_max_length bps_wr bps_wr_max_length cache detect_zeroes discard file format iops iops_max
        iops_max_length iops_rd iops_rd_max iops_rd_max_length iops_wr iops_wr_max iops_wr_max_length mbps mbps_max mbps_rd mbps_rd_max
        mbps_wr mbps_wr_max media model replicate rerror serial shared size snapshot ssd werror wwn) intel-tdx(attestation type vsock-cid
        vsock-port) ipconfig0(gw gw6 ip ip6) ivshmem(name size) keephugepages keyboard kvm localtime lock machine(aw-bits enable-s3
        enable-s4 type viommu) memory(current) migrate_downtime migrate_speed name nameserver net0(bridge firewall link_down macaddr model
        mtu queues rate tag trunks) numa numa0(cpus hostnodes memory policy) onboot ostype parallel0 protection reboot rng0(max_bytes
        period source) sata0(aio backup bps bps_max_length bps_rd bps_rd_max_length bps_wr bps_wr_max_length cache detect_zeroes discard
        file format iops iops_max iops_max_length iops_rd iops_rd_max iops_rd_max_length iops_wr iops_wr_max iops_wr_max_length mbps
        mbps_max mbps_rd mbps_rd_max mbps_wr mbps_wr_max media replicate rerror serial shared size snapshot ssd werror wwn) scsi0(aio
        backup bps bps_max_length bps_rd bps_rd_max_length bps_wr bps_wr_max_length cache detect_zeroes discard file format iops iops_max
        iops_max_length iops_rd iops_rd_max iops_rd_max_length iops_wr iops_wr_max iops_wr_max_length iothread mbps mbps_max mbps_rd
        mbps_rd_max mbps_wr mbps_wr_max media product queues replicate rerror ro scsiblock serial shared size snapshot ssd vendor werror
        wwn) scsihw searchdomain serial0 shares smbios1(base64 family manufacturer product serial sku uuid version) smp sockets
        spice_enhancements(foldersharing videostreaming) sshkeys startdate startup(down order up) tablet tags tdf template tpmstate0(file
        format size version) unused0(file) usb0(host mapping usb3) vcpus vga(clipboard memory type) virtio0(aio backup bps bps_max_length
        bps_rd bps_rd_max_length bps_wr bps_wr_max_length cache detect_zeroes discard file format iops iops_max iops_max_length iops_rd
        iops_rd_max iops_rd_max_length iops_wr iops_wr_max iops_wr_max_length iothread mbps mbps_max mbps_rd mbps_rd_max mbps_wr
        mbps_wr_max media replicate rerror ro serial shared size snapshot werror) virtiofs0(cache direct-io dirid expose-acl expose-xattr)
        vmgenid vmstatestorage watchdog(action model) digest meta parent running-nets-host-mtu runningcpu runningmachine snaptime vmstate
        """

    /// The sections of DMTF DSP0243 2.1, the properties of its CIM classes, and the extensions of VMware, VirtualBox and oVirt.
    static let ovf = """
        @lang @version References(File(@chunkSize @compression @href @id @size)) DiskSection(Info Disk(@boot @capacity
        @capacityAllocationUnits @disk-alias @disk-interface @diskId @fileRef @format @parentRef @populatedSize @read-only @shareable
        @size @volume-format @volume-type @wipe-after-delete)) NetworkSection(Network(@name Description))
        DeploymentOptionSection(Configuration(@default @id Description Label)) EncryptionSection PlacementGroupSection
        SharedDiskSection(SharedDisk(@diskId @fileRef @readOnly)) Strings(@fileRef Msg) VirtualSystem(@id Info Name
        AnnotationSection(Annotation) BootDeviceSection(CIM_BootConfigSetting(Caption CIM_BootSourceSetting(Caption InstanceID)))
        BootOrderSection(@instanceId @type) EnvironmentFilesSection(File(@fileRef @path)) EulaSection(License)
        InstallSection(@initialBootStopDelay) IpAssignmentSection OperatingSystemSection(@id @osType @version Description)
        PlacementSection ProductSection(@class @instance AppUrl Category FullVersion Icon Product ProductUrl Property(@key @password
        @qualifiers @type @userConfigurable @value) Vendor VendorUrl Version) ResourceAllocationSection ScaleOutSection StartupSection
        StorageSection AllowConsoleReconnect AutoStartup BaseTemplateId BiosType BootTime ClusterCompatibilityVersion ClusterName Comment
        ConsoleDisconnectAction CpuPinning CreatedByUserId CreationDate CustomCompatibilityVersion CustomCpuName CustomEmulatedMachine
        CustomSerialNumber DedicatedVmForVds DefaultDisplayType DeleteProtected Description Domain Downtime EngineXml ExportDate
        Generation ImageTypeId InstanceTypeId IsAutoConverge IsBootMenuEnabled IsDisabled IsInitilized IsMigrateCompressed IsRunAndPause
        IsSmartcardEnabled IsSpiceCopyPasteEnabled IsSpiceFileTransferEnabled IsStateless LeaseDomainId MaxMemorySizeMb MigrationDowntime
        MigrationPolicyId MigrationSupport MinAllocatedMem NumOfIoThreads Origin OriginalTemplateId OriginalTemplateName
        PredefinedProperties Priority ResumeBehavior SerialNumberPolicy SsoMethod StopTime TemplateId TemplateName TemplateType
        TemplateVersionName TemplateVersionNumber TimeZone TrustedService TunnelMigration UseHostCpu UseLatestVersion
        UserDefinedProperties VmType VncKeyboardLayout app_list default_boot_sequence default_display_type initrd_url kernel_params
        kernel_url quota_id Machine(@OSType @name @uuid Description ExtraData Groups MediaRegistry Platform(RTC(@localOrUTC)) Snapshot
        StorageControllers(StorageController(@Bootable @PortCount @name @type AttachedDevice(@discard @nonrotational @port @type)))
        Teleporter Hardware(AudioAdapter(@controller @driver @enabled) BIOS(ACPI BootMenu IOAPIC Logo NVRAM PXEDebug
        SmbiosUuidLittleEndian TimeOffset) Boot(Order(@device @position)) CPU(@count @hotplug CpuIdTree LongMode NestedHWVirt PAE X2APIC)
        Chipset Clipboard(@mode) Display(@VRAMSize @accelerate3D @controller @monitorCount) DragAndDrop(@mode) EmulatedUSB Firmware(@type
        NVRAM) Guest(@memoryBalloonSize) GuestProperties HID HPET HostPci IO(BandwidthGroups IoCache) LPT Memory(@RAMSize)
        Network(Adapter(@MACAddress @bandwidthGroup @bootPriority @cable @enabled @promiscuousModePolicy @slot @speed @trace @tracefile
        @type BridgedInterface DisabledModes GenericInterface HostOnlyInterface InternalNetwork NAT(Forwarding) NATNetwork)) Paravirt
        RTC(@localOrUTC) RemoteDisplay SharedFolders TrustedPlatformModule(@type) UART USB VideoCapture)) VirtualHardwareSection(@id
        @transport Info System(AutomaticRecoveryAction AutomaticShutdownAction AutomaticStartupAction AutomaticStartupActionDelay
        AutomaticStartupActionSequenceNumber Caption ConfigurationDataRoot ConfigurationFile ConfigurationID CreationTime Description
        ElementName InstanceID LogDataRoot Notes RecoveryFile SnapshotDataRoot SuspendDataRoot SwapFileDataRoot VirtualSystemIdentifier
        VirtualSystemType) Item(@bound @configuration @required Access Address AddressOnParent AllocationUnits AutomaticAllocation
        AutomaticDeallocation Caption ChangeableType ComponentSetting ConfigurationName Connection ConsumerVisibility Description
        ElementName Generation HostExtentName HostExtentNameFormat HostExtentNameNamespace HostExtentStartingAddress HostResource
        HostResourceBlockSize InstanceID Limit MappingBehavior OtherHostExtentNameFormat OtherHostExtentNameNamespace OtherResourceType
        Parent PoolID Reservation ResourceSubType ResourceType SoID SoOrgID VirtualQuantity VirtualQuantityUnits VirtualResourceBlockSize
        Weight CoresPerSocket Alias BootOrder CustomProperties Device IsPlugged IsReadOnly Linked MACAddress Name SnapshotId SpecParams
        Type cpu_per_socket max_num_of_vcpus num_of_sockets speed threads_per_cpu)))
        """

    /// VMware publishes no complete list. These are the keys that libvirt documents, and others that VMware's products write.
    static let vmx = """
        .encoding annotation bios.bootDelay bios.bootOrder bios.hddOrder checkpoint.vmState chipset.onlineStandby cpuid.coresPerSocket
        disk.EnableUUID displayName ehci.present encryption.keySafe ethernet0.address ethernet0.addressType ethernet0.connectionType
        ethernet0.dvs.portgroupId ethernet0.features ethernet0.filter0.name ethernet0.generatedAddress ethernet0.generatedAddressOffset
        ethernet0.networkName ethernet0.pciSlotNumber ethernet0.present ethernet0.startConnected ethernet0.virtualDev ethernet0.vnet
        ethernet12.present extendedConfigFile firmware floppy0.fileName floppy0.fileType floppy0.present guestOS guestinfo.userdata
        hpet0.present isolation.tools.copy.disable managedVM.ID memsize migrate.hostlog monitor.phys_bits_used numa.autosize.cookie
        numvcpus nvram parallel0.fileName pciBridge4.functions pciPassthru0.id powerType.powerOff rtc.diffFromUTC sched.cpu.affinity
        sched.cpu.shares sched.mem.max sched.mem.minsize sched.scsi0:0.shares sched.swap.derivedName scsi0.sharedBus scsi0.virtualDev
        scsi0:0.deviceType scsi0:0.fileName scsi0:0.mode scsi0:0.present scsi0:0.redo scsi0:0.sharing scsi0:0.writeThrough
        serial0.fileName serial0.yieldOnMsrRead sharedFolder.maxNum sharedFolder0.hostPath smbios.reflecthost softPowerOff sound.fileName
        svga.vramSize tools.syncTime toolScripts.afterPowerOn uefi.secureBoot.enabled usb.autoConnect.device0 usb_xhci.present uuid.bios
        uuid.location vc.uuid vcpu.hotadd vhv.enable virtualHW.version vm.genid vmci0.id vmxstats.filename vtpm.present
        """

    /// Properties of `Get-VM`, `Get-VMFirmware` and `Get-VMSecurity`.
    static let hyperV = """
        AutomaticCheckpointsEnabled AutomaticCriticalErrorAction AutomaticStartAction AutomaticStartDelay AutomaticStopAction
        CheckpointType ComPort1(Path) DVDDrives(Path) DynamicMemoryEnabled FibreChannelHostBusAdapters Firmware(BootOrder(BootType)
        ConsoleMode PreferredNetworkBootProtocol SecureBoot SecureBootTemplate) FloppyDrive Generation Groups GuestControlledCacheTypes
        HardDrives(ControllerLocation ControllerNumber ControllerType DiskNumber MaximumIOPS MinimumIOPS Path
        SupportPersistentReservations) Id LockOnDisconnect MemoryMaximum MemoryMinimum MemoryStartup NetworkAdapters(BandwidthSetting
        DhcpGuard IsLegacy MacAddress MacAddressSpoofing RouterGuard SwitchName VlanSetting(AccessVlanId AllowedVlanIdList OperationMode))
        Notes ProcessorCount RemoteFxAdapter ReplicationMode Security(Shielded TpmEnabled) State VMIntegrationService VMName Version
        """

    /// Returns the path of each key in a list. Every key with children also gets one that no product has.
    static func paths(in list: String) -> [[String]] {
        var (paths, parents): ([[String]], [String]) = ([["futurekey"]], [])
        for token in list.replacing("(", with: " ( ").replacing(")", with: " ) ").split(whereSeparator: \.isWhitespace) {
            switch token {
            case "(":
                parents = paths[paths.count - 1]
                paths.append(parents + ["futurekey"])
            case ")": parents.removeLast()
            default: paths.append(parents + [String(token)])
            }
        }
        return paths
    }
}
