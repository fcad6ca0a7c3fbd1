"""Listens for VRRP advertisements on an interface, and prints a JSON list of their senders. It sends none.

    find-routers.py INTERFACE
"""

import errno
import json
import os
import select
import socket
import struct
import sys
import time

# Covers two advertisements at the usual interval of one second.
LISTEN_SECONDS = 2.5
VRRP, AH = 112, 51
# The daemon takes a VRRP socket of any other user for keepalived's; see VrrpReceiver.java.
SOCKET_OWNER = 65533


def listen(interface: str, family: socket.AddressFamily, protocol: int) -> socket.socket:
    raw = socket.socket(family, socket.SOCK_RAW, protocol)
    os.fchown(raw.fileno(), SOCKET_OWNER, -1)
    raw.setsockopt(socket.SOL_SOCKET, socket.SO_BINDTODEVICE, interface.encode())
    index = struct.pack("i", socket.if_nametoindex(interface))
    if family == socket.AF_INET:
        raw.setsockopt(socket.IPPROTO_IP, socket.IP_ADD_MEMBERSHIP, socket.inet_aton("224.0.0.18") + bytes(4) + index)
    else:
        raw.setsockopt(socket.IPPROTO_IPV6, socket.IPV6_JOIN_GROUP, socket.inet_pton(family, "ff02::12") + index)
    return raw


def receive(raw: socket.socket) -> dict[str, object]:
    """Returns the next packet's sender, router ID and first address, or nothing if it is no advertisement."""
    packet, sender = raw.recvfrom(4096)
    # Only an IPv4 socket delivers the IP header.
    if raw.family == socket.AF_INET:
        packet = packet[(packet[0] & 0x0F) * 4:]
    if raw.proto == AH:
        packet = packet[(packet[1] + 2) * 4:] if len(packet) > 1 and packet[0] == VRRP else b""
    if len(packet) < 8 or packet[0] not in (0x21, 0x31):
        return {}
    size = 4 if raw.family == socket.AF_INET else 16
    address = socket.inet_ntop(raw.family, packet[8:8 + size]) if packet[3] and len(packet) >= 8 + size else ""
    return {"source": sender[0].partition("%")[0], "id": packet[1], "address": address, "ipv6": size == 16}


def main(interface: str) -> None:
    sockets = [listen(interface, socket.AF_INET, VRRP), listen(interface, socket.AF_INET, AH)]
    try:
        sockets.append(listen(interface, socket.AF_INET6, VRRP))
    except OSError as error:
        # These mean that the host or the interface has no IPv6.
        if error.errno not in (errno.EAFNOSUPPORT, errno.EINVAL, errno.ENODEV):
            raise
    routers = {}
    end = time.monotonic() + LISTEN_SECONDS
    while (left := end - time.monotonic()) > 0:
        for router in filter(None, map(receive, select.select(sockets, [], [], left)[0])):
            routers[router["source"], router["id"]] = router
    print(json.dumps(list(routers.values())))


main(*sys.argv[1:])
