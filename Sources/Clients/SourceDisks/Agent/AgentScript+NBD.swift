extension AgentScript {
    /// The NBD client, which reads disks and bitmaps from QEMU or `qemu-nbd`.
    static let nbd = #"""
        class Export:
            """A read-only NBD connection. It receives each reply completely, so QEMU never waits for the link to the node."""
            def __init__(self, path, name="", bitmap=None):
                with socket.socket(socket.AF_UNIX) as connection:
                    connection.settimeout(120)
                    connection.connect(path)
                    self.stream = connection.makefile("rwb")
                self.take(18)
                self.put(struct.pack(">I", 1))  # NBD_FLAG_C_FIXED_NEWSTYLE
                self.option(8, b"")  # NBD_OPT_STRUCTURED_REPLY
                context = "qemu:dirty-bitmap:" + bitmap if bitmap else "base:allocation"
                name, query = (struct.pack(">I", len(text)) + text.encode() for text in (name, context))
                if not self.option(10, name + struct.pack(">I", 1) + query):  # NBD_OPT_SET_META_CONTEXT
                    raise Failure("QEMU does not export %s." % context)
                replies = self.option(7, name + bytes(2))  # NBD_OPT_GO
                self.size = next(struct.unpack_from(">Q", reply, 2)[0] for reply in replies if reply[:2] == bytes(2))

            def __enter__(self):
                return self

            def __exit__(self, *error):
                self.stream.close()

            def put(self, data):
                self.stream.write(data)
                self.stream.flush()

            def take(self, count):
                data = self.stream.read(count)
                if len(data) < count:
                    raise ConnectionError("QEMU closed the disk")
                return data

            def option(self, code, data):
                self.put(struct.pack(">8sII", b"IHAVEOPT", code, len(data)) + data)
                replies = []
                while True:
                    kind, count = struct.unpack(">12xII", self.take(20))
                    reply = self.take(count)
                    if kind >> 31:
                        raise Failure("QEMU cannot export the disk: " + reply.decode(errors="replace"))
                    if kind == 1:  # NBD_REP_ACK
                        return replies
                    replies.append(reply)

            def request(self, command, flags, start, end):
                """Sends a command whose reply has one chunk with content, and returns that content."""
                self.put(struct.pack(">IHH8xQI", 0x25609513, flags, command, start, end - start))
                content, is_done = b"", False
                while not is_done:
                    is_done, kind, count = struct.unpack(">4xHH8xI", self.take(20))
                    content += self.take(count)
                    if kind >> 15:
                        reason = os.strerror(struct.unpack_from(">I", content)[0])
                        raise Failure("A disk cannot be read at offset %d: %s. Check the storage of the source host." % (start, reason))
                return memoryview(content)

            def read(self, start, end):
                data = self.request(0, 4, start, end)[8:]  # NBD_CMD_READ, NBD_CMD_FLAG_DF
                if len(data) != end - start:
                    raise Failure("QEMU returned incomplete data at offset %d." % start)
                return data

            def ranges(self, start, end, matches):
                found = []
                while start < end:
                    extents = self.request(7, 0, start, min(end, start + (1 << 31)))[4:]  # NBD_CMD_BLOCK_STATUS
                    if not extents:
                        raise Failure("QEMU returned no block status at offset %d." % start)
                    for count, flags in struct.iter_unpack(">II", extents):
                        if matches(flags):
                            found.append([start, min(start + count, end)])
                        start += count
                return union(found, self.size)

            def dirty_ranges(self):
                return self.ranges(0, self.size, lambda flags: flags & 1)

            def data_ranges(self, start, end):
                return self.ranges(start, end, lambda flags: not flags & 2)

        @contextlib.contextmanager
        def open_image(options, bitmap=None, arguments=()):
            """Opens an image with qemu-nbd, which exits when its only client disconnects."""
            with tempfile.TemporaryDirectory(prefix="apus-") as directory, tempfile.TemporaryFile() as errors:
                path = directory + "/nbd"
                command = ["qemu-nbd", "--read-only", "--socket", path, *(["--bitmap", bitmap] if bitmap else arguments)]
                command.append("json:" + json.dumps(options))
                server = subprocess.Popen(command, stdin=subprocess.DEVNULL, stdout=errors, stderr=errors)
                try:
                    export, deadline = None, time.monotonic() + 60
                    while not export:
                        try:
                            export = Export(path, bitmap=bitmap)
                        except (FileNotFoundError, ConnectionError):
                            if server.poll() is not None or time.monotonic() > deadline:
                                errors.seek(0)
                                text = errors.read().decode(errors="replace").strip() or "qemu-nbd does not respond."
                                raise Failure(text, "busy" if '" lock' in text else "failed")
                            time.sleep(0.002)
                    with export:
                        yield export
                finally:
                    server.kill()
                    server.wait(60)

        def open_disk(path, format, is_shared=False):
            """Opens a disk without the page cache, which can be stale after the direct writes of QEMU."""
            arguments = ["--cache=none"]
            try:
                os.close(os.open(path, os.O_RDONLY | os.O_DIRECT))
            except OSError as error:
                if error.errno != errno.EINVAL:
                    raise
                arguments = []
            file = {"driver": "host_device" if os.stat(path).st_rdev else "file", "filename": path}
            return open_image({"driver": format, "force-share": is_shared, "file": file}, arguments=arguments)
        """#
}
