extension AgentScript {
    /// The sequence of each command, and the entry point.
    static let commands = #"""
        class ShutdownRequest:
            """Asks a guest to shut down, and repeats the request, because a guest that is booting misses it."""
            INTERVAL = 10
            # Only a new command asks a guest agent that has started in the meantime.
            COMMAND_TIMEOUT = 60

            def __init__(self, vm, seconds, errors):
                self.vm, self.deadline, self.errors = vm, time.monotonic() + seconds, errors
                self.start_command()

            def start_command(self):
                self.sent_at = time.monotonic()
                words = self.vm.shutdown_command(min(round(self.deadline - self.sent_at), self.COMMAND_TIMEOUT))
                self.command = subprocess.Popen(words, stdin=subprocess.DEVNULL, stdout=subprocess.DEVNULL, stderr=self.errors)

            def repeat_if_due(self):
                if time.monotonic() < self.sent_at + self.INTERVAL:
                    return
                if self.command.poll() is not None:
                    return self.start_command()
                # `qm shutdown` holds the VM's lock while it waits, so a second one would not reach the guest.
                self.sent_at = time.monotonic()
                # The monitor fails while QEMU exits.
                with contextlib.suppress(Failure, OSError):
                    self.vm.monitor({"execute": "system_powerdown"})

        class Transfer:
            """The commands that copy disks. Each returns whether the VM is off and the copy is exact."""
            def __init__(self, vm, tag, copy):
                self.vm, self.tag, self.copy, self.session = vm, tag, copy, uuid.uuid4().hex
                self.disks = self.check_disks()

            def check_disks(self):
                disks = self.vm.disks()
                layout = [self.vm.id, {path: format for path, (format, _) in disks.items()}]
                if self.copy.state.setdefault("layout", layout) != layout or not all(map(layout[1].get, self.copy.capacities)):
                    raise Failure(
                        "The disks of the VM have changed since the import began, for example through an external snapshot. "
                        "Undo that change, or cancel the import and start it again.")
                return {path: disks[path] for path in self.copy.capacities}

            def stamp(self, path):
                # Without a write stamp, the next agent compares the disk again.
                return write_stamp(path) or self.session

            @contextlib.contextmanager
            def tracking(self, process):
                tracker = Tracker(self.vm, process, self.tag)
                try:
                    tracker.reset()
                    tracker.find_nodes(self.disks)
                    for path, node in tracker.nodes.items():
                        basis = [tracker.identity, node["node-name"], path in tracker.inexact]
                        self.copy.require_basis(path, basis, node["image"]["virtual-size"], len(tracker.bitmaps(node)) == 2)
                    tracker.add_bitmaps()
                    yield tracker
                except (Failure, OSError):
                    if not tracker.is_running():
                        raise Failure("The VM stopped during the copy.", "busy")
                    raise
                finally:
                    if tracker.logs and tracker.is_running():
                        tracker.reset()

            def copy_running(self, tracker):
                with tracker.changes() as changes:
                    for path, ranges in changes.items():
                        self.copy.add_changes(path, ranges)
                    self.copy.save()
                with tracker.exports() as exports:
                    self.copy.run_pass(exports)

            def copy_stopped(self):
                self.vm.activate()
                stamps, exports = {path: self.stamp(path) for path in self.disks}, {}
                with contextlib.ExitStack() as stack:
                    for path, (format, _) in self.disks.items():
                        exports[path] = stack.enter_context(open_disk(path, format))
                        self.copy.require_basis(path, stamps[path], exports[path].size)
                    self.copy.run_pass(exports)
                    self.check_disks()
                    return self.is_off() and all(self.stamp(path) == stamps[path] for path in stamps)

            def is_off(self):
                # libvirt notices the exit of QEMU with a delay.
                deadline = time.monotonic() + 10
                while True:
                    try:
                        return not self.vm.process()
                    except Failure as error:
                        if error.cause != "busy" or time.monotonic() > deadline:
                            raise
                        time.sleep(0.02)

            def sync(self):
                process = self.vm.process()
                if not process:
                    return self.copy_stopped()
                with self.tracking(process) as tracker:
                    self.copy_running(tracker)
                return False

            def cut_over(self, seconds, force):
                # A delayed request must not lock the VM after its cancellation.
                confirm()
                set_lock(self.vm, True)
                process = self.vm.process()
                if process:
                    with self.tracking(process) as tracker:
                        self.copy_running(tracker)
                        try:
                            tracker.start_logs()
                        except (Failure, OSError) as error:
                            send("note", text="Writes during the shutdown cannot be tracked: %s" % error)
                            tracker.reset()
                        # This pass covers all writes before the start of the logs.
                        self.copy_running(tracker)
                        self.shut_down(tracker, seconds, force)
                    with contextlib.suppress(BrokenPipeError):
                        send("poweredOff")
                    self.apply_logs(tracker)
                self.copy.phase = "finishing"
                if not self.copy_stopped():
                    raise Failure("The VM was started, or another program wrote to its disks, during the cutover.", "busy")
                return True

            def shut_down(self, tracker, seconds, force):
                confirm()
                with tempfile.TemporaryFile() as errors:
                    request = ShutdownRequest(self.vm, seconds, errors)
                    try:
                        if self.wait_for_exit(tracker, seconds, request.repeat_if_due):
                            return
                    finally:
                        # A waiting `qm shutdown` blocks the commands that unlock or stop the VM.
                        if tracker.is_running():
                            request.command.terminate()
                    if force:
                        confirm()
                        self.vm.power_off()
                        if self.wait_for_exit(tracker, 60):
                            return send("note", text="The guest did not shut down within %d seconds, so Apus powered it off." % seconds)
                    errors.seek(0)
                    lines = dict.fromkeys(errors.read().decode(errors="replace").splitlines())
                    raise Failure(" ".join(["The guest did not shut down within %d seconds." % seconds, *lines]), "shutdownTimeout")

            def wait_for_exit(self, tracker, seconds, while_connected=lambda: None):
                deadline, check = time.monotonic() + seconds, 0
                while tracker.is_running():
                    if time.monotonic() > deadline:
                        return False
                    if time.monotonic() > check:
                        # The monitor fails while QEMU exits. The wait also outlasts a cut link, because only this agent can read the logs.
                        with contextlib.suppress(Failure, OSError):
                            tracker.check_logs()
                        with contextlib.suppress(BrokenPipeError):
                            send("progress", phase="shuttingDown", done=0, total=0)
                            while_connected()
                        check = time.monotonic() + 1
                    time.sleep(0.005)
                return True

            def apply_logs(self, tracker):
                """Changes the basis of each disk with a complete log. The other disks are compared."""
                self.vm.activate()
                for path, (_, log) in tracker.logs.items():
                    stamp = self.stamp(path)
                    try:
                        self.copy.add_changes(path, log.dirty_ranges(self.tag))
                        self.copy.disks[path]["basis"] = stamp
                    except Failure as error:
                        send("note", text="QEMU did not store the list of its last writes to %s: %s" % (path, error))
                self.copy.save()

        def report_sizes(vm):
            disks = vm.disks()
            vm.activate()
            for path, (format, _) in disks.items():
                if format and path.startswith("/") and os.path.exists(path):
                    info = json.loads(run("qemu-img", "info", "--force-share", "--output=json", "-f", format, path))
                    if not info.get("encrypted"):
                        send("size", path=path, count=info["virtual-size"])
            # A plan must also work while the VM is busy. The transfer reports such errors.
            with contextlib.suppress(Failure, OSError):
                process = vm.process()
                for path in Tracker(vm, process, "apus").find_inexact(disks) if process else []:
                    send("note", text=(
                        "The cutover must read all of %s while the VM is off, because its QEMU is older than 9.0 and has I/O threads. "
                        "For a short cutover, remove the I/O threads and restart the VM before the import." % path))

        def take_over(directory):
            """Locks the state of an import, and stops an agent that a cut link has left behind."""
            os.makedirs(directory, exist_ok=True)
            lock = os.open(directory + "/lock", os.O_RDWR | os.O_CREAT)
            for attempt in range(1200):
                with contextlib.suppress(BlockingIOError):
                    fcntl.flock(lock, fcntl.LOCK_EX | fcntl.LOCK_NB)
                    inherited.append(lock)
                    return store(directory + "/agent.json", [os.getpid(), process_identity(os.getpid())])
                pid, identity = json.loads(read(directory + "/agent.json") or '[0, ""]')
                if attempt % 200 == 0 and process_identity(pid) == identity:
                    with contextlib.suppress(ProcessLookupError):
                        os.kill(pid, signal.SIGKILL if attempt else signal.SIGTERM)
                time.sleep(0.05)
            raise Failure("An earlier transfer is still running on the source host.", "busy")

        def clean_up(name, tag, directory):
            try:
                vm = find_vm(name)
                process = os.geteuid() == 0 and vm.is_active() and vm.process()
                if process:
                    Tracker(vm, process, tag).reset(keeps_bitmaps=False)
            except Failure as error:
                if error.cause != "notFound":
                    raise
            shutil.rmtree(directory)

        def handle(request):
            command, name = request["command"], request["vm"]
            if command == "sizes":
                return report_sizes(find_vm(name))
            if command == "unlock":
                if "id" in request:
                    take_over(os.path.join(STATE, request["id"]))
                return set_lock(find_vm(name), False)
            directory, tag = os.path.join(STATE, request["id"]), "apus-" + request["id"][-12:].lower()
            take_over(directory)
            if command == "cleanUp":
                return clean_up(name, tag, directory)
            transfer = Transfer(find_vm(name), tag, Copy(directory + "/state.json", request["targets"], request["isBlank"]))
            return transfer.sync() if command == "sync" else transfer.cut_over(request["shutdownSeconds"], request["force"])

        def main():
            os.umask(0o077)
            os.environ.update(LC_ALL="C.UTF-8", LANGUAGE="C")
            for number in (signal.SIGALRM, signal.SIGTERM, signal.SIGHUP):
                # The node treats this exit code as a lost connection.
                signal.signal(number, lambda *_: sys.exit(255))
            os.write(1, b"\napus-agent\n")
            try:
                request = receive()
                for program in ("qemu-img", "qemu-nbd"):
                    if not shutil.which(program):
                        raise Failure("The source host has no %s. Install the package qemu-utils or qemu-img there." % program)
                send("done", isFinal=bool(handle(request)))
            except Failure as error:
                send("error", cause=error.cause, text=str(error))
            except (ConnectionError, BlockingIOError, socket.timeout) as error:
                send("error", cause="busy", text="The connection to QEMU failed: %s." % error)
            except OSError as error:
                send("error", cause="failed", text="%s." % error)

        main()
        """#
}
