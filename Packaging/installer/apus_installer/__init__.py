"""The Apus component of Debian's installer. See Docs/decisions/0113-the-installer.md."""


class InstallerError(Exception):
    """A failure with a message for the user."""
