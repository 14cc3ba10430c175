"""Loads pages in Chromium through WebDriver, and times them with the clock of the page."""
import base64
import hashlib
import json
import re
import subprocess
import urllib.error
import urllib.request
from typing import Any, Self

from records import BenchError


def key_digest(certificate: str) -> str:
    """Returns the digest of a certificate's public key, as Chromium expects it."""
    key = subprocess.check_output(["openssl", "x509", "-pubkey", "-noout"], input=certificate, text=True, timeout=10)
    return base64.b64encode(hashlib.sha256(base64.b64decode("".join(key.splitlines()[1:-1]))).digest()).decode()


class Browser:
    """A headless Chromium. It caches the files of a server only if it trusts the certificate."""

    def __init__(self, trusting: str) -> None:
        self.options = ["--headless=new", "--no-sandbox", "--disable-gpu", "--no-proxy-server", "--window-size=1400,900",
                        f"--ignore-certificate-errors-spki-list={key_digest(trusting)}"]

    def __enter__(self) -> Self:
        self.driver = subprocess.Popen(["timeout", "300", "chromedriver", "--port=0"], stdout=subprocess.PIPE, text=True)
        try:
            ports = (match[1] for line in self.driver.stdout or [] if (match := re.search(r"successfully on port (\d+)", line)))
            self.url = f"http://127.0.0.1:{next(ports)}/session"
            capabilities = {"goog:chromeOptions": {"args": self.options}, "timeouts": {"script": 60_000}, "acceptInsecureCerts": True}
            self.url += "/" + self.send("", {"capabilities": {"alwaysMatch": capabilities}})["sessionId"]
        except BaseException:
            self.driver.terminate()
            raise
        return self

    def __exit__(self, *_: object) -> None:
        try:
            self.send("", None, "DELETE")
        finally:
            self.driver.terminate()

    def send(self, path: str, body: object, method: str = "POST") -> Any:
        request = urllib.request.Request(self.url + path, json.dumps(body).encode() if body else None, method=method)
        try:
            with urllib.request.build_opener(urllib.request.ProxyHandler({})).open(request, timeout=90) as response:
                return json.load(response)["value"]
        except urllib.error.HTTPError as error:
            raise BenchError(f"Chromium failed to execute {body}: {json.load(error)['value']['message']}") from error

    def evaluate(self, script: str, *arguments: str) -> Any:
        return self.send("/execute/sync", {"script": script, "args": arguments})

    def wait(self, condition: str) -> float:
        """Waits for a frame in which the expression is true, and returns the milliseconds since the page began to load."""
        check = f"{condition} ? done(performance.now()) : requestAnimationFrame(check)"
        return float(self.evaluate(f"return new Promise(done => requestAnimationFrame(function check() {{ {check} }}))"))

    def load(self, url: str, until: str) -> float:
        """Opens a URL as a new page, and then waits like `wait`."""
        for address in "about:blank", url:
            self.send("/url", {"url": address})
        return self.wait(until)
