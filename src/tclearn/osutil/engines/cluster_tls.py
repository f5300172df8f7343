"""Keeps one broken TLS connection of Dask from breaking the others in its process.

After a write to a peer that has left, Python leaves "broken pipe" in OpenSSL's error queue, which
belongs to the thread. Healthy connections of that thread then report the same error, so a scheduler
drops its workers and clients. See https://github.com/python/cpython/issues/148594.
"""

import ssl
from contextlib import suppress
from functools import cache
from importlib import import_module
from typing import Any


@cache
def isolate_tls_errors() -> None:
    """Patch Tornado, Dask's transport, to clear OpenSSL's error queue when a TLS stream closes."""
    stream_class = import_module("tornado.iostream").SSLIOStream
    close_fd = stream_class.close_fd
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)

    def close_and_clear(stream: Any) -> None:
        close_fd(stream)
        # Python has no function that empties the queue, but does so when it refuses a cipher.
        with suppress(ssl.SSLError):
            context.set_ciphers("no-such-cipher")

    stream_class.close_fd = close_and_clear
