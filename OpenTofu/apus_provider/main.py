"""The command terraform-provider-apus. OpenTofu runs it as a plugin, and users run it to install that plugin."""

import argparse
import os
import platform
import shutil
import sys
from pathlib import Path

from . import SOURCE, VERSION

COMMAND = "terraform-provider-apus"
# The launcher is the same on every computer, so its checksum in .terraform.lock.hcl is valid for a whole team.
LAUNCHER = f"""#!/bin/sh
command -v {COMMAND} >/dev/null || {{ echo "{COMMAND} is not in PATH. Install its package." >&2; exit 1; }}
exec {COMMAND}
"""


def install(directory: Path) -> None:
    """Adds the provider to a plugin directory, from which `tofu init` installs it."""
    architecture = {"x86_64": "amd64", "aarch64": "arm64"}.get(platform.machine(), platform.machine())
    launcher = directory / SOURCE / VERSION / f"{platform.system().lower()}_{architecture}" / f"{COMMAND}_v{VERSION}"
    try:
        launcher.parent.mkdir(parents=True, exist_ok=True)
        launcher.write_text(LAUNCHER)
        launcher.chmod(0o755)
    except OSError as error:
        sys.exit(f"Cannot install the provider in {directory}: {error.strerror}. Choose another directory with --directory.")
    print(f"Installed {SOURCE} {VERSION} in {directory}.")
    if shutil.which(COMMAND) is None:
        print(f"Warning: OpenTofu cannot run the provider until you add the directory of {COMMAND} to PATH.", file=sys.stderr)


def main() -> None:
    if "TF_PLUGIN_MAGIC_COOKIE" in os.environ:
        # gRPC takes long to load, and only the plugin needs it.
        from .server import serve
        return serve()
    parser = argparse.ArgumentParser(prog=COMMAND, description="The OpenTofu provider for Apus.")
    parser.add_argument("--version", action="version", version=VERSION)
    command = parser.add_subparsers(required=True, metavar="COMMAND").add_parser("install", help="add the provider to a plugin directory")
    command.add_argument("--directory", type=Path, default=Path.home() / ".terraform.d/plugins", help="default: ~/.terraform.d/plugins")
    install(parser.parse_args().directory)
