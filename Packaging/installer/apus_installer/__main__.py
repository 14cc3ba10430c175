"""Runs one installation, and writes the final action (reboot or poweroff) to /run/apus-finish."""
import sys
import traceback
from pathlib import Path

from . import InstallerError, answers, dialog, hardware, target
from .disks import Disk
from .questions import Questions
from .settings import Settings


def plan() -> tuple[Disk, Settings, str | None]:
    """Changes no disk. The last value is the final action of an unattended installation."""
    with dialog.progress():
        dialog.show_progress(0, "Detecting disks and network interfaces")
        interfaces = hardware.interfaces()
        hardware.wait_for_disks()
        disks = hardware.disks()
        content = hardware.answer_file(disks)
    if content is None:
        disk, settings = Questions(disks, interfaces).ask()
        finish = None
    else:
        try:
            parsed = answers.parse(content)
            disk, settings, finish = parsed.select_disk(disks), parsed.settings(interfaces), parsed.finish
        except InstallerError as error:
            raise InstallerError(f"{answers.FILE_NAME}: {error}") from None
    # While a question was open, a cluster may have formatted the disk, or another disk may have taken its name.
    if disk not in hardware.disks():
        raise InstallerError(f"The disk {disk} has changed since it was selected.")
    return disk, settings, finish


def ask_action(title: str, text: str, actions: dict[str, str]) -> str:
    while True:
        try:
            return actions[dialog.choose("Next step:", f"{title}\n\n{text}", list(actions))]
        except dialog.GoBack:
            continue  # There is no earlier question.


def main() -> str:
    dialog.start()
    endings = {"Reboot": "reboot", "Power off": "poweroff"}
    while True:
        try:
            disk, settings, finish = plan()
            break
        except dialog.GoBack:
            continue  # Detect the hardware again.
        except (InstallerError, OSError) as error:
            print(error, file=sys.stderr, flush=True)
            action = ask_action("The installation cannot start.", f"{error}\n\nNo disk was changed.", {"Try again": "", **endings})
            if action:
                return action
    try:
        with dialog.progress():
            target.install(disk, settings)
    except (InstallerError, OSError) as error:
        traceback.print_exc()
        return ask_action(
            "The installation failed.", f"{error}\n\nThe log is {target.LOG}. On the screen, Alt+F2 opens a shell.", endings)
    host = f"[{settings.address.ip}]" if settings.address.version == 6 else settings.address.ip
    return finish or ask_action(
        "Apus is installed.", f"Reboot and remove the installation medium. Then open https://{host}:7061/ and sign in as admin.", endings)


Path("/run/apus-finish").write_text(main())
