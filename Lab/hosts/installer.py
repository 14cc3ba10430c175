#!/usr/bin/env python3
"""installer.py IMAGE HOST... - installs emulated hosts from the installer image, boots them and checks them.

n1 has a BIOS, and installs from a USB drive with an answer file. n2 has UEFI with Secure Boot, installs from a CD, and gets its answers on
the serial console. Both see an Apus volume and a witness, which must not change. The hosts keep running until `hosts.sh down`.
Needs `hosts.sh up san`, and the program apus in BIN (default: .build/debug) to create the volume and the witness.
"""
import contextlib
import errno
import hashlib
import json
import os
import re
import shutil
import socket
import subprocess
import sys
import threading
import time
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

HERE = Path(__file__).resolve().parent
STATE = Path("/var/tmp/apus-hosts")
PASSWORD = r"pa$$ \n w0rd#=${x}"
# The SAN also routes to its storage addresses.
GATEWAY = "10.90.0.9"
TARGET = "/sys/kernel/config/target/iscsi/iqn.2025-01.io.apus.lab:hosts.san"
START = time.monotonic()


def run(*command: str | Path, stdin: str = "", **variables: str) -> str:
    result = subprocess.run(command, input=stdin, capture_output=True, text=True, timeout=300, env={**os.environ, **variables})
    require(result.returncode == 0, f"{' '.join(map(str, command))} failed: {result.stdout}{result.stderr}")
    return result.stdout


class Failure(Exception):
    pass


def require(condition: object, message: str) -> None:
    if not condition:
        raise Failure(message)


def wait_for(what: str, seconds: int, condition: Callable[[], object], every: float = 0.5) -> None:
    deadline = time.monotonic() + seconds
    while not condition():
        require(time.monotonic() < deadline, f"Timed out after {seconds} s while waiting for {what}.")
        time.sleep(every)


def checksum(path: Path) -> str:
    """Hashes the allocated parts of a sparse file, with their offsets."""
    digest, end = hashlib.sha256(), 0
    with path.open("rb", buffering=0) as file:
        while True:
            try:
                start = file.seek(end, os.SEEK_DATA)
            except OSError as error:
                require(error.errno == errno.ENXIO, f"Cannot read {path}: {error}")
                return digest.hexdigest()
            end = file.seek(start, os.SEEK_HOLE)
            digest.update(str(start).encode() + os.pread(file.fileno(), end - start, start))


def create_decoys() -> None:
    """Copies the witness and the volume of a real cluster, and enlarges them, so that their size does not exclude them."""
    apus = Path(os.environ.get("BIN", HERE / "../../.build/debug")) / "apus"
    try:
        run(apus, "lab", "up", "--prefix", "decoy", "--nodes", "2")
        for lun, name in (("1", "witness"), ("2", "volume")):
            run("cp", "--sparse=always", run(apus, "lab", "path", "--prefix", "decoy", "--lun", lun).strip(), STATE / f"decoy-{name}")
            os.truncate(STATE / f"decoy-{name}", 40 << 30)
    finally:
        run(apus, "lab", "down", "--prefix", "decoy")


class Host:
    def __init__(self, name: str, image: Path) -> None:
        self.name, self.image, self.address = name, image, f"10.90.0.{name[1:]}"
        self.log = self.file("log")
        self.log.touch()
        self.position = 0
        self.options = ["-device", "VGA", "-device", "virtio-scsi-pci", "-device", "qemu-xhci",
                        "-chardev", f"socket,id=serial,path={self.file('serial')},server=on,wait=on",
                        "-serial", "chardev:serial", "-qmp", f"unix:{self.file('qmp')},server=on,wait=off"]
        self.decoys = [self.file("volume"), self.file("witness")]
        for decoy in self.decoys:
            run("cp", "--sparse=always", STATE / f"decoy-{decoy.suffix[1:]}", decoy)
            self.options += self.drive(decoy, f"scsi-hd,serial=DECOY-{decoy.suffix[1:]}")
        run("truncate", "--size=32G", self.file("disk"))
        self.options += self.drive(self.file("disk"), f"scsi-hd,serial=SYSTEM-{name},bootindex=1")

    def file(self, suffix: str) -> Path:
        return STATE / f"{self.name}.{suffix}"

    def drive(self, path: Path, device: str, options: str = "") -> list[str]:
        name = path.suffix[1:]
        return ["-drive", f"id={name},file={path},if=none,format=raw,cache=unsafe{options}", "-device", f"{device},drive={name}"]

    def step(self, text: str) -> None:
        print(f"== {self.name}: {text}, after {time.monotonic() - START:.0f} s", flush=True)

    def start(self, *options: str) -> None:
        self.file("serial").unlink(missing_ok=True)
        with self.file("qemu").open("a") as errors:
            self.process = subprocess.Popen(
                [HERE / "hosts.sh", "emulate", self.name, *self.options, *options], stdin=subprocess.DEVNULL, stdout=errors, stderr=errors)
        wait_for("QEMU", 60, self.file("serial").exists)
        self.serial = socket.socket(socket.AF_UNIX)
        self.serial.connect(str(self.file("serial")))
        threading.Thread(target=self.copy_to_log, args=[self.serial], daemon=True).start()

    def copy_to_log(self, serial: socket.socket) -> None:
        with contextlib.suppress(ConnectionResetError), self.log.open("ab", buffering=0) as log:
            while data := serial.recv(65536):
                log.write(data)

    def new_output(self) -> str:
        return self.log.read_bytes()[self.position:].decode("latin-1")

    def expect(self, pattern: str, seconds: int = 120) -> str:
        """Returns the output up to the end of the pattern, with each run of white space as one space."""
        expression = re.compile(pattern.replace(" ", r"\s+"), re.DOTALL)
        wait_for(f'"{pattern}" in {self.log}', seconds, lambda: expression.search(self.new_output()))
        output = self.new_output()
        end = next(expression.finditer(output)).end()
        self.position += end
        return " ".join(output[:end].split())

    def answer(self, question: str, text: str, seconds: int = 120) -> str:
        output = self.expect(f"{question}.*?Prompt:[^>]*>", seconds)
        self.serial.sendall(f"{text}\r".encode())
        return output

    def wait_for_exit(self) -> None:
        wait_for("the end of the installation", 900, lambda: self.process.poll() is not None)
        require(self.process.returncode == 0, f"QEMU failed: {self.file('qemu').read_text()}")

    def install_with_answer_file(self) -> None:
        answers, volume = self.file("txt"), self.file("answers")
        lines = ["# Written on Windows", f"Disk = system-{self.name}", f"HOSTNAME = {self.name}.example.com",
                 f"address = {self.address}/24", f"gateway = {GATEWAY}", f"password = {PASSWORD}"]
        answers.write_text("\n".join(lines), encoding="utf-8-sig", newline="\r\n")
        run("mkfs.vfat", "-C", "-n", "APUSANSWERS", volume, "1440")
        run("mcopy", "-i", volume, answers, "::APUS-Answers.txt")
        self.start("-no-reboot", *self.drive(self.image, "usb-storage,bootindex=0", ",snapshot=on"), *self.drive(volume, "usb-storage"))
        self.wait_for_exit()

    def install_with_questions(self) -> None:
        shutil.copy("/usr/share/OVMF/OVMF_VARS_4M.ms.fd", self.file("vars"))
        self.options += ["-machine", "smm=on", "-drive", "if=pflash,format=raw,readonly=on,file=/usr/share/OVMF/OVMF_CODE_4M.ms.fd",
                         "-drive", f"if=pflash,format=raw,file={self.file('vars')}"]
        self.start("-no-reboot", *self.drive(self.image, "scsi-cd,bootindex=0", ",readonly=on"))
        self.expect("serial console")
        self.serial.sendall(b"s")
        disks = self.answer("Select the disk", "1", seconds=400)
        require("mount:" not in disks, f"The installer tried to mount a disk: {disks}")
        for decoy in ("volume", "witness"):
            require(f"DECOY-{decoy}): it contains an Apus volume or witness" in disks and disks.count(f"DECOY-{decoy}") == 1, disks)
        self.answer("Host name", "not valid")
        self.expect("is not a valid host name.*?continue")
        self.serial.sendall(b"\r")
        self.answer("Host name", self.name)
        self.answer("IP address", f"{self.address}/24")
        self.answer("Gateway", GATEWAY)
        self.answer("DNS servers", "none")
        for question in ("Administrator password:", "Repeat the password:"):
            self.expect(question)
            # The installer discards earlier input when it disables the echo.
            time.sleep(3)
            self.serial.sendall(f"{PASSWORD}\r".encode())
        confirmation = self.expect("ALL DATA.*?Prompt:[^>]*>")
        require(f"(QEMU HARDDISK; 34.4 GB; serial number SYSTEM-{self.name})" in confirmation, confirmation)
        require(self.file("disk").stat().st_blocks == 0, "The installer wrote to the disk before the confirmation.")
        self.serial.sendall(b"1\r")
        self.step("confirmed")
        self.answer("Apus is installed", "1", seconds=900)
        self.wait_for_exit()

    def ssh(self, script: str) -> str:
        """Runs a script as root, with the installer's password for both SSH and sudo."""
        return run("ip", "netns", "exec", "apus-hosts", "ssh", "-F", STATE / "ssh", "-o", "BatchMode=no", "-o", "PubkeyAuthentication=no",
                   "-l", "admin", self.name, "sudo -k -S -p '' sh -e", stdin=f"{PASSWORD}\n{script}\n",
                   SSH_ASKPASS=str(STATE / "askpass"), SSH_ASKPASS_REQUIRE="force")

    def shows_fingerprint(self) -> bool:
        try:
            return "fingerprint" in self.ssh("cat /dev/vcs1")
        except Failure:
            return False  # The host is still booting.

    def check(self) -> list[str]:
        """Returns the identifiers that must be unique."""
        wait_for("the fingerprint on the screen", 600, self.shows_fingerprint, every=15)
        screen = self.ssh("cat /dev/vcs1")
        served = self.ssh(f": | openssl s_client -connect {self.address}:7061 | openssl x509 -noout -fingerprint -sha256")
        fingerprint = served.strip().partition("=")[2]
        require(f"https://{self.address}:7061/" in screen and fingerprint in "".join(screen.split()), f"{served}The screen shows: {screen}")
        require(f" {self.address}/24 " in self.ssh("ip address show br0"), "br0 does not have the address.")
        require(self.ssh("systemctl --failed --no-legend") == "", f"Units failed: {self.ssh('systemctl --failed')}")
        require("root=UUID=" in self.ssh("cat /proc/cmdline"), "The host finds its system by a device name.")
        require(("Secure boot enabled" in self.ssh("dmesg")) == (self.name == "n2"), "Only n2 must have Secure Boot.")
        require("debian-security" in self.ssh("cat /etc/apt/sources.list"), "apt has no source of security updates.")
        files = self.ssh(f"grep -rlsF '{PASSWORD}' /etc /home /root /var/log /var/cache /var/lib/apus || :")
        require(not files, f"The password is in {files}")
        return [fingerprint, *self.ssh(
            "cd /etc; cat iscsi/initiatorname.iscsi machine-id nvme/hostid nvme/hostnqn; cut -d ' ' -f 2 ssh/*_key.pub").split()]

    def allow_on_san(self, initiator: str) -> None:
        run(HERE / "hosts.sh", "run", "san", f"""set -e; for group in {TARGET}/tpgt_*; do for lun in lun_1 lun_2 lun_3; do
            mkdir -p $group/acls/{initiator}/$lun; ln -s $group/lun/$lun $group/acls/{initiator}/$lun/lun; done; done""")

    def save_screen(self) -> None:
        picture = f"/var/tmp/apus-installer-{self.name}.png"
        commands = [{"execute": "qmp_capabilities"}, {"execute": "screendump", "arguments": {"filename": picture, "format": "png"}}]
        run("socat", "-t", "5", "-", f"UNIX-CONNECT:{self.file('qmp')}", stdin="\n".join(map(json.dumps, commands)))
        print(f"The screen of {self.name} is in {picture}. Its serial log ends with:\n{self.log.read_text('latin-1')[-1500:]}", flush=True)

    def test(self) -> list[str]:
        before = list(map(checksum, self.decoys))
        try:
            self.step("installing")
            self.install_with_answer_file() if self.name == "n1" else self.install_with_questions()
            self.step("booting")
            self.start()
            identifiers = self.check()
        except Failure as failure:
            print(f"{self.name}: {failure}", flush=True)
            self.save_screen()
            raise
        require(list(map(checksum, self.decoys)) == before, f"{self.name} changed an Apus volume or witness.")
        # Both hosts have a copy of each decoy, which a cluster would take for a shared disk.
        self.ssh("for disk in $(lsblk -dno NAME,SERIAL | awk '/DECOY/ {print $1}'); do echo 1 >/sys/block/$disk/device/delete; done")
        self.allow_on_san(identifiers[1].removeprefix("InitiatorName="))
        self.step("installed and checked")
        return identifiers


def main(image: Path, names: list[str]) -> None:
    (STATE / "password").write_text(PASSWORD)
    (STATE / "askpass").write_text(f"#!/bin/sh\ncat {STATE}/password\n")
    (STATE / "askpass").chmod(0o700)
    create_decoys()
    with ThreadPoolExecutor() as pool:
        identifiers = [each for found in pool.map(lambda name: Host(name, image).test(), names) for each in found]
    require(len(set(identifiers)) == len(identifiers), f"The hosts share an identifier: {identifiers}")


if __name__ == "__main__":
    if len(sys.argv) < 3 or not set(sys.argv[2:]) <= {"n1", "n2"}:
        sys.exit(__doc__)
    try:
        main(Path(sys.argv[1]).resolve(), sys.argv[2:])
    except Failure as error:
        sys.exit(f"Lab/hosts/installer.py: {error}")
