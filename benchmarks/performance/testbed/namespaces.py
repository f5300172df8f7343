"""A star of network namespaces: one for each hospital, around a router that delays each packet.

The namespaces have no names, and only this process holds them open. The kernel therefore removes
them, with their devices, however the process ends. Nothing changes in the machine's own network.
"""

import fcntl
import os
import socket
import struct
import subprocess
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager
from dataclasses import dataclass
from pathlib import Path
from typing import Final

_TUNSETIFF: Final = 0x400454CA
_IFF_TUN_NO_PI: Final = 0x1001
_OWN_NAMESPACE: Final = "/proc/thread-self/ns/net"
_FRAME_BYTES: Final = 1514
_QUEUE_MS: Final = 200
"""The longest wait in the queue of a link, beyond which it drops packets."""


@dataclass(frozen=True, slots=True)
class Star:
    """The file descriptors of a network."""

    hosts: tuple[int, ...]
    """The namespace of each hospital."""
    delay_device: int
    """A TUN device. Each packet between two hospitals is read here, and must be written back."""

    def connect(self, first: int, second: int) -> tuple[socket.socket, socket.socket]:
        """Return the two ends of a new TCP connection between two hosts."""
        with _inside(self.hosts[first]):
            client = socket.socket()
        with _inside(self.hosts[second]):
            listener = socket.create_server((f"10.77.{second}.2", 0))
        with listener:
            client.connect(listener.getsockname())
            return client, listener.accept()[0]


@contextmanager
def build_star(host_count: int, mbit_per_s: int) -> Iterator[Star]:
    """Link some hosts to a router, each with this rate in both directions, and with CUBIC."""
    burst_bytes = max(2 * _FRAME_BYTES, 125 * mbit_per_s)  # what the link carries in 1 ms
    limit = f"root tbf rate {mbit_per_s}mbit burst {burst_bytes} latency {_QUEUE_MS}ms"
    with ExitStack() as stack:
        router, *hosts = (stack.enter_context(_new_namespace()) for _ in range(1 + host_count))
        with _inside(router):
            device = os.open("/dev/net/tun", os.O_RDWR | os.O_NONBLOCK)
            stack.callback(os.close, device)
            fcntl.ioctl(device, _TUNSETIFF, struct.pack("16sH", b"delay", _IFF_TUN_NO_PI))
            Path("/proc/sys/net/ipv4/ip_forward").write_text("1", "ascii")
            for name in ("all", "default", "delay"):
                Path(f"/proc/sys/net/ipv4/conf/{name}/rp_filter").write_text("0", "ascii")
        _configure(
            router,
            "ip link set delay txqueuelen 10000 up",
            "ip route add default dev delay table 7",
        )
        for index, host in enumerate(hosts):
            namespace = f"/proc/{os.getpid()}/fd/{host}"
            _configure(
                router,
                f"ip link add host{index} type veth peer name eth netns {namespace}",
                f"ip address add 10.77.{index}.1/24 dev host{index}",
                f"ip link set host{index} up",
                f"ip rule add iif host{index} table 7",
                f"tc qdisc add dev host{index} {limit}",
            )
            _configure(
                host,
                f"ip address add 10.77.{index}.2/24 dev eth",
                "ip link set eth gso_max_segs 1 up",  # packets of the size that a wire carries
                f"ip route add 10.77.0.0/16 via 10.77.{index}.1 congctl cubic",
                f"tc qdisc add dev eth {limit}",
            )
        yield Star(tuple(hosts), device)


def _configure(namespace: int, *commands: str) -> None:
    with _inside(namespace):
        for command in commands:
            done = subprocess.run(command.split(), capture_output=True, text=True, check=False)
            if done.returncode:
                raise OSError(f"{command}: {done.stderr.strip()}")


@contextmanager
def _new_namespace() -> Iterator[int]:
    with _returning():
        os.unshare(os.CLONE_NEWNET)
        namespace = os.open(_OWN_NAMESPACE, os.O_RDONLY)
    try:
        yield namespace
    finally:
        os.close(namespace)


@contextmanager
def _inside(namespace: int) -> Iterator[None]:
    """Move this thread into a namespace; the sockets and programs that it opens stay there."""
    with _returning():
        os.setns(namespace, os.CLONE_NEWNET)
        yield


@contextmanager
def _returning() -> Iterator[None]:
    home = os.open(_OWN_NAMESPACE, os.O_RDONLY)
    try:
        yield
    finally:
        os.setns(home, os.CLONE_NEWNET)
        os.close(home)
