"""Runs the provider as a plugin process of OpenTofu."""

import base64
import os
import signal
import tempfile
import threading
from concurrent.futures import ThreadPoolExecutor
from datetime import datetime, timedelta, timezone
from typing import Any

import grpc
from cryptography import x509
from cryptography.hazmat.primitives import hashes, serialization
from cryptography.hazmat.primitives.asymmetric import ec
from tf.gen import tfplugin_pb2 as pb

from .protocol import Provider

# OpenTofu runs 10 operations at a time by default, and a request to stop needs a free thread.
THREADS = 256


def serve() -> None:
    """Serves requests until OpenTofu shuts the plugin down or exits."""
    # Ctrl-C reaches the whole process group. OpenTofu then asks the provider to stop, and waits for the state of the running operations.
    signal.signal(signal.SIGINT, signal.SIG_IGN)
    provider, finished, parent = Provider(), threading.Event(), os.getppid()

    def shut_down(request: bytes, context: Any) -> bytes:
        finished.set()
        return b""

    methods = {}
    for name, handler in provider.handlers().items():
        messages = getattr(pb, name)
        methods[name] = grpc.unary_unary_rpc_method_handler(handler, messages.Request.FromString, messages.Response.SerializeToString)
    server = grpc.server(
        ThreadPoolExecutor(THREADS),
        handlers=[
            grpc.method_handlers_generic_handler("tfplugin6.Provider", methods),
            grpc.method_handlers_generic_handler("plugin.GRPCController", {"Shutdown": grpc.unary_unary_rpc_method_handler(shut_down)})])
    key, certificate = _certificate()
    credentials = grpc.ssl_server_credentials([(key, certificate.public_bytes(serialization.Encoding.PEM))])
    # Only this user can enter the directory, so no other user can connect.
    with tempfile.TemporaryDirectory(prefix="apus-") as directory:
        server.add_secure_port(f"unix://{directory}/socket", credentials)
        server.start()
        encoded = base64.b64encode(certificate.public_bytes(serialization.Encoding.DER)).decode().rstrip("=")
        print(f"1|6|unix|{directory}/socket|grpc|{encoded}", flush=True)
        while not finished.wait(0.5) and os.getppid() == parent:
            pass
        provider.stopping.set()
        server.stop(grace=1).wait()


def _certificate() -> tuple[bytes, Any]:
    """Creates the key and the self-signed certificate that OpenTofu requires of a plugin."""
    key = ec.generate_private_key(ec.SECP256R1())
    name = x509.Name([x509.NameAttribute(x509.NameOID.COMMON_NAME, "localhost")])
    now = datetime.now(timezone.utc)
    builder = x509.CertificateBuilder(name, name, key.public_key(), x509.random_serial_number(), now - timedelta(1), now + timedelta(365))
    builder = builder.add_extension(x509.SubjectAlternativeName([x509.DNSName("localhost")]), critical=False)
    pem = key.private_bytes(serialization.Encoding.PEM, serialization.PrivateFormat.PKCS8, serialization.NoEncryption())
    return pem, builder.sign(key, hashes.SHA256())
