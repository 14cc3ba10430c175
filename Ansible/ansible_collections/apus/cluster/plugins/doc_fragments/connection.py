"""The connection options that all plugins share."""


class ModuleDocFragment:
    DOCUMENTATION = r"""
options:
  url:
    description:
      - The web console address of any node, such as C(https://n1.example.org:7061).
      - Defaults to the environment variable C(APUS_URL), unless you specify I(socket).
    type: str
  token:
    description: An API token from C(apus user token). Required with I(url). Defaults to the environment variable C(APUS_TOKEN).
    type: str
  ca_path:
    description:
      - The CA certificate that verifies the node, such as the C(ca-cert.pem) that is saved with a token.
      - Defaults to the environment variable C(APUS_CA_PATH), and then to the CAs of the system.
    type: path
  socket:
    description:
      - The Unix socket of the node service, which is used if there is no I(url). It requires root on a node.
      - Defaults to the environment variable C(APUS_SOCKET), and then to C(/run/apus/apusd.sock).
    type: path
"""
