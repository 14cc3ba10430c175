"""An HTTPS client for the Apus API that continues on another node when its node fails."""

import json
import re
import ssl
import threading
import time
from collections.abc import Sequence
from http.client import HTTPException, HTTPSConnection
from typing import Any, cast
from urllib.parse import quote, urlsplit

from . import api

CONSOLE_PORT = 7061
# All timeouts are in seconds.
CONNECT_TIMEOUT = 5
POLL_TIMEOUT = 20
REQUEST_TIMEOUT = 90
FAILOVER_TIMEOUT = 120


class ApusError(Exception):
    """An error with a message for the user. `code` is the error code of the API, if a node sent one."""

    def __init__(self, message: str, code: str = "") -> None:
        super().__init__(message)
        self.code = code


class NodeError(ApusError):
    """A node did not respond or has no quorum. Another node might serve the request."""


def pause(stopping: threading.Event, seconds: float) -> None:
    """Waits, and raises an error if OpenTofu is interrupted."""
    if stopping.wait(seconds):
        raise ApusError("The operation was interrupted. Its task can still finish in the cluster. Run the command again.")


class Client:
    """Sends requests to a node that has quorum. It follows no redirects, so only the listed nodes receive the token."""

    def __init__(self, urls: list[str], token: str, ca_path: str, timeout: float, stopping: threading.Event) -> None:
        if not urls:
            raise ApusError('The provider has no node address. Set urls = ["https://NODE:7061"], or the variable APUS_URL.')
        if not re.fullmatch(r"[!-~]+", token):
            raise ApusError("The provider needs a valid token in token or APUS_TOKEN. Create one with: apus user token USER NAME")
        try:
            self._context = ssl.create_default_context(cafile=ca_path or None)
        except OSError as error:
            raise ApusError(f"Cannot read the CA certificate {ca_path}: {error}. Check ca_path or APUS_CA_PATH.") from error
        self.urls = urls
        self.timeout = timeout
        self._addresses = {url: _address(url) for url in urls}
        self._headers = {"Authorization": f"Bearer {token}", "Content-Type": "application/json", "Prefer": "respond-async"}
        self._stopping = stopping
        self._lock = threading.Lock()
        self._node: str | None = None
        self._has_connected = False
        self._accepted: list[str] = []

    def accept_losses(self, protections: list[str]) -> None:
        """Lets all later requests lower these protections."""
        if not all(re.fullmatch(r"[a-z-]+", name or "") for name in protections):
            raise ApusError('accept_loss must list names of protections, such as ["backup", "firewall"].')
        self._accepted = protections

    def accepts(self, loss: api.ProtectionLoss) -> bool:
        """Whether the user has accepted a loss. The loss of all backups includes that of one plan."""
        return loss["protection"] in self._accepted or loss["protection"] == "backup-plan" and "backup" in self._accepted

    def call(self, route: api.Route[api.Body, api.Reply], body: api.Body, name: str = "") -> api.Reply:
        """Sends a request that is safe to repeat, and repeats it on another node if its node fails."""
        for _ in self.urls:
            try:
                return self.call_once(route, body, name)
            except NodeError:
                self.sleep(1)
        return self.call_once(route, body, name)

    def call_once(self, route: api.Route[api.Body, api.Reply], body: api.Body, name: str = "", losses: Sequence[str] = ()) -> api.Reply:
        """Sends a request and waits for its task. After a NodeError, the request might have taken effect.

        `losses` are the protections that this request may lower in addition to the accepted ones.
        """
        url = self._select_node()
        try:
            status, reply = self._send(url, route, body, name, REQUEST_TIMEOUT, losses)
            return cast(api.Reply, self._wait(url, reply) if status == 202 else reply)
        except NodeError:
            with self._lock:
                if self._node == url:
                    self._node = None
                    self.urls = [other for other in self.urls if other != url] + [url]
            raise

    def sleep(self, seconds: float) -> None:
        """Waits, and raises an error if OpenTofu is interrupted."""
        pause(self._stopping, seconds)

    def _select_node(self) -> str:
        """A node without quorum can have an old configuration, in which an existing VM would look deleted."""
        with self._lock:
            # A wrong address fails at once. Only a cluster that has responded before gets time to recover.
            deadline = time.monotonic() + (FAILOVER_TIMEOUT if self._has_connected else 0)
            while self._node is None:
                problems = []
                for url in self.urls:
                    try:
                        cluster: api.ClusterStatus = self._send(url, api.CLUSTER, None, "", POLL_TIMEOUT)[1]
                        if not cluster["isOpen"]:
                            raise NodeError(f"{url} has no quorum.")
                        self._node, self._has_connected = url, True
                        return url
                    except NodeError as error:
                        problems.append(str(error))
                if time.monotonic() >= deadline:
                    self._has_connected = False
                    raise ApusError("\n".join(["No node is available. Check urls, ca_path and `apus cluster status`.", *problems]))
                self.sleep(1)
            return self._node

    def _wait(self, url: str, task: api.Task) -> Any:
        progress: object = None
        advanced = time.monotonic()
        while True:
            self.sleep(0)
            report: api.TaskReport = self._send(url, api.WAIT_FOR_TASK, None, task["id"].lower(), POLL_TIMEOUT)[1]
            task = report["task"]
            if "result" in report:
                return report["result"]
            if "error" in report:
                raise _error(report["error"])
            if "outcome" in task:
                raise NodeError(task.get("problem", f"{url} has lost the result of the task."))
            current = (task.get("step"), task.get("fraction"), task.get("completedBytes"))
            if current != progress:
                progress, advanced = current, time.monotonic()
            elif time.monotonic() - advanced > self.timeout:
                raise ApusError(f"The task made no progress for {self.timeout} s. See: apus task show {task['id'].lower()}")

    def _send(
        self, url: str, route: api.Route[Any, Any], body: object, name: str, timeout: float, losses: Sequence[str] = ()
    ) -> tuple[int, Any]:
        accepted = ",".join([*self._accepted, *losses])
        headers = {**self._headers, "Apus-Accept-Loss": accepted} if accepted else self._headers
        path = re.sub(r"{\w+}", quote(name, safe=""), route.path)
        connection = HTTPSConnection(*self._addresses[url], timeout=CONNECT_TIMEOUT, context=self._context)
        try:
            connection.connect()
            connection.sock.settimeout(timeout)
            connection.request(route.method, path, None if body is None else json.dumps(body), headers)
            response = connection.getresponse()
            data = response.read()
        except ssl.SSLCertVerificationError as error:
            raise NodeError(f"Cannot verify the certificate of {url}: {error.verify_message}.") from error
        except (OSError, HTTPException) as error:
            raise NodeError(f"The request to {url} failed: {error}.") from error
        finally:
            connection.close()
        try:
            reply = json.loads(data)
            if response.status not in (200, 202):
                raise _error(reply)
        except (ValueError, KeyError, TypeError) as error:
            raise NodeError(f"{url} did not respond like an Apus node (HTTP {response.status}).") from error
        return response.status, reply


def _error(error: api.APIError) -> ApusError:
    if error["code"] == "signed-out":
        return ApusError(f"The cluster rejected the token: {error['message']} Check token or APUS_TOKEN.", error["code"])
    return (NodeError if error["code"] in ("unreachable", "timeout", "evicted") else ApusError)(error["message"], error["code"])


def _address(url: str) -> tuple[str, int]:
    try:
        parts = urlsplit(url)
        if parts.scheme == "https" and parts.hostname and not parts.path.strip("/") and not re.search(r"[\s@]", url):
            return parts.hostname, parts.port or CONSOLE_PORT
        raise ValueError(url)
    except ValueError as error:
        raise ApusError(f"The node address {url!r} is not valid. Use the format https://NODE:7061.") from error
