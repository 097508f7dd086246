"""The deployment's key for the hashes of hidden values.

Viewers read the finding history, and could test a guessed password against a plain hash. The key is stored
under `values/`, so exactly those who may read a hidden value can check a hash of it.
"""

import hmac
from collections.abc import Mapping
from dataclasses import dataclass, field
from typing import TYPE_CHECKING, Annotated

from pydantic import Field

if TYPE_CHECKING:
    from cryptography.hazmat.primitives.ciphers.aead import AESSIV

Sealed = Annotated[str, Field(pattern=r"^([A-Za-z0-9+/]{4})*([A-Za-z0-9+/]{2}==|[A-Za-z0-9+/]{3}=)?$")]
"""A stored result of `ValueKey.seal`, in Base64."""


@dataclass(slots=True)
class PinMemory:
    """Keyed hashes of the texts that scans have checked against pins (see `rules/value_pins.py`).

    Attributes:
        earlier: What the stack's history has from earlier scans.
        used: The entries that this scan has needed.
    """

    earlier: Mapping[str, str] = field(default_factory=dict)
    used: dict[str, str] = field(default_factory=dict)


@dataclass(frozen=True, slots=True)
class ValueKey:
    """Signs and encrypts. Equal inputs give equal results, so an unchanged history stays unchanged.

    Attributes:
        error: Why the deployment's key could not be used, if this is a random substitute for it.
        pins: What a deployed scanner remembers under this key. No other program has it.
    """

    secret: bytes = field(repr=False)
    error: str = ""
    pins: PinMemory | None = field(default=None, compare=False, repr=False)

    @property
    def is_temporary(self) -> bool:
        """Whether no other scan has this key. Its hashes hide a value, but cannot be compared later."""
        return bool(self.error)

    def sign(self, text: str) -> str:
        """Return an HMAC of a text, as 32 hexadecimal digits."""
        return self._compute_hmac(b"sign", text.encode(errors="surrogatepass")).hex()[:32]

    def sign_response(self, text: str) -> str:
        """Like `sign`, for a token. Viewers read `sign` of live values, which an intruder can choose."""
        return self._compute_hmac(b"response", text.encode(errors="surrogatepass")).hex()[:32]

    def seal(self, data: bytes) -> bytes:
        """Encrypt data that a later scan needs back, with AES-SIV (RFC 5297), which needs no nonce."""
        return self._create_cipher().encrypt(data, None)

    def unseal(self, sealed: bytes) -> bytes | None:
        """Return the data, or None if another key sealed it."""
        from cryptography.exceptions import InvalidTag

        try:
            return self._create_cipher().decrypt(sealed, None)
        except InvalidTag:
            return None

    def _create_cipher(self) -> AESSIV:
        # Imported lazily: most scans have no finding with hidden text.
        from cryptography.hazmat.primitives.ciphers.aead import AESSIV

        return AESSIV(self._compute_hmac(b"seal", b""))

    def _compute_hmac(self, purpose: bytes, data: bytes) -> bytes:
        return hmac.digest(self.secret, purpose + b":" + data, "sha256")
