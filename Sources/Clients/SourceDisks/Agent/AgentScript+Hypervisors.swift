extension AgentScript {
    /// The differences between libvirt and Proxmox VE, and the lock against starts.
    static let hypervisors = #"""
        SUSPENDED = "The VM is suspended, so its disks are not consistent. Resume it on the source host."

        class Libvirt:
            """A libvirt domain. Proxmox has the same methods."""
            # libvirt cannot lock a domain, but QEMU does not start if the file of a firmware entry is missing.
            LOCK = "<entry name='opt/org.apus/lock' file='/this-vm-was-moved-to-apus'/>"

            def __init__(self, name):
                self.id = name
                try:
                    root = self.definition("--inactive")
                except Failure as error:
                    raise Failure(str(error), "notFound" if "failed to get domain" in str(error) else "busy")
                self.id, self.name = root.findtext("uuid", name), root.findtext("name")
                # virsh prefers a domain ID to a name. The ID is lost at the shutdown, and can later belong to another VM.
                if name != self.name and re.fullmatch(r"\d{1,10}", name):
                    raise Failure("%s is the temporary ID of the VM %s. Specify a VM by its name or UUID." % (name, self.name))

            def virsh(self, command, *arguments, **options):
                return run("virsh", command, "--domain", self.id, *arguments, **options)

            def definition(self, *options):
                return ElementTree.fromstring(self.virsh("dumpxml", *options, cause="busy"))

            def disks(self, *options):
                """Returns the format and the QEMU device of each disk by path. An unsupported disk has no format."""
                found = {}
                for disk in self.definition(*options).findall("devices/disk[source]"):
                    if disk.get("device") in ("cdrom", "floppy"):
                        continue
                    parts = {child.tag: child.attrib for child in disk}
                    source = parts["source"]
                    path = source.get("file") or source.get("dev") or source.get("name", "")
                    if "pool" in source:
                        path = run("virsh", "vol-path", "--pool", source["pool"], "--vol", source["volume"]).strip()
                    is_plain = not disk.findall(".//encryption") and not disk.findall(".//slices")
                    found[path] = (parts.get("driver", {}).get("type", "raw") if is_plain else None, parts.get("alias", {}).get("name"))
                return found

            def is_active(self):
                return not self.virsh("domstate", cause="busy").startswith("shut off")

            def process(self):
                """Returns the PID of QEMU and a directory that AppArmor and SELinux allow it to use, or None if the VM is off."""
                state = self.virsh("domstate", "--reason", cause="busy")
                if state.startswith("shut off"):
                    if "saved" in state:
                        raise Failure(SUSPENDED, "busy")
                    if "migrated" in state:
                        raise Failure("The VM was migrated to another host. Migrate it back, or import it from that host.")
                    return None
                if os.geteuid():
                    raise Failure("Only root can read the disks of a running VM. Connect as root, or shut down the VM.")
                status = ElementTree.fromstring(read("/run/libvirt/qemu/%s.xml" % self.name) or "<none/>")
                if not process_identity(status.get("pid")):
                    raise Failure("The VM is starting or stopping.", "busy")
                return status.get("pid"), status.find("libDir").get("path")

            def monitor(self, request):
                return json.loads(self.virsh("qemu-monitor-command", json.dumps(request), cause="busy"))

            def activate(self):
                """Makes the disks of a stopped VM accessible. libvirt never deactivates them."""

            def start_settings(self):
                info = self.virsh("dominfo", cause="busy")
                if re.search(r"^Persistent: +no", info, re.M):
                    raise Failure("The VM is transient, so a shutdown would delete it. Make it persistent with `virsh define`.")
                if re.search(r"^Managed save: +yes", info, re.M):
                    raise Failure(SUSPENDED, "busy")
                if self.disks().keys() != self.disks("--inactive").keys():
                    raise Failure("The running VM has other disks than its definition. Make them the same with `virsh edit`.")
                return {"autostart": bool(re.search(r"^Autostart: +enable", info, re.M))}

            def set_lock(self, is_locked, settings):
                text = self.virsh("dumpxml", "--inactive", "--security-info")
                if is_locked and self.LOCK not in text:
                    section = "<sysinfo type='fwcfg'>"
                    if section not in text:
                        text = text.rpartition("</domain>")[0] + section + "</sysinfo></domain>"
                    run("virsh", "define", "/dev/stdin", input=text.replace(section, section + self.LOCK))
                elif not is_locked and self.LOCK in text:
                    text = re.sub(r"<sysinfo type='fwcfg'>\s*</sysinfo>", "", text.replace(self.LOCK, ""))
                    run("virsh", "define", "/dev/stdin", input=text)
                if is_locked:
                    self.virsh("autostart", "--disable")
                elif settings.get("autostart"):
                    self.virsh("autostart")

            def shutdown_command(self, seconds):
                return ["virsh", "shutdown", "--domain", self.id]

            def power_off(self):
                self.virsh("destroy")

        class Proxmox:
            """A Proxmox VE VM."""
            CONFIGURATIONS, RUNTIME = "/etc/pve/qemu-server", "/run/qemu-server"

            def __init__(self, name):
                ids = [os.path.basename(path)[:-5] for path in glob.glob(self.CONFIGURATIONS + "/*.conf")]
                matches = [name] if name in ids else [id for id in ids if self.configuration(id).get("name") == name]
                if not matches:
                    raise Failure("The VM does not exist on that host. It may have been migrated.", "notFound")
                if len(matches) > 1:
                    raise Failure("Several VMs have that name. Specify one of these VM IDs: " + ", ".join(matches))
                self.id, self.paths, self.has_run = matches[0], {}, False

            def configuration(self, id=None):
                current = read("%s/%s.conf" % (self.CONFIGURATIONS, id or self.id)).split("\n[")[0]
                return dict(re.findall(r"^(\w+): *(.*)$", current, re.M))

            def disks(self):
                found = {}
                for key, value in self.configuration().items():
                    volume = value.split(",")[0]
                    if not re.fullmatch(r"(ide|sata|scsi|virtio)\d+", key) or "media=cdrom" in value or volume in ("none", "cdrom"):
                        continue
                    if not volume.startswith("/") and volume not in self.paths:
                        self.paths[volume] = run("pvesm", "path", volume).strip()
                    format = re.search(r",format=(\w+)", value) or re.search(r"\.(qcow2|vmdk)$", volume)
                    found[self.paths.get(volume, volume)] = (format.group(1) if format else "raw", key)
                return found

            def is_active(self):
                return "vmstate" not in self.configuration() and bool(self.process())

            def process(self):
                configuration = self.configuration()
                if not configuration:
                    raise Failure("The VM was deleted or migrated to another host.", "notFound")
                if "vmstate" in configuration:
                    raise Failure(SUSPENDED, "busy")
                file = "%s/%s.pid" % (self.RUNTIME, self.id)
                pid = read(file)
                if pid and file in read("/proc/%s/cmdline" % pid):
                    self.has_run = True
                    return pid, self.RUNTIME
                # qm is slow, so it confirms the state only if this agent has not seen the process.
                if not self.has_run and "stopped" not in run("qm", "status", self.id):
                    raise Failure("The VM is running, but %s does not identify its process." % file, "busy")
                return None

            def monitor(self, request):
                # The socket serves one client at a time, and Proxmox VE also needs it.
                with socket.socket(socket.AF_UNIX) as connection, connection.makefile("rb") as lines:
                    connection.settimeout(90)
                    connection.connect("%s/%s.qmp" % (self.RUNTIME, self.id))
                    for command in ({"execute": "qmp_capabilities"}, request):
                        id = uuid.uuid4().hex
                        connection.sendall(json.dumps(dict(command, id=id)).encode())
                        reply = next((reply for reply in map(json.loads, lines) if reply.get("id") == id), None)
                        if not reply:
                            raise ConnectionError("QEMU closed its monitor")
                    return reply

            def activate(self):
                inactive = [volume for volume, path in self.paths.items() if path.startswith("/dev/") and not os.path.exists(path)]
                if inactive:
                    run("perl", "-MPVE::Storage", "-e", "PVE::Storage::activate_volumes(PVE::Storage::config(), [@ARGV])", *inactive)

            def start_settings(self):
                configuration = self.configuration()
                if "lock" in configuration:
                    raise Failure("Proxmox VE has locked the VM (%s)." % configuration["lock"], "busy")
                settings = {"autostart": configuration.get("onboot") == "1"}
                resource = re.search(r"^vm: *%s$((\n[ \t].*)*)" % self.id, read("/etc/pve/ha/resources.cfg"), re.M)
                if resource:
                    settings["ha"] = dict(re.findall(r"^\s+(\w+) +(.*)$", resource.group(1), re.M)).get("state", "started")
                return settings

            def set_lock(self, is_locked, settings):
                has_lock = self.configuration().get("lock") == "migrate"
                if is_locked and not has_lock:
                    run("qm", "set", self.id, "--onboot", "0", "--lock", "migrate")
                if not is_locked and has_lock and settings:
                    run("qm", "unlock", self.id)
                if not is_locked and settings.get("autostart"):
                    run("qm", "set", self.id, "--onboot", "1")
                if "ha" in settings:
                    run("ha-manager", "set", "vm:" + self.id, "--state", "ignored" if is_locked else settings["ha"])

            def shutdown_command(self, seconds):
                return ["qm", "shutdown", self.id, "--skiplock", "1", "--keepActive", "1", "--timeout", str(max(seconds, 1))]

            def power_off(self):
                run("qm", "stop", self.id, "--skiplock", "1", "--keepActive", "1")

        def find_vm(name):
            return Proxmox(name) if os.path.isdir(Proxmox.CONFIGURATIONS) else Libvirt(name)

        def set_lock(vm, is_locked):
            """Prevents or allows starts. The previous settings are stored first, and outlive the import."""
            path = "%s/locked-%s.json" % (STATE, vm.id)
            if is_locked and not os.path.exists(path):
                store(path, vm.start_settings())
            vm.set_lock(is_locked, json.loads(read(path) or "{}"))
            if not is_locked:
                remove(path)
        """#
}
