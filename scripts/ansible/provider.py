"""A cloud provider's API that routes a floating IP to one host. It runs in the network namespace of the hosts' gateway.

    provider.py DIRECTORY ADDRESS

PUT /HOST points ADDRESS at lbN, whose own address is 10.0.0.N. The file DIRECTORY/HOST.fault changes the responses to
that host: "fail" and "fail-once" give status 503, "lie" reports success without a change, and a number delays the change
by that many seconds, even if the caller gives up. Each request and each change is appended to DIRECTORY/calls.
"""

import subprocess
import sys
import time
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path

directory, address = Path(sys.argv[1]), sys.argv[2]


def record(event):
    with open(directory / "calls", "a", encoding="utf-8") as calls:
        print(event, file=calls)


class Api(BaseHTTPRequestHandler):
    def do_PUT(self):
        host = self.path[1:]
        file = directory / f"{host}.fault"
        fault = file.read_text().strip() if file.exists() else "0"
        record(f"{host} requests")
        if fault == "fail-once":
            file.unlink()
            fault = "fail"
        if fault not in ("fail", "lie"):
            time.sleep(float(fault))
            subprocess.run(["ip", "route", "replace", address, "via", f"10.0.0.{host[2:]}"], check=True)
            record(f"{host} gets the address")
        try:
            self.send_response(503 if fault == "fail" else 204)
            self.end_headers()
        except ConnectionError:
            record(f"{host} has given up")


ThreadingHTTPServer(("10.0.0.254", 8000), Api).serve_forever()
