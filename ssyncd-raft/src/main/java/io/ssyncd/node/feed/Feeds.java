package io.ssyncd.node.feed;

import io.ssyncd.node.Endpoint;
import io.ssyncd.node.EndpointFactory;
import io.ssyncd.node.Fields;
import io.ssyncd.node.HostRecords;
import io.ssyncd.node.Warning;
import io.ssyncd.node.base.NodeLoop;
import io.ssyncd.node.ingest.FeedCounters;
import io.ssyncd.node.warning.WarningCatalogue;
import io.ssyncd.session.Feed;
import io.ssyncd.session.Kind;
import io.ssyncd.session.Scope;
import io.ssyncd.session.SessionKey;
import io.ssyncd.session.SessionRecord;
import io.ssyncd.table.TableView;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collection;
import java.util.EnumMap;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.SortedMap;
import java.util.SortedSet;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.concurrent.CompletableFuture;
import java.util.function.Function;
import java.util.function.Predicate;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Which feeds are live, and their local ends: what the configuration names, and what operators
 * started, less what they stopped. Open on every member that is no witness, whoever leads. On the
 * node's thread, but for {@link #all}, {@link #isSecret}, {@link #missing}, {@link #warning} and
 * where sessions are.
 */
public final class Feeds implements HostRecords {
  /** How many feeds may be live on a node: each has threads and a connection. */
  public static final int MAX_FEEDS = 256;

  /** Of so many feeds it is told what they lack. */
  private static final int MAX_NAMED = 3;

  private static final Logger log = LoggerFactory.getLogger(Feeds.class);

  private volatile List<Feed> configured;
  private final TableView table;
  private final NodeLoop loop;
  private final Duration writeMost;
  private final Set<Kind> written;
  private final Map<Kind, EndpointFactory> factories = new EnumMap<>(Kind.class);
  private final Listener listener;
  private final SortedMap<Feed, LocalFeed> live = new TreeMap<>();

  /** Those that are being closed, and when they are. */
  private final SortedMap<Feed, CompletableFuture<Void>> closing = new TreeMap<>();

  private final Map<Feed, FeedCounters> counters = new HashMap<>();
  private volatile List<LocalFeed> shown = List.of();

  /** The same: who shows a table asks for each of a million records. */
  private volatile Map<Feed, LocalFeed> byFeed = Map.of();

  private volatile int tooMany;
  private boolean closed;

  /** Hears of feeds, on the node's thread. */
  public interface Listener {
    /** A local end was opened. */
    void opened(LocalFeed feed);

    /** A local end is about to be closed: nothing may use it after this call. */
    void closing(LocalFeed feed);
  }

  /**
   * @param writeMost a sink that writes for longer is interrupted
   * @param written what a promotion writes
   */
  public Feeds(
      List<Feed> configured,
      TableView table,
      NodeLoop loop,
      Duration writeMost,
      Collection<Kind> written,
      List<EndpointFactory> factories,
      Listener listener) {
    this.configured = configured;
    this.table = table;
    this.loop = loop;
    this.writeMost = writeMost;
    this.written = Set.copyOf(written);
    this.listener = listener;
    for (EndpointFactory factory : factories) {
      this.factories.put(factory.kind(), factory);
    }
  }

  /** Those that the configuration names. */
  public List<Feed> configured() {
    return configured;
  }

  /**
   * The configuration names others, or says something else of them.
   *
   * @param kinds what opens them from now on
   * @param again those that are to be opened anew for that
   */
  public void exchange(List<Feed> feeds, Collection<EndpointFactory> kinds, Predicate<Feed> again) {
    configured = List.copyOf(feeds);
    kinds.forEach(factory -> factories.put(factory.kind(), factory));
    List.copyOf(live.values()).stream()
        .filter(local -> again.test(local.feed()))
        .forEach(this::close);
    reconcile();
  }

  /** All live feeds, in their order. */
  public List<LocalFeed> all() {
    return shown;
  }

  /** Those of these kinds that could be opened, one kind after the other. */
  public List<LocalFeed> open(Collection<Kind> kinds) {
    return kinds.stream()
        .flatMap(kind -> shown.stream().filter(local -> local.feed().kind() == kind))
        .filter(LocalFeed::isOpen)
        .toList();
  }

  /** Whether the key of a record is a secret, as far as this host knows: else it counts as one. */
  public boolean isSecret(SessionKey key) {
    return ask(key, its -> its.isSecret(key), key.kind().isProxy());
  }

  @Override
  public Optional<SessionKey> here(SessionKey kept) {
    return ask(kept, its -> its.here(kept), Optional.empty());
  }

  @Override
  public Optional<SessionRecord> here(SessionRecord kept) {
    return ask(kept.key(), its -> its.here(kept), Optional.empty());
  }

  @Override
  public Optional<SessionKey> kept(SessionKey here) {
    return ask(here, its -> its.kept(here), Optional.empty());
  }

  @Override
  public Optional<SessionRecord> kept(SessionRecord here) {
    return ask(here.key(), its -> its.kept(here), Optional.empty());
  }

  @Override
  public Fields part(SessionKey kept) {
    return ask(kept, its -> its.part(kept), Fields.NONE);
  }

  @Override
  public Fields target(SessionRecord kept) {
    return ask(kept.key(), its -> its.target(kept), Fields.NONE);
  }

  private <T> T ask(SessionKey key, Function<Endpoint, T> question, T otherwise) {
    LocalFeed local = byFeed.get(Feed.of(key));
    return local == null ? otherwise : local.ask(question, otherwise);
  }

  /** Returns whether a client has changed a session in one of this host's proxies lately. */
  public boolean hasClients() {
    return shown.stream().anyMatch(local -> local.readiness().hasClients(System.nanoTime()));
  }

  /** What the last writes should have put in place and did not, in words; null if nothing. */
  public @Nullable String missing() {
    List<String> missing =
        shown.stream()
            .map(local -> local.health().missing())
            .filter(Objects::nonNull)
            .limit(MAX_NAMED)
            .toList();
    return missing.isEmpty() ? null : String.join("; ", missing);
  }

  /** What is still to be written on this host, by feed, in words; null if nothing is. */
  public @Nullable String unfinished() {
    List<String> all =
        shown.stream()
            .map(local -> local.sink().describeMissingRecords(table))
            .filter(Objects::nonNull)
            .toList();
    int more = all.size() - MAX_NAMED;
    String named = all.stream().limit(MAX_NAMED).collect(Collectors.joining("; "));
    return all.isEmpty() ? null : more > 0 ? named + "; and " + more + " more" : named;
  }

  /** Opens what became live, and closes what is no longer. */
  public void reconcile() {
    if (closed) {
      return;
    }
    SortedSet<Feed> wanted = wanted();
    for (LocalFeed local : List.copyOf(live.values())) {
      if (!wanted.contains(local.feed())) {
        close(local);
      }
    }
    List<LocalFeed> opened = new ArrayList<>();
    for (Feed feed : wanted) {
      if (!live.containsKey(feed) && !closing.containsKey(feed)) {
        LocalFeed local = open(feed);
        live.put(feed, local);
        opened.add(local);
      }
    }
    show(live);
    opened.forEach(listener::opened);
  }

  private void show(Map<Feed, LocalFeed> feeds) {
    shown = List.copyOf(feeds.values());
    byFeed = Map.copyOf(feeds);
  }

  /** Tries again what could not be opened. */
  public void retryRefused() {
    live.values().removeIf(local -> !local.isOpen());
    reconcile();
  }

  private SortedSet<Feed> wanted() {
    SortedSet<Feed> wanted = new TreeSet<>(configured);
    wanted.removeAll(table.stoppedFeeds());
    SortedSet<Feed> started = new TreeSet<>(table.startedFeeds());
    started.removeAll(wanted);
    int room = Math.max(0, MAX_FEEDS - wanted.size());
    tooMany = Math.max(0, started.size() - room);
    started.stream().limit(room).forEach(wanted::add);
    return wanted;
  }

  private LocalFeed open(Feed feed) {
    Endpoint endpoint = null;
    String refusal = null;
    EndpointFactory factory = factories.get(feed.kind());
    if (factory == null) {
      refusal = "the record kind " + feed.kind().word() + " is not enabled";
    } else {
      try {
        endpoint = factory.open(feed);
        endpoint.takenInElsewhere(this::isTakenIn);
        log.info("Replication of {} is enabled on this member.", feed);
      } catch (RuntimeException | LinkageError e) {
        refusal = String.valueOf(e.getMessage());
        log.warn("Replication of {} cannot be started on this host: {}", feed, refusal, e);
      }
    }
    return new LocalFeed(
        feed,
        endpoint,
        refusal,
        loop,
        writeMost,
        counters.computeIfAbsent(feed, unused -> new FeedCounters()));
  }

  /** Whether a promotion writes a scope, as its own feed's or as another's. From any thread. */
  boolean isWritten(Scope scope) {
    LocalFeed own = byFeed.get(Feed.of(scope));
    return own != null && own.isOpen() && written.contains(scope.kind()) || isTakenIn(scope);
  }

  /** Whether a promotion writes a scope as records of another kind. From any thread. */
  private boolean isTakenIn(Scope scope) {
    return shown.stream()
        .filter(local -> written.contains(local.feed().kind()))
        .anyMatch(local -> !local.feed().covers(scope) && local.sink().accepts(scope));
  }

  /**
   * Closing waits for the process behind the feed, so it runs on the writer's thread; until it is
   * done the feed is not opened again, for two connections to a Pound disturb each other.
   */
  private void close(LocalFeed local) {
    live.remove(local.feed());
    listener.closing(local);
    CompletableFuture<Void> done = new CompletableFuture<>();
    closing.put(local.feed(), done);
    local
        .writer()
        .close(
            () -> {
              done.complete(null);
              loop.execute(
                  () -> {
                    closing.remove(local.feed());
                    reconcile();
                  });
            });
  }

  /**
   * Closes all for good.
   *
   * @return done when each is closed, those that were stopped just before included
   */
  public CompletableFuture<Void> closeAll() {
    closed = true;
    List.copyOf(live.values()).forEach(this::close);
    show(Map.of());
    return CompletableFuture.allOf(closing.values().toArray(CompletableFuture[]::new));
  }

  /** What is wrong with the feeds as a whole. */
  public @Nullable Warning warning() {
    int over = tooMany;
    return over == 0
        ? null
        : WarningCatalogue.TOO_MANY_FEEDS.with(
            "This member can replicate at most "
                + MAX_FEEDS
                + " farms and record kinds. "
                + over
                + " more exceed that limit and are not replicated.");
  }
}
