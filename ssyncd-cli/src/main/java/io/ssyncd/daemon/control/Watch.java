package io.ssyncd.daemon.control;

import com.fasterxml.jackson.databind.node.JsonNodeFactory;
import com.fasterxml.jackson.databind.node.ObjectNode;
import io.ssyncd.log.Entry;
import io.ssyncd.log.Outcome;
import io.ssyncd.session.Kind;
import io.ssyncd.session.Mutation;
import io.ssyncd.session.Scope;
import io.ssyncd.session.SessionKey;
import io.ssyncd.session.SessionRecord;
import io.ssyncd.table.DropWatermark;
import io.ssyncd.table.TableListener;
import java.io.IOException;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Predicate;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Streams changes of the replicated state to one {@code watch} client in log order, one item per
 * change: {@code {"index":7,"op":"put|delete|clear|restored",...}}. An item with only the index is
 * sent for a log entry with no matching change, and as a heartbeat every {@link #SIGN_OF_LIFE}. One
 * such item also notes that secret keys were not compared with the client's search term.
 *
 * <p>At most {@value #MAX_WAITING} changes are queued. A client that falls further behind receives
 * an error and is disconnected.
 */
final class Watch implements TableListener {
  /** The maximum number of changes queued for one client. */
  static final int MAX_WAITING = 1 << 18;

  /** The idle time after which the client is sent a heartbeat. */
  static final Duration SIGN_OF_LIFE = Duration.ofSeconds(5);

  private static final JsonNodeFactory JSON = JsonNodeFactory.instance;

  private final BlockingQueue<Applied> waiting = new LinkedBlockingQueue<>();
  private final AtomicInteger depth = new AtomicInteger();
  private final ChangeFilter filter;
  private final Masked masked;
  private final Predicate<SessionKey> isHeldOtherwise;
  private volatile boolean overrun;
  private volatile boolean givesWay;

  /**
   * @param filter selects the changes to send
   * @param masked redacts secret session keys
   * @param isHeldOtherwise tests whether the same session exists under another key; a session whose
   *     key only changed from positions to labels is not reported as deleted
   */
  Watch(ChangeFilter filter, Masked masked, Predicate<SessionKey> isHeldOtherwise) {
    this.filter = filter;
    this.masked = masked;
    this.isHeldOtherwise = isHeldOtherwise;
  }

  /**
   * An applied log entry. {@code restored} is true if a snapshot replaced the whole replicated
   * state instead.
   */
  private record Applied(long index, @Nullable Entry entry, boolean restored) {
    static Applied ofEntry(long index, @Nullable Entry entry) {
      return new Applied(index, entry, /* restored= */ false);
    }

    static Applied ofSnapshot(long index) {
      return new Applied(index, null, /* restored= */ true);
    }

    /** Returns how much this entry counts towards the queue limit. */
    int weight() {
      return 1 + mutations(entry).size();
    }
  }

  @Override
  public void applied(long index, @Nullable Entry entry, Outcome outcome) {
    offer(Applied.ofEntry(index, outcome == Outcome.APPLIED ? entry : null));
  }

  @Override
  public void restored(long index) {
    offer(Applied.ofSnapshot(index));
  }

  private void offer(Applied applied) {
    if (overrun || depth.addAndGet(applied.weight()) > MAX_WAITING) {
      overrun = true;
    } else {
      waiting.add(applied);
    }
  }

  /**
   * Ends the stream to free a control connection for a newer client. May be called from any thread.
   */
  void giveWay() {
    givesWay = true;
    waiting.add(
        Applied.ofEntry(0, null)); // The empty entry wakes the streaming thread immediately.
  }

  /**
   * Sends changes until the client disconnects, falls too far behind or is evicted.
   *
   * @param index the index of the last log entry applied before the stream starts
   * @throws IOException if the client has disconnected
   */
  void stream(Reply reply, long index) throws IOException, InterruptedException {
    reply.item(JSON.objectNode().put("index", index));
    reply.flush();
    long last = index;
    boolean told = false;
    while (!overrun) {
      Applied next = waiting.poll(SIGN_OF_LIFE.toMillis(), TimeUnit.MILLISECONDS);
      if (givesWay) {
        reply.error(
            Exit.TRY_AGAIN,
            "the daemon ended this ssyncdctl watch to free a control connection for a newer client;"
                + " run the command again");
        return;
      }
      if (next == null) {
        reply.item(JSON.objectNode().put("index", last));
      } else {
        last = next.index();
        depth.addAndGet(-next.weight());
        send(next, reply);
      }
      if (masked.skipped() && !told) {
        reply.item(masked.noting(JSON.objectNode().put("index", last)));
        told = true;
      }
      if (waiting.isEmpty()) {
        reply.flush();
      }
    }
    reply.error(
        Exit.TRY_AGAIN,
        "the daemon ended this ssyncdctl watch, because its output fell more than "
            + MAX_WAITING
            + " changes behind; run the command again");
  }

  private void send(Applied applied, Reply reply) throws IOException {
    List<ObjectNode> changes = changes(applied);
    for (ObjectNode change : changes) {
      reply.item(change.put("index", applied.index()));
    }
    if (changes.isEmpty()) {
      reply.item(JSON.objectNode().put("index", applied.index()));
    }
  }

  private List<ObjectNode> changes(Applied applied) {
    if (applied.restored()) {
      return filter.wants("restored") ? List.of(op("restored")) : List.of();
    }
    List<Mutation> mutations = mutations(applied.entry());
    if (!mutations.isEmpty()) {
      return mutations.stream().flatMap(this::change).toList();
    }
    if (applied.entry() instanceof Entry.Command command
        && command.operation() instanceof Entry.Operation.Clear clear
        && !clear.equals(DropWatermark.NO_OP)) {
      Scope scope = clear.scope();
      return clear(clear.kind(), scope == null ? null : scope.name()).toList();
    }
    return List.of();
  }

  private static List<Mutation> mutations(@Nullable Entry entry) {
    if (entry instanceof Entry.Batch batch) {
      return batch.mutations();
    }
    return entry instanceof Entry.Purge purge ? purge.deletes() : List.of();
  }

  private Stream<ObjectNode> change(Mutation change) {
    if (change instanceof Mutation.Put put) {
      SessionRecord session = put.session();
      return filter.wants("put", session.key())
          ? Stream.of(op("put").setAll(masked.of(session)))
          : Stream.empty();
    }
    if (change instanceof Mutation.Delete delete) {
      return filter.wants("delete", delete.key()) && !isHeldOtherwise.test(delete.key())
          ? Stream.of(op("delete").setAll(masked.key(delete.key())))
          : Stream.empty();
    }
    return clear(change.scope().kind(), change.scope().name());
  }

  private Stream<ObjectNode> clear(Kind kind, @Nullable String scope) {
    if (!filter.wants("clear", kind, scope)) {
      return Stream.empty();
    }
    ObjectNode node = op("clear").put("kind", kind.word());
    return Stream.of(scope == null ? node : node.put("scope", scope));
  }

  private static ObjectNode op(String word) {
    return JSON.objectNode().put("op", word);
  }
}
