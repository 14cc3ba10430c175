extension AgentScript {
    /// Change tracking in the QEMU process of the source VM.
    static let tracking = #"""
        class Tracker:
            """Tracks the writes of one QEMU process. The names of all its objects in QEMU start with the tag."""
            def __init__(self, vm, process, tag):
                self.vm, self.tag, (self.pid, self.directory) = vm, tag, process
                self.identity = process_identity(self.pid)
                self.socket = "%s/%s-%s" % (self.directory, tag, self.pid)
                # QEMU exports only a disabled bitmap, so each pass moves the bits from the first to the second.
                self.recording, self.frozen = tag + "-recording", tag + "-frozen"
                self.nodes, self.logs = {}, {}

            def is_running(self):
                return self.identity is not None and process_identity(self.pid) == self.identity

            def execute(self, command, **arguments):
                reply = self.vm.monitor({"execute": command, "arguments": {key.replace("_", "-"): arguments[key] for key in arguments}})
                if "error" in reply:
                    text = reply["error"]["desc"]
                    raise Failure("QEMU rejected %s: %s." % (command, text), "busy" if re.search("already running|busy|in use", text) else "failed")
                return reply["return"]

            def change_bitmaps(self, actions):
                """Applies the actions atomically, while no write is in flight."""
                if actions:
                    self.execute("transaction", actions=[{"type": "block-dirty-bitmap-" + verb, "data": data} for verb, data in actions])

            def jobs(self):
                return {job["id"]: job["status"] for job in self.execute("query-jobs") if job["id"].startswith(self.tag)}

            def stop_server(self):
                if os.path.exists(self.socket):
                    try:
                        self.execute("nbd-server-stop")
                    except Failure as error:
                        if "NBD server not running" not in str(error):
                            raise
                    remove(self.socket)

            def reset(self, keeps_bitmaps=True):
                """Removes what this agent or an interrupted one has added to QEMU."""
                self.stop_server()
                jobs, deadline = self.jobs(), time.monotonic() + 60
                for job in jobs:
                    self.execute("job-cancel", id=job)
                while jobs and self.jobs():
                    if time.monotonic() > deadline:
                        raise Failure("QEMU did not cancel a block job within a minute.", "busy")
                    time.sleep(0.05)
                for node in self.execute("query-named-block-nodes", flat=True):
                    if node["node-name"].startswith(self.tag):
                        self.execute("blockdev-del", node_name=node["node-name"])
                    elif not keeps_bitmaps:
                        self.change_bitmaps([("remove", {"node": node["node-name"], "name": name}) for name in self.bitmaps(node)])
                self.logs = {}

            def bitmaps(self, node):
                return {bitmap.get("name") for bitmap in node.get("dirty-bitmaps", [])} & {self.recording, self.frozen}

            def find_nodes(self, devices):
                """Finds the block node through which each device writes."""
                blocks = self.execute("query-block")
                if any(job["status"] != "concluded" for job in self.execute("query-jobs")):
                    raise Failure("A backup or another block job of the VM is running on the source host.", "busy")
                for path, device in devices.items():
                    matches = [block for block in blocks if device in block.get("qdev", "").split("/") and "inserted" in block]
                    if len(matches) != 1:
                        raise Failure("QEMU has no device for %s. Shut down the VM to import it." % path)
                    self.nodes[path] = matches[0]["inserted"]

            def add_bitmaps(self):
                self.change_bitmaps([
                    ("add", {"node": node["node-name"], "name": name, "granularity": CLUSTER, "disabled": name == self.frozen})
                    for node in self.nodes.values() for name in {self.recording, self.frozen} - self.bitmaps(node)])

            @contextlib.contextmanager
            def exports(self):
                """Yields the export of each disk and its changed ranges. They are reported again unless the caller succeeds."""
                names, actions = [node["node-name"] for node in self.nodes.values()], []
                for name in names:
                    actions.append(("merge", {"node": name, "target": self.frozen, "bitmaps": [self.recording]}))
                    actions.append(("clear", {"node": name, "name": self.recording}))
                self.change_bitmaps(actions)
                self.execute("nbd-server-start", addr={"type": "unix", "data": {"path": self.socket}})
                with contextlib.ExitStack() as stack:
                    stack.callback(self.stop_server)
                    exports, changes = {}, {}
                    for index, (path, name) in enumerate(zip(self.nodes, names)):
                        self.execute("block-export-add", type="nbd", id="%s-%d" % (self.tag, index), node_name=name, bitmaps=[self.frozen])
                        with Export(self.socket, name, self.frozen) as bitmap:
                            changes[path] = bitmap.dirty_ranges()
                        exports[path] = stack.enter_context(Export(self.socket, name))
                    yield exports, changes
                self.change_bitmaps([("clear", {"node": name, "name": self.frozen}) for name in names])

            # The bitmaps above end with QEMU. A shutdown log is a qcow2 image with a persistent bitmap and without data. A copy-before-write
            # job writes to it before the guest can change a cluster, and QEMU stores the bitmap only when it closes the image cleanly.

            def log_options(self, path, file):
                return {
                    "driver": "qcow2", "backing": None, "file": {"driver": "file", "filename": file, "locking": "off"},
                    "data-file": {"driver": "null-co", "size": self.nodes[path]["image"]["virtual-size"] + CLUSTER}}

            def create_log(self, file, size):
                remove(file)
                log = open(file, "xb")
                with tempfile.TemporaryDirectory(prefix="apus-") as directory:
                    run("qemu-img", "create", "-f", "qcow2", "-o", "data_file=%s/data" % directory, directory + "/log", str(size))
                    with open(directory + "/log", "rb") as template:
                        log.write(template.read())
                log.flush()
                # Reserve all metadata, because a full file system would fail the writes of the guest.
                os.posix_fallocate(log.fileno(), 0, size // CLUSTER * 9 + 4 * MIB)
                owner = os.stat(self.directory)
                os.fchown(log.fileno(), owner.st_uid, owner.st_gid)
                if "security.selinux" in os.listxattr(self.directory):
                    os.setxattr(log.fileno(), "security.selinux", os.getxattr(self.directory, "security.selinux"))
                return log

            def start_logs(self):
                for index, (path, node) in enumerate(self.nodes.items()):
                    name = "%s-log%d" % (self.tag, index)
                    file = os.path.join(self.directory, name)
                    try:
                        log = self.create_log(file, node["image"]["virtual-size"])
                        self.execute("blockdev-add", node_name=name, **self.log_options(path, file))
                    finally:
                        remove(file)
                    self.execute("block-dirty-bitmap-add", node=name, name=self.tag, granularity=CLUSTER, persistent=True)
                    self.execute("blockdev-backup", job_id=name, device=node["node-name"], target=name, sync="none")
                    self.logs[path] = (name, log)

            def check_logs(self):
                """Discards a log whose job has ended early."""
                jobs = self.jobs()
                if any(name not in jobs for name, _ in self.logs.values()) and self.execute("query-status")["status"] != "shutdown":
                    self.logs = {}

            def read_log(self, path):
                """Returns the ranges that were written between start_logs and the exit of QEMU."""
                file = "/proc/%d/fd/%d" % (os.getpid(), self.logs[path][1].fileno())
                with open_image(["json:" + json.dumps(self.log_options(path, file))], self.tag) as bitmap:
                    return bitmap.dirty_ranges()
        """#
}
