"""Finds the running HAProxy's listeners for clients, and sends each HTTP or HTTPS listener the request of a probe.

    find-listeners.py ADDRESS [VIP...]

ADDRESS is that of another balancer, so that the requests pass the network and its firewall, as a probe's do. Prints a
JSON list with the "port" of each listener, and either its "probe" for ssyncd.conf or the "problem" that rules one out.
"""

import json
import os
import re
import shlex
import socket
import ssl
import sys
from dataclasses import dataclass, field
from pathlib import Path

CONNECT_SECONDS = 2
# Until ssyncd runs, ssyncd-wait.lua holds the first clients of a new HAProxy for five seconds.
RESPONSE_SECONDS = 7
SECTIONS = """acme backend cache crt-store defaults fcgi-app frontend global http-errors listen log-forward log-profile
    mailers peers program resolvers ring traces userlist""".split()
# A frontend without any of these serves only statistics or health checks.
SERVES_CLIENTS = {"default_backend", "use_backend", "server", "server-template", "dispatch", "redirect"}
# The groups are the protocol, the host and the port or range. A Unix socket does not match.
NETWORK_ADDRESS = re.compile(r"(?:(ipv[46]|m?tcp[46]?|quic[46])@)?\[?([^@/]*?)\]?:([^:]+)")


@dataclass
class Section:
    kind: str
    mode: str
    serves_clients: bool = False
    # A probe of the daemon's own /ready would keep a withdrawn balancer withdrawn.
    relays_readiness: bool = False
    binds: list[list[str]] = field(default_factory=list)


def find_configuration() -> list[Path]:
    """Returns the files that the command line of this network namespace's HAProxy names."""
    for process in Path("/proc").glob("[0-9]*"):
        try:
            if (process / "comm").read_bytes() != b"haproxy\n" or not (process / "ns/net").samefile("/proc/self/ns/net"):
                continue
            words = os.fsdecode((process / "cmdline").read_bytes()).split("\0")
        except (FileNotFoundError, ProcessLookupError):
            continue  # The process has exited.
        paths = [Path(path) for option, path in zip(words, words[1:]) if option == "-f"]
        return [file for path in paths for file in (sorted(path.glob("*.cfg")) or [path]) if file.is_file()]
    return []


def split_words(line: str) -> list[str]:
    try:
        return shlex.split(line, comments=True)
    except ValueError:
        # HAProxy quotes slightly differently from a shell.
        return line.split()


def parse(files: list[Path]) -> list[Section]:
    sections = [Section("defaults", "tcp")]
    defaults = {"": sections[0]}
    for file in files:
        for words in filter(None, map(split_words, file.read_text("utf-8-sig", "replace").splitlines())):
            if words[0] in SECTIONS:
                named = words[-1] if words[-2:-1] == ["from"] else None
                parent = defaults.get(named or "") if named or words[0] != "defaults" else None
                sections.append(Section(words[0], parent.mode if parent else "tcp"))
                if words[0] == "defaults":
                    defaults[""] = defaults["".join(words[1:2])] = sections[-1]
            elif words[0] == "mode":
                sections[-1].mode = words[-1]
            elif words[0] == "bind" and len(words) > 1:
                sections[-1].binds.append(words[1:])
            elif words[0] in SERVES_CLIENTS or words[:2] == ["http-request", "redirect"]:
                sections[-1].serves_clients = True
            if words[:3] == ["http-request", "set-path", "/ready"] or words[0] == "server" and "".join(words[2:3]).endswith(":7780"):
                sections[-1].relays_readiness = True
    return [each for each in sections if each.kind in ("frontend", "listen") and each.serves_clients and not each.relays_readiness]


def request(address: str, port: int, options: list[str]) -> str:
    """Returns why a probe with the default settings would fail, or an empty text."""
    host = f"[{address}]" if ":" in address else address
    try:
        with socket.create_connection((address, port), CONNECT_SECONDS) as plain:
            plain.settimeout(RESPONSE_SECONDS)
            if "accept-proxy" in options:
                source, target = plain.getsockname(), plain.getpeername()
                version = 6 if plain.family == socket.AF_INET6 else 4
                plain.sendall(f"PROXY TCP{version} {source[0]} {target[0]} {source[1]} {port}\r\n".encode())
            # Like the daemon's probes, this checks neither the certificate's issuer nor its names.
            context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
            context.check_hostname, context.verify_mode = False, ssl.CERT_NONE
            with context.wrap_socket(plain) if "ssl" in options else plain as connection:
                connection.sendall(f"GET / HTTP/1.1\r\nHost: {host}\r\nUser-Agent: ssyncd-probe\r\nConnection: close\r\n\r\n".encode())
                status = re.match(rb"HTTP/1\.[01] (\d{3})", connection.makefile("rb").readline(100))
    except OSError as error:
        return f"the request to {address} failed: {error.strerror or error}"
    if not status:
        return f"{address} sent no HTTP response"
    return "" if 200 <= int(status[1]) < 400 else f"{address} responded to GET / with status {int(status[1])}"


def check(host: str, port: str, mode: str, options: list[str], balancer: str, vips: list[str]) -> dict[str, object]:
    if mode != "http":
        problem = "its frontend is not in HTTP mode"
    elif not port.isdecimal():
        problem = "it is not a single port number"
    elif host not in ["", "*", "0.0.0.0", "::", *vips]:
        problem = "it is bound to one address that is not a VIP"
    else:
        problem = request(host if host in vips else balancer, int(port), options)
    if problem:
        return {"port": port, "problem": problem}
    probe: dict[str, object] = {"type": "https" if "ssl" in options else "http", "port": int(port)}
    if host in vips[1:]:
        probe["vip"] = host
    if "accept-proxy" in options:
        probe["proxy-protocol"] = "v1"
    return {"port": port, "probe": probe}


def main(balancer: str, *vips: str) -> None:
    results: dict[str, dict[str, object]] = {}
    problems_on_vip: dict[str, str] = {}
    for section in parse(find_configuration()):
        for addresses, *options in section.binds:
            for found in filter(None, map(NETWORK_ADDRESS.fullmatch, addresses.split(","))):
                protocol, host, port = found.groups("")
                is_loopback = host.startswith("127.") or host in ("::1", "localhost")
                if not is_loopback and not protocol.startswith("quic") and "probe" not in results.get(port, {}):
                    results[port] = check(host, port, section.mode, options, balancer, list(vips))
                    if "probe" in results[port] and vips and host not in vips[1:]:
                        problems_on_vip[port] = request(vips[0], int(port), options)
    # The daemon also probes the VIP, on which a firewall may admit fewer ports. A new site's VIP responds on none yet.
    if not all(problems_on_vip.values()):
        results.update({port: {"port": port, "problem": problem} for port, problem in problems_on_vip.items() if problem})
    print(json.dumps(list(results.values())))


main(*sys.argv[1:])
