"""Sends a new client to VIP every 25 ms, for as long as RUN-FILE exists.

    arrivals.py VIP NAME RESPONSES-FILE RUN-FILE

Appends "CLIENT SERVER" for each response. At the end, it prints the longest time without a response in milliseconds.
The requests overlap, so a lost packet does not delay the next client.
"""

import asyncio
import os
import sys
import time


async def request(vip, client):
    reader, writer = await asyncio.open_connection(vip, 80)
    try:
        writer.write(f"GET / HTTP/1.0\r\nCookie: SID={client}\r\n\r\n".encode())
        return (await reader.read()).decode().partition("\r\n\r\n")[2]
    finally:
        writer.close()


async def visit(vip, client, responses):
    """Returns the time of the backend's response, or None if there is none."""
    try:
        body = await asyncio.wait_for(request(vip, client), 0.9)
    except (OSError, asyncio.TimeoutError):
        return None
    if not body.startswith(client + " "):
        return None
    responses.write(body)
    return time.monotonic()


async def main(vip, name, responses_file, run_file):
    visits = []
    with open(responses_file, "a", buffering=1, encoding="utf-8") as responses:
        start = time.monotonic()
        while os.path.exists(run_file):
            visits.append(asyncio.create_task(visit(vip, f"{name}-{len(visits)}", responses)))
            await asyncio.sleep(0.025)
        end = time.monotonic()
        results = await asyncio.gather(*visits)
    times = sorted([start, end, *filter(None, results)])
    longest, since = max((later - earlier, earlier) for earlier, later in zip(times, times[1:]))
    clock = time.strftime("%T", time.localtime(time.time() - time.monotonic() + since))
    print(f"{longest * 1000:.0f} at {clock}, and {results.count(None)} of {len(results)} requests failed")


asyncio.run(main(*sys.argv[1:]))
