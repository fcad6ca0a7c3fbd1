package io.ssyncd.sink.pound;

import io.ssyncd.node.HostRecords;
import io.ssyncd.session.Feed;
import io.ssyncd.session.HttpSession;
import io.ssyncd.session.Kind;
import io.ssyncd.session.Mutation;
import io.ssyncd.session.Scope;
import io.ssyncd.session.SessionKey;
import io.ssyncd.session.SessionRecord;
import io.ssyncd.table.TableView;
import java.util.ArrayList;
import java.util.Collection;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.OptionalLong;
import java.util.SortedMap;
import java.util.SortedSet;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Predicate;
import java.util.function.ToLongFunction;
import org.jspecify.annotations.Nullable;

/** A simple view of the replicated state, backed by an in-memory map. */
final class MapTable implements TableView {
  private final Map<SessionKey, SessionRecord> records = new ConcurrentHashMap<>();

  void apply(Mutation mutation) {
    if (mutation instanceof Mutation.Put put) {
      records.put(put.session().key(), put.session());
    } else if (mutation instanceof Mutation.Delete delete) {
      records.remove(delete.key());
    } else {
      records.keySet().removeIf(key -> key.scope().equals(mutation.scope()));
    }
  }

  void put(HttpSession session) {
    records.put(session.key(), session);
  }

  void putAll(Collection<HttpSession> sessions) {
    sessions.forEach(this::put);
  }

  int size() {
    return records.size();
  }

  Map<SessionKey, SessionRecord> asMap() {
    return Map.copyOf(records);
  }

  /** Translates stable IDs to the positions by which a Pound reports its sessions. */
  volatile HostRecords host;

  /** Returns the records as Pound would report them. A record that it cannot place is unchanged. */
  Map<SessionKey, SessionRecord> byPosition() {
    Map<SessionKey, SessionRecord> placed = new HashMap<>();
    for (SessionRecord stored : records.values()) {
      SessionRecord local = stored.key().isLabelled() ? host.here(stored).orElse(stored) : stored;
      placed.merge(local.key(), local, (one, other) -> one.usedMs() > other.usedMs() ? one : other);
    }
    return placed;
  }

  /** Stores all sessions by stable ID, as a leader's source would do first. */
  void convertToStableIds(HostRecords endpoint) {
    for (SessionRecord session : asMap().values()) {
      apply(new Mutation.Delete(session.key()));
      apply(new Mutation.Put(endpoint.kept(session).orElseThrow()));
    }
  }

  @Nullable SessionRecord atPosition(SessionKey key) {
    return byPosition().get(key);
  }

  /** The time in epoch milliseconds at which an operator purged or cleared each key. */
  final Map<SessionKey, Long> dropped = new ConcurrentHashMap<>();

  @Override
  public OptionalLong droppedAtMs(SessionKey key) {
    Long at = dropped.get(key);
    return at == null ? OptionalLong.empty() : OptionalLong.of(at);
  }

  @Override
  public @Nullable SessionRecord get(SessionKey key) {
    return records.get(key);
  }

  @Override
  public List<SessionRecord> records(Scope scope) {
    return new ArrayList<>(
        records.values().stream().filter(r -> r.key().scope().equals(scope)).toList());
  }

  /** Skips unexpired records as a member does, so that tests notice a wrong lifetime. */
  @Override
  public void visitExpiryCandidates(
      Scope scope,
      long nowMs,
      ToLongFunction<SessionRecord> lifetimeMs,
      Predicate<SessionRecord> visitor) {
    TableView.super.visitExpiryCandidates(
        scope,
        nowMs,
        lifetimeMs,
        record -> nowMs - record.usedMs() < lifetimeMs.applyAsLong(record) || visitor.test(record));
  }

  @Override
  public SortedMap<Scope, Integer> counts() {
    SortedMap<Scope, Integer> counts = new TreeMap<>();
    records.keySet().forEach(key -> counts.merge(key.scope(), 1, Integer::sum));
    return counts;
  }

  @Override
  public int count(Kind kind) {
    return (int) records.keySet().stream().filter(k -> k.scope().kind() == kind).count();
  }

  @Override
  public SortedSet<Feed> startedFeeds() {
    return new TreeSet<>();
  }

  @Override
  public SortedSet<Feed> stoppedFeeds() {
    return new TreeSet<>();
  }

  @Override
  public long epoch() {
    return 1;
  }

  @Override
  public @Nullable String ingester() {
    return "n1";
  }

  @Override
  public long appliedIndex() {
    return 1;
  }

  @Override
  public String digest() {
    return Integer.toHexString(records.hashCode());
  }

  @Override
  public String digest(Scope scope) {
    return digest();
  }
}
