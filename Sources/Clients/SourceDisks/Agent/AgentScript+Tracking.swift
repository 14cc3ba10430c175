extension AgentScript {
    /// Change tracking in the QEMU process of the source VM.
    static let tracking = #"""
        class BitmapImage:
            """A qcow2 image through which QEMU passes a bitmap. QEMU stores the bitmap only when it closes the image cleanly.

            A log also accepts writes, and discards their data.
            """
            def __init__(self, path, size, is_log):
                remove(path)
                self.file, self.data = open(path, "xb"), {"data-file": {"driver": "null-co", "size": size + CLUSTER}} if is_log else {}
                with tempfile.TemporaryDirectory(prefix="apus-") as temporary:
                    options = "data_file=%s/data" % temporary if is_log else "compat=1.1"
                    run("qemu-img", "create", "-f", "qcow2", "-o", options, temporary + "/image", str(size))
                    with open(temporary + "/image", "rb") as template:
                        self.file.write(template.read())
                self.file.flush()
                if is_log:
                    # Reserve all metadata, because a full file system would fail the writes of the guest.
                    os.posix_fallocate(self.file.fileno(), 0, size // CLUSTER * 9 + 4 * MIB)
                directory = os.path.dirname(path)
                os.fchown(self.file.fileno(), os.stat(directory).st_uid, -1)
                if "security.selinux" in os.listxattr(directory):
                    os.setxattr(self.file.fileno(), "security.selinux", os.getxattr(directory, "security.selinux"))

            def options(self, path):
                return {"driver": "qcow2", "backing": None, "file": {"driver": "file", "filename": path, "locking": "off"}, **self.data}

            def dirty_ranges(self, bitmap):
                with open_image(self.options("/proc/%d/fd/%d" % (os.getpid(), self.file.fileno())), bitmap) as export:
                    return export.dirty_ranges()

        class Tracker:
            """Tracks the writes of one QEMU process. The names of all its objects in QEMU start with the tag."""
            def __init__(self, vm, process, tag):
                self.vm, self.tag, (self.pid, self.directory) = vm, tag, process
                self.identity = process_identity(self.pid)
                self.socket = "%s/%s-%s" % (self.directory, tag, self.pid)
                # Each pass moves the bits from the first bitmap to the second, which keeps them until the agent has stored them.
                self.recording, self.frozen = tag + "-recording", tag + "-frozen"
                self.nodes, self.formats, self.logs, self.inexact = {}, {}, {}, []

            def is_running(self):
                return self.identity is not None and process_identity(self.pid) == self.identity

            def execute(self, command, **arguments):
                reply = self.vm.monitor({"execute": command, "arguments": {key.replace("_", "-"): arguments[key] for key in arguments}})
                if "error" in reply:
                    text = reply["error"]["desc"]
                    cause = "busy" if re.search("already running|busy|in use", text) else "failed"
                    raise Failure("QEMU rejected %s: %s." % (command, text), cause)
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

            def find_nodes(self, disks):
                """Finds the block node through which each device writes."""
                blocks = self.execute("query-block")
                if any(job["status"] != "concluded" for job in self.execute("query-jobs")):
                    raise Failure("A backup or another block job of the VM is running on the source host.", "busy")
                for path, (format, device) in disks.items():
                    matches = [block for block in blocks if device in block.get("qdev", "").split("/") and "inserted" in block]
                    if len(matches) != 1:
                        raise Failure("QEMU has no device for %s. Shut down the VM to import it." % path)
                    self.nodes[path], self.formats[path] = matches[0]["inserted"], format
                self.inexact = self.find_inexact(disks)

            def find_inexact(self, disks):
                # Only QEMU knows the current metadata of an image. But with an I/O thread, QEMU before 9.0 can abort when an NBD client
                # disconnects. The agent then reads the file, which can return stale data, so the cutover compares checksums.
                images = [path for path in disks if disks[path][0] != "raw"]
                is_unsafe = images and self.execute("query-iothreads") and self.execute("query-version")["qemu"]["major"] < 9
                return images if is_unsafe else []

            def add_bitmaps(self):
                self.change_bitmaps([
                    ("add", {"node": node["node-name"], "name": name, "granularity": CLUSTER, "disabled": name == self.frozen})
                    for node in self.nodes.values() for name in {self.recording, self.frozen} - self.bitmaps(node)])

            @contextlib.contextmanager
            def changes(self):
                """Yields the changed ranges of the disks. They are reported again unless the caller succeeds."""
                paths, actions, changes = {node["node-name"]: path for path, node in self.nodes.items()}, [], {}
                for name in paths:
                    actions.append(("merge", {"node": name, "target": self.frozen, "bitmaps": [self.recording]}))
                    actions.append(("clear", {"node": name, "name": self.recording}))
                self.change_bitmaps(actions)
                nodes = {node["node-name"]: node for node in self.execute("query-named-block-nodes", flat=True)}
                output = self.tag + "-changes"
                for name, path in paths.items():
                    if any(bitmap.get("name") == self.frozen and bitmap["count"] for bitmap in nodes[name]["dirty-bitmaps"]):
                        image = self.add_image(output, path, is_log=False)
                        source = {"node": name, "name": self.frozen}
                        self.execute("block-dirty-bitmap-merge", node=output, target=self.tag, bitmaps=[source])
                        self.execute("blockdev-del", node_name=output)
                        changes[path] = image.dirty_ranges(self.tag)
                yield changes
                self.change_bitmaps([("clear", {"node": name, "name": self.frozen}) for name in paths if paths[name] in changes])

            @contextlib.contextmanager
            def exports(self):
                """Yields a reader for each disk."""
                with contextlib.ExitStack() as stack:
                    stack.callback(self.stop_server)
                    exports = {}
                    for index, (path, node) in enumerate(self.nodes.items()):
                        if self.formats[path] == "raw" or path in self.inexact:
                            exports[path] = stack.enter_context(open_disk(path, self.formats[path], is_shared=True))
                            continue
                        if not os.path.exists(self.socket):
                            self.execute("nbd-server-start", addr={"type": "unix", "data": {"path": self.socket}})
                        self.execute("block-export-add", type="nbd", id="%s-%d" % (self.tag, index), node_name=node["node-name"])
                        exports[path] = stack.enter_context(Export(self.socket, node["node-name"]))
                    yield exports

            def add_image(self, name, path, is_log):
                file = os.path.join(self.directory, name)
                try:
                    image = BitmapImage(file, self.nodes[path]["image"]["virtual-size"], is_log)
                    self.execute("blockdev-add", node_name=name, **image.options(file))
                finally:
                    remove(file)
                self.execute("block-dirty-bitmap-add", node=name, name=self.tag, granularity=CLUSTER, persistent=True)
                return image

            def start_logs(self):
                """Records the writes until QEMU exits. A copy-before-write job marks each cluster before the guest can change it."""
                for index, (path, node) in enumerate(self.nodes.items()):
                    if path not in self.inexact:
                        name = "%s-log%d" % (self.tag, index)
                        image = self.add_image(name, path, is_log=True)
                        self.execute("blockdev-backup", job_id=name, device=node["node-name"], target=name, sync="none")
                        self.logs[path] = (name, image)

            def check_logs(self):
                """Discards a log whose job has ended early."""
                jobs = self.jobs()
                if any(name not in jobs for name, _ in self.logs.values()) and self.execute("query-status")["status"] != "shutdown":
                    self.logs = {}
        """#
}
