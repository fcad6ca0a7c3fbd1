package io.ssyncd.system.kind;

import io.ssyncd.node.Endpoint;
import io.ssyncd.node.FencedException;
import io.ssyncd.node.Intake;
import io.ssyncd.node.ScopeReport;
import io.ssyncd.node.SessionSink;
import io.ssyncd.node.SessionSource;
import io.ssyncd.node.Warning;
import io.ssyncd.node.WriteOrder;
import io.ssyncd.session.Bytes;
import io.ssyncd.session.Feed;
import io.ssyncd.session.Mutation;
import io.ssyncd.session.OpaqueKey;
import io.ssyncd.session.OpaqueRecord;
import io.ssyncd.session.Scope;
import io.ssyncd.session.SessionKey;
import io.ssyncd.session.SessionRecord;
import java.io.IOException;
import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.concurrent.Executors;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/**
 * The source and sink of the sample record kind. It polls a host's key-value files for changes, and
 * writes replicated records back to those files.
 */
final class LineEndpoint implements Endpoint, SessionSource, SessionSink {
  private static final long POLL_INTERVAL_MS = 50;

  private final Feed feed;
  private final LineFiles files;
  private final ScheduledExecutorService poller = Executors.newSingleThreadScheduledExecutor();

  /** The queue that receives local changes, or null while this source is stopped. */
  private @Nullable Intake intake;

  /**
   * The records that the cluster is known to have. Each poll compares the files with this map to
   * find changes.
   */
  private Map<OpaqueKey, Bytes> reported = Map.of();

  private volatile long events;
  private volatile @Nullable IOException failure;

  LineEndpoint(Feed feed, LineFiles files) {
    this.feed = feed;
    this.files = files;
    var unused =
        poller.scheduleWithFixedDelay(this::poll, 0, POLL_INTERVAL_MS, TimeUnit.MILLISECONDS);
  }

  private synchronized void poll() {
    Intake to = intake;
    if (to == null) {
      return;
    }
    try {
      SortedMap<OpaqueKey, Bytes> now = files.read();
      List<Mutation> changes = new ArrayList<>();
      now.forEach(
          (key, value) -> {
            if (!value.equals(reported.get(key))) {
              changes.add(
                  new Mutation.Put(new OpaqueRecord(key, System.currentTimeMillis(), value)));
            }
          });
      reported.keySet().stream()
          .filter(key -> !now.containsKey(key))
          .forEach(key -> changes.add(new Mutation.Delete(key)));
      events += changes.size();
      // If the ingest queue is full, keep the old baseline so that the next poll reports the
      // changes again.
      if (changes.stream().allMatch(to::offer)) {
        reported = now;
      }
      failure = null;
    } catch (IOException e) {
      failure = e;
    }
  }

  @Override
  public Feed feed() {
    return feed;
  }

  @Override
  public synchronized void start(Intake to) {
    Map<OpaqueKey, Bytes> held = new TreeMap<>();
    for (Scope scope : to.table().counts().keySet()) {
      if (feed.covers(scope)) {
        held.putAll(valuesByKey(to.table().records(scope)));
      }
    }
    reported = held;
    intake = to;
  }

  private static SortedMap<OpaqueKey, Bytes> valuesByKey(List<SessionRecord> records) {
    SortedMap<OpaqueKey, Bytes> held = new TreeMap<>();
    for (SessionRecord record : records) {
      OpaqueRecord opaqueRecord = (OpaqueRecord) record;
      held.put(opaqueRecord.key(), opaqueRecord.value());
    }
    return held;
  }

  @Override
  public synchronized void stop() {
    intake = null;
  }

  @Override
  public synchronized void resync() {
    reported = Map.of();
  }

  @Override
  public synchronized List<ScopeReport> write(WriteOrder order)
      throws IOException, FencedException {
    Set<Scope> scopes = new TreeSet<>(order.table().counts().keySet());
    files.read().keySet().forEach(key -> scopes.add(key.scope()));
    scopes.removeIf(scope -> !feed.covers(scope) || !order.wants(scope));
    List<ScopeReport> reports = new ArrayList<>();
    for (Scope scope : scopes) {
      if (!order.fence().holds()) {
        throw new FencedException(order.fence().why());
      }
      Map<OpaqueKey, Bytes> wanted = valuesByKey(order.table().records(scope));
      Map<OpaqueKey, Bytes> existing = files.read(scope);
      if (!order.dryRun()) {
        files.write(scope, wanted);
      }
      long same = wanted.entrySet().stream().filter(existing.entrySet()::contains).count();
      reports.add(
          new ScopeReport.Tally(scope)
              .unchanged(same)
              .applied(wanted.size() - same)
              .removed(existing.keySet().stream().filter(key -> !wanted.containsKey(key)).count())
              .report());
    }
    return reports;
  }

  @Override
  public synchronized SortedMap<Scope, Integer> clear(Set<Scope> scopes) throws IOException {
    SortedMap<Scope, Integer> cleared = new TreeMap<>();
    for (OpaqueKey key : files.read().keySet()) {
      if (scopes.isEmpty() || scopes.contains(key.scope())) {
        cleared.merge(key.scope(), 1, Integer::sum);
      }
    }
    for (Scope scope : cleared.keySet()) {
      files.write(scope, Map.of());
    }
    return cleared;
  }

  @Override
  public synchronized int forget(Collection<SessionKey> keys) throws IOException {
    int gone = 0;
    for (SessionKey key : keys) {
      Map<OpaqueKey, Bytes> lines = files.read(key.scope());
      if (lines.remove(key) != null) {
        files.write(key.scope(), lines);
        gone++;
      }
    }
    return gone;
  }

  @Override
  public SourceStatus status() {
    return new SourceStatus(failure == null, events, 0, warnings());
  }

  @Override
  public List<Warning> warnings() {
    IOException now = failure;
    return now == null ? List.of() : List.of(new Warning("lines-unreadable", now.toString()));
  }

  @Override
  public SessionSource source() {
    return this;
  }

  @Override
  public SessionSink sink() {
    return this;
  }

  @Override
  public void close() {
    poller.shutdownNow();
  }
}
