package io.ssyncd.haproxy.override;

import io.ssyncd.log.io.FieldReader;
import io.ssyncd.log.io.FieldWriter;
import io.ssyncd.node.peer.PeerEndpoints;
import io.ssyncd.node.runtime.MemberRuntime;
import io.ssyncd.session.Bytes;
import io.ssyncd.session.Kind;
import io.ssyncd.session.OpaqueKey;
import io.ssyncd.session.Scope;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Iterator;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.SortedMap;
import java.util.concurrent.CompletableFuture;
import java.util.function.Predicate;

/**
 * Lets the origin of a command wait until the other balancers have applied it. Thread-safe.
 *
 * <pre>
 * request:  2 | log index i64 | change ID i64 | scope | keys, or none for the whole scope
 * response: why the balancer lacks the change, or an empty text
 * </pre>
 */
final class ApplyRequests {
  static final int REQUEST_TYPE = 2;
  static final String BEHIND = "it has not caught up with the log";

  /** Fits into one request between members. */
  private static final int MAX_KEY_BYTES = 200 << 10;

  private static final int MAX_WAITING = 256;
  private static final int MAX_REMEMBERED_KEYS = 10_000;

  /** After this time, the request's sender has repeated it or given up. */
  private static final long MAX_WAIT_NANOS = Duration.ofSeconds(10).toNanos();

  /** A request that waits for this member's next write. */
  record Request(
      long index,
      long changeId,
      Scope scope,
      List<OpaqueKey> keys,
      long arrivedNanos,
      CompletableFuture<byte[]> response) {
    void respond(String objection) {
      response.complete(Broadcast.response(objection));
    }
  }

  private final MemberRuntime runtime;
  private final Kind kind;
  private final List<Request> waiting = new ArrayList<>();
  private Map<OpaqueKey, Long> accepted = Map.of();

  ApplyRequests(MemberRuntime runtime, Kind kind) {
    this.runtime = runtime;
    this.kind = kind;
  }

  /**
   * @param from the request after its type
   */
  synchronized CompletableFuture<byte[]> add(FieldReader from) {
    long index = from.readI64();
    long changeId = from.readI64();
    Scope scope = new Scope(kind, from.readUtf8());
    List<OpaqueKey> keys =
        from.readAll(
            () ->
                new OpaqueKey(
                    scope, Bytes.of(from.readLatin1().getBytes(StandardCharsets.ISO_8859_1))));
    Request request =
        new Request(index, changeId, scope, keys, runtime.nanoTime(), new CompletableFuture<>());
    if (isAccepted(request)) {
      request.respond("");
    } else if (waiting.size() < MAX_WAITING) {
      waiting.add(request);
    } else {
      request.respond("too many commands wait for it");
    }
    return request.response();
  }

  private boolean isAccepted(Request request) {
    return !request.keys().isEmpty()
        && request.keys().stream()
            .allMatch(key -> Objects.equals(accepted.get(key), request.changeId()));
  }

  /**
   * Responds to the requests that a write has satisfied, even if they arrive later. A balancer
   * usually starts to write a change before its origin asks.
   *
   * @param changes the change that HAProxy now has for each key
   */
  synchronized void onAccepted(Map<OpaqueKey, Long> changes) {
    accepted = changes.size() <= MAX_REMEMBERED_KEYS ? changes : Map.of();
    take(this::isAccepted).forEach(each -> each.respond(""));
  }

  synchronized boolean isEmpty() {
    return waiting.isEmpty();
  }

  /** Removes and returns the requests that the next write can satisfy. */
  synchronized List<Request> take(Predicate<Request> ready) {
    List<Request> taken = new ArrayList<>();
    long now = runtime.nanoTime();
    for (Iterator<Request> each = waiting.iterator(); each.hasNext(); ) {
      Request request = each.next();
      if (ready.test(request)) {
        taken.add(request);
        each.remove();
      } else if (now - request.arrivedNanos() > MAX_WAIT_NANOS) {
        request.respond(BEHIND);
        each.remove();
      }
    }
    return taken;
  }

  /** Waits for the reachable balancers, and returns why each other balancer lacks the change. */
  SortedMap<String, String> askOthers(
      PeerEndpoints peers, long index, Change change, Duration timeout)
      throws InterruptedException {
    FieldWriter fields =
        new FieldWriter().writeU8(REQUEST_TYPE).writeI64(index).writeI64(change.id);
    fields.writeUtf8(change.scope.name());
    List<String> keys =
        change.records.stream()
            .filter(each -> !MapVersions.isPart(each.key()))
            .map(each -> each.recordKey().key().latin1())
            .toList();
    boolean fits =
        keys.stream().mapToLong(key -> Integer.BYTES + key.length()).sum() <= MAX_KEY_BYTES;
    byte[] request =
        fields.writeAll(fits ? keys : List.<String>of(), fields::writeLatin1).toByteArray();
    return Broadcast.ask(runtime, peers, request, timeout, /* repeatable= */ true);
  }
}
