"""The OpenTofu provider for Apus. Decision 0117 explains the design."""

VERSION = "1.0.0"
# The source address of the provider. The host is reserved for private use, so it never names a public registry.
SOURCE = "apus.internal/apus/apus"
