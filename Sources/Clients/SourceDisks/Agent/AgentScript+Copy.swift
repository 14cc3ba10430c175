extension AgentScript {
    /// The state of an import, and the passes over its disks.
    static let copying = #"""
        class Copy:
            """The stored state of an import, and the passes that update the node's disks.

            A disk on the node differs from its source only in the `pending` ranges and in those that a bitmap has recorded. That holds
            while the source has the same `basis`: one block node of one QEMU process, or one write stamp of a stopped VM.
            """
            def __init__(self, file, targets, is_blank):
                self.file, self.is_blank, self.phase = file, is_blank, None
                self.capacities = {target["path"]: target["byteCount"] for target in targets}
                self.state = json.loads(not is_blank and read(file) or "{}")
                self.disks = self.state.setdefault("disks", {})

            def save(self):
                store(self.file, self.state)

            def require_basis(self, path, basis, size, is_tracked=True):
                """Schedules the entire disk unless all changes since the last pass are known."""
                if size > self.capacities[path]:
                    raise Failure("%s was enlarged during the import. Cancel the import and start it again." % path)
                disk = self.disks.get(path)
                if not (is_tracked and disk and disk["basis"] == basis and disk["size"] == size):
                    compares = bool(disk) or not self.is_blank
                    self.disks[path] = {"basis": basis, "size": size, "pending": [[0, size]], "compares": compares}
                    self.save()
                    if compares:
                        send("note", text="Changes to %s were not tracked continuously, so Apus compares the disk by checksums." % path)

            def add_changes(self, path, ranges):
                disk = self.disks[path]
                disk["pending"] = union(disk["pending"] + ranges, disk["size"])

            def run_pass(self, exports):
                done, total = 0, sum(end - start for path in exports for start, end in self.disks[path]["pending"])
                for index, path in enumerate(self.capacities):
                    disk = self.disks[path]
                    queue = disk["pending"][::-1]
                    phase = "comparing" if disk["compares"] else self.phase or "copying"
                    while queue:
                        # The byte limit bounds the time that the node needs to write zeros.
                        checkpoint, limit, report = time.monotonic() + 2, done + (4 << 30), 0
                        while queue and time.monotonic() < checkpoint and done < limit:
                            if time.monotonic() > report:
                                send("progress", phase=phase, done=done, total=total)
                                report = time.monotonic() + 0.2
                            start, end = queue.pop()
                            reached = self.send_part(index, exports[path], start, end, disk["compares"])
                            if reached < end:
                                queue.append([reached, end])
                            done += reached - start
                        # A range stays pending until the node has stored it durably.
                        send("flush", disk=index)
                        receive()
                        disk.update(pending=queue[::-1], compares=disk["compares"] and bool(queue))
                        self.save()
                        send("progress", phase=phase, done=done, total=total)

            def send_part(self, index, export, start, end, compares):
                """Sends the first part of a range, and returns the end of that part."""
                limit, end = min(end, start + (1 << 30)), min(end, start + 16 * MIB)
                ranges = export.data_ranges(start, end)
                if not ranges:
                    following = export.data_ranges(end, limit)
                    end = following[0][0] if following else limit
                elif compares:
                    self.compare(index, export, start, end)
                    return end
                for first, last in ranges + [[end, end]]:
                    if start < first:
                        send("zero", disk=index, offset=start, count=first - start)
                    for offset in range(first, last, MIB):
                        self.send_data(index, offset, export.read(offset, min(offset + MIB, last)))
                    start = last
                return end

            def compare(self, index, export, start, end):
                send("checksums", disk=index, offset=start, count=end - start)
                blocks = [export.read(offset, min(offset + MIB, end)) for offset in range(start, end, MIB)]
                ours = [base64.b64encode(hashlib.sha256(block).digest()).decode() for block in blocks]
                theirs = receive()
                for number, block in enumerate(blocks):
                    if ours[number] != theirs[number]:
                        self.send_data(index, start + number * MIB, block)

            def send_data(self, index, offset, data, zeros=bytes(MIB)):
                if zeros.startswith(data):
                    send("zero", disk=index, offset=offset, count=len(data))
                else:
                    send("data", data, disk=index, offset=offset, count=len(data))
        """#
}
