package io.ssyncd.haproxy.override;

import io.ssyncd.log.io.FieldReader;
import io.ssyncd.log.io.FieldWriter;
import io.ssyncd.node.peer.PeerEndpoints;
import io.ssyncd.node.runtime.MemberRuntime;
import java.time.Duration;
import java.util.HashMap;
import java.util.Map;
import java.util.Set;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeoutException;
import org.jspecify.annotations.Nullable;

/** Sends one request to all other balancers, each of which responds with its objection. */
public final class Broadcast {
  private static final Duration RETRY_DELAY = Duration.ofMillis(50);

  private Broadcast() {}

  /** Encodes a response. An empty objection stands for success. */
  public static byte[] response(String objection) {
    return new FieldWriter().writeUtf8(objection).toByteArray();
  }

  /**
   * Waits for the reachable balancers, and returns the objections by member.
   *
   * @param repeatable whether a request that has timed out may be sent again
   */
  public static SortedMap<String, String> ask(
      MemberRuntime runtime,
      PeerEndpoints peers,
      byte[] request,
      Duration timeout,
      boolean repeatable)
      throws InterruptedException {
    long deadline = runtime.nanoTime() + timeout.toNanos();
    SortedMap<String, String> objections = new TreeMap<>();
    Set<String> open = new TreeSet<>(peers.otherBalancers());
    open.forEach(member -> objections.put(member, "its daemon does not respond"));
    open.retainAll(peers.reachableBalancers());
    while (!open.isEmpty()) {
      Map<String, CompletableFuture<byte[]>> responses = new HashMap<>();
      open.forEach(member -> responses.put(member, peers.request(member, request)));
      for (Map.Entry<String, CompletableFuture<byte[]>> each : responses.entrySet()) {
        String objection = await(runtime, each.getValue(), deadline);
        if (objection != null) {
          objections.put(each.getKey(), objection);
          open.remove(each.getKey());
        }
      }
      if (!repeatable || deadline - runtime.nanoTime() <= 0) {
        break;
      }
      if (!open.isEmpty()) {
        runtime.sleep(RETRY_DELAY);
        open.retainAll(peers.reachableBalancers());
      }
    }
    objections.values().removeIf(String::isEmpty);
    return objections;
  }

  /** Returns null if the member has not responded. */
  private static @Nullable String await(
      MemberRuntime runtime, CompletableFuture<byte[]> response, long deadline)
      throws InterruptedException {
    try {
      byte[] bytes = runtime.await(response, Duration.ofNanos(deadline - runtime.nanoTime()));
      return bytes.length == 0
          ? "its daemon is starting, or does not replicate HAProxy"
          : new FieldReader("the response", bytes).readUtf8();
    } catch (IllegalArgumentException e) {
      return "it runs an earlier release";
    } catch (ExecutionException | TimeoutException e) {
      return null;
    }
  }
}
