extension AgentScript {
    /// Messages, commands, files and ranges.
    static let support = #"""
        import base64, contextlib, errno, fcntl, glob, hashlib, json, os, re, shutil, signal, socket
        import struct, subprocess, sys, tempfile, time, uuid
        from xml.etree import ElementTree

        CLUSTER, MIB = 64 << 10, 1 << 20
        STATE = os.path.join(os.environ.get("XDG_STATE_HOME") or os.path.expanduser("~/.local/state"), "apus-import")
        # The import's lock. Commands inherit it, so the next agent also waits for the commands of a killed one.
        inherited = []

        class Failure(Exception):
            """An error for the administrator. The cause is a SourceError.Kind."""
            def __init__(self, text, cause="failed"):
                super().__init__(text)
                self.cause = cause

        @contextlib.contextmanager
        def node_timeout():
            # sshd can take hours to notice a cut link.
            signal.alarm(300)
            try:
                yield
            finally:
                signal.alarm(0)

        def send(kind, payload=b"", **fields):
            with node_timeout():
                for part in (json.dumps({kind: fields}).encode() + b"\n", payload):
                    rest = memoryview(part)
                    while rest:
                        rest = rest[os.write(1, rest):]

        def receive():
            with node_timeout():
                line = sys.stdin.buffer.readline()
            if not line.endswith(b"\n"):
                sys.exit(255)
            return json.loads(line)

        def confirm():
            """Returns only if the node is still connected and has not canceled the command."""
            send("confirm")
            receive()

        def run(*command, input="", cause="failed"):
            try:
                result = subprocess.run(
                    [word.encode() for word in command], input=input.encode(), stdout=subprocess.PIPE, stderr=subprocess.PIPE,
                    timeout=90, pass_fds=inherited)
            except subprocess.TimeoutExpired:
                raise Failure("%s did not respond within 90 seconds." % command[0], "busy")
            if result.returncode:
                raise Failure("%s failed: %s" % (" ".join(command[:2]), result.stderr.decode(errors="replace").strip()), cause)
            return result.stdout.decode(errors="replace")

        def read(path):
            """Returns the text of a file, which is empty if the file does not exist."""
            with contextlib.suppress(FileNotFoundError, ProcessLookupError), open(path, encoding="utf-8", errors="replace") as file:
                return file.read().strip()
            return ""

        def remove(path):
            with contextlib.suppress(FileNotFoundError):
                os.unlink(path)

        def store(path, value):
            """Replaces a JSON file atomically and durably."""
            with open(path + ".new", "w") as file:
                file.write(json.dumps(value))
                file.flush()
                os.fsync(file.fileno())
            os.rename(path + ".new", path)
            directory = os.open(os.path.dirname(path), os.O_RDONLY)
            os.fsync(directory)
            os.close(directory)

        def process_identity(pid):
            """Returns a text that no other process ever has, or None if the process has exited."""
            fields = read("/proc/%s/stat" % pid).rpartition(")")[2].split()
            # The other threads of a zombie can still be writing.
            if not fields or (fields[0] in "ZX" and int(fields[17]) <= 1):
                return None
            return "%s %s %s" % (read("/proc/sys/kernel/random/boot_id"), pid, fields[19])

        def write_stamp(path):
            """Returns a text that changes with every write, or None if the host does not count the writes."""
            status = os.stat(path)
            if not status.st_rdev:
                return "%d %d %d" % (status.st_ino, status.st_size, status.st_mtime_ns)
            device = "/sys/dev/block/%d:%d/" % (os.major(status.st_rdev), os.minor(status.st_rdev))
            disk = device + "../" if os.path.exists(device + "partition") else device
            if read(disk + "queue/iostats") != "1" or not read(disk + "diskseq"):
                return None
            counters = read(device + "stat").split()
            return " ".join([read("/proc/sys/kernel/random/boot_id"), read(disk + "diskseq"), counters[6], counters[13]])

        def union(ranges, size):
            """Extends ranges to whole clusters, sorts them and merges them."""
            merged = []
            for start, end in sorted(ranges):
                start, end = start - start % CLUSTER, min(end + -end % CLUSTER, size)
                if merged and start <= merged[-1][1]:
                    merged[-1][1] = max(merged[-1][1], end)
                else:
                    merged.append([start, end])
            return merged
        """#
}
