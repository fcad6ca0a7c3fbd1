package io.ssyncd.node.feed;

import io.ssyncd.log.collect.Lists;
import io.ssyncd.node.Endpoint;
import io.ssyncd.node.EndpointFactory;
import io.ssyncd.node.Fields;
import io.ssyncd.node.HostRecords;
import io.ssyncd.node.Warning;
import io.ssyncd.node.base.LocalReplica;
import io.ssyncd.node.ingest.IngestQueueCounters;
import io.ssyncd.node.peer.ActiveActiveEndpoint;
import io.ssyncd.node.peer.ClientPorts;
import io.ssyncd.node.peer.ClusterAwareEndpoint;
import io.ssyncd.node.runtime.MemberRuntime;
import io.ssyncd.node.runtime.NodeLoop;
import io.ssyncd.node.warning.RecordWarning;
import io.ssyncd.node.warning.WarningField;
import io.ssyncd.node.warning.WarningSubjectNames;
import io.ssyncd.session.Feed;
import io.ssyncd.session.Kind;
import io.ssyncd.session.Scope;
import io.ssyncd.session.SessionKey;
import io.ssyncd.session.SessionRecord;
import io.ssyncd.table.TableView;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collection;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.SortedMap;
import java.util.SortedSet;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.BiConsumer;
import java.util.function.Function;
import java.util.function.Predicate;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Opens and closes an endpoint for each replicated farm and record kind. An endpoint is the plug-in
 * code that accesses the local proxy or kernel. Endpoints are open on every balancer, regardless of
 * its role.
 *
 * <p>A farm or record kind is replicated if it is configured or an operator has started it, unless
 * an operator has stopped it.
 *
 * <p>Confined to the node thread, except for {@link #allFeeds}, {@link #mayContainSecret}, {@link
 * #describeRecordsThatFailedToRestore}, {@link #tooManyFeedsWarning}, {@link #takesNewClients} and
 * the {@link HostRecords} methods.
 */
public final class LocalFeedRegistry implements HostRecords {
  /**
   * The maximum number of replicated farms and record kinds, because each needs threads and a
   * connection.
   */
  public static final int MAX_FEEDS = 256;

  /** The maximum number of farms or record kinds that a description of write problems names. */
  private static final int MAX_NAMED = 3;

  private static final Logger log = LoggerFactory.getLogger(LocalFeedRegistry.class);

  private final MemberRuntime runtime;
  private volatile List<Feed> configured;
  private final TableView table;
  private final NodeLoop loop;
  private final Duration writeTimeout;
  private final Map<Kind, EndpointFactory> factories = new ConcurrentHashMap<>();
  private final FeedStartStopListener listener;
  private final SortedMap<Feed, LocalFeed> live = new TreeMap<>();

  /**
   * The farms and record kinds whose access to the proxy or the kernel is being closed. Each future
   * completes when closing has finished.
   */
  private final SortedMap<Feed, CompletableFuture<Void>> closing = new TreeMap<>();

  private final Map<Feed, IngestQueueCounters> counters = new HashMap<>();
  private volatile List<LocalFeed> publishedFeeds = List.of();

  /**
   * The farms and record kinds that are being replicated, indexed for fast lookup from any thread.
   * Speed matters, because listing the replicated state needs one lookup per record.
   */
  private volatile Map<Feed, LocalFeed> byFeed = Map.of();

  private volatile int excessFeedCount;
  private boolean closed;

  /**
   * Is notified on the node thread when the replication of a farm or record kind starts or stops.
   */
  public interface FeedStartStopListener {
    /**
     * Called after each attempt to open access to the proxy or the kernel for a farm or record
     * kind, even if the attempt failed.
     */
    void onOpened(LocalFeed feed);

    /**
     * Called before the access to the proxy or the kernel is closed for a farm or record kind. The
     * listener must not use {@code feed} afterwards.
     */
    void beforeEndpointCloses(LocalFeed feed);
  }

  /**
   * @param writeTimeout the time after which a write to the proxy or the kernel is interrupted
   */
  public LocalFeedRegistry(
      MemberRuntime runtime,
      List<Feed> configured,
      TableView table,
      NodeLoop loop,
      Duration writeTimeout,
      List<EndpointFactory> factories,
      FeedStartStopListener listener) {
    this.runtime = runtime;
    this.configured = configured;
    this.table = table;
    this.loop = loop;
    this.writeTimeout = writeTimeout;
    this.listener = listener;
    for (EndpointFactory factory : factories) {
      this.factories.put(factory.kind(), factory);
    }
  }

  public List<Feed> configuredFeeds() {
    return configured;
  }

  /**
   * Applies a reloaded configuration.
   *
   * @param feeds the farms and record kinds that the new configuration names
   * @param endpointFactories the factories that open access to the proxy or the kernel from now on
   * @param shouldReopen selects the farms, or groups of tables or maps, to close and reopen
   */
  public void applyReloadedConfiguration(
      List<Feed> feeds,
      Collection<EndpointFactory> endpointFactories,
      Predicate<Feed> shouldReopen) {
    configured = List.copyOf(feeds);
    endpointFactories.forEach(factory -> factories.put(factory.kind(), factory));
    List.copyOf(live.values()).stream()
        .filter(local -> shouldReopen.test(local.feed()))
        .forEach(this::close);
    reconcileEndpointsWithReplicationState();
  }

  /**
   * Returns all farms and record kinds that are being replicated, in sorted order. Includes those
   * whose access to the proxy or the kernel could not be opened.
   */
  public List<LocalFeed> allFeeds() {
    return publishedFeeds;
  }

  /**
   * Returns whether a record's key may contain a secret. Session keys of farms that this host does
   * not know count as secret.
   */
  public boolean mayContainSecret(SessionKey key) {
    return key.kind().hasSecretContents()
        || queryEndpoint(key, its -> its.isSecret(key), key.kind().isHeldByProcess());
  }

  @Override
  public Optional<SessionKey> here(SessionKey kept) {
    return queryEndpoint(kept, its -> its.here(kept), Optional.empty());
  }

  @Override
  public Optional<SessionRecord> here(SessionRecord kept) {
    return queryEndpoint(kept.key(), its -> its.here(kept), Optional.empty());
  }

  @Override
  public Optional<SessionKey> kept(SessionKey here) {
    return queryEndpoint(here, its -> its.kept(here), Optional.empty());
  }

  @Override
  public Optional<SessionRecord> kept(SessionRecord here) {
    return queryEndpoint(here.key(), its -> its.kept(here), Optional.empty());
  }

  @Override
  public Fields part(SessionKey kept) {
    return queryEndpoint(kept, its -> its.part(kept), Fields.NONE);
  }

  @Override
  public Fields target(SessionRecord kept) {
    return queryEndpoint(kept.key(), its -> its.target(kept), Fields.NONE);
  }

  private <T> T queryEndpoint(SessionKey key, Function<Endpoint, T> query, T fallback) {
    LocalFeed local = byFeed.get(Feed.of(key));
    return local == null ? fallback : local.queryEndpoint(query, fallback);
  }

  /**
   * Returns whether the balancers delete a feed's purged records from their proxies. Thread-safe.
   */
  public boolean erasesPurgedRecords(Feed feed) {
    EndpointFactory factory = factories.get(feed.kind());
    return factory != null && factory.forgets() && !table.stoppedFeeds().contains(feed);
  }

  /** See {@link EndpointFactory#keepsKeyAfterDeletion}. Thread-safe. */
  public boolean keepsKeyAfterDeletion(SessionKey key) {
    EndpointFactory factory = factories.get(key.kind());
    return factory != null && factory.keepsKeyAfterDeletion(key);
  }

  /** See {@link EndpointFactory#keepsAllKeysDuring}. Thread-safe. */
  public boolean keepsAllKeysDuring(Kind kind, String warningCode) {
    EndpointFactory factory = factories.get(kind);
    return factory != null && factory.keepsAllKeysDuring(warningCode);
  }

  /** See {@link EndpointFactory#keepsZeroedEntry}. Thread-safe. */
  public boolean keepsZeroedEntry(SessionRecord record) {
    EndpointFactory factory = factories.get(record.key().kind());
    return factory != null && factory.keepsZeroedEntry(record);
  }

  /** Returns whether a configured feed cannot execute purges, as during a reload. Thread-safe. */
  public boolean isAnyErasingFeedClosed() {
    return Lists.any(
        configured,
        feed -> {
          LocalFeed local = byFeed.get(feed);
          return (local == null || !local.isOpen()) && erasesPurgedRecords(feed);
        });
  }

  /**
   * See {@link EndpointFactory#takesNewClients}. May block, so the node thread must not call it.
   */
  public boolean takesNewClients(Feed feed) {
    EndpointFactory factory = factories.get(feed.kind());
    try {
      return factory != null && factory.takesNewClients(feed, table);
    } catch (IOException | RuntimeException | LinkageError e) {
      log.debug("Cannot tell whether {} is shut down, so it counts as running.", feed, e);
      return true;
    }
  }

  /** Returns whether a client has recently changed a session in one of this host's proxies. */
  public boolean hasRecentClientTraffic() {
    return publishedFeeds.stream()
        .anyMatch(local -> local.readiness().hasRecentClientTraffic(runtime.nanoTime()));
  }

  /**
   * Describes the records that the last writes failed to restore, or returns null if there are
   * none.
   */
  public @Nullable String describeRecordsThatFailedToRestore() {
    List<String> missing =
        Lists.map(publishedFeeds, local -> local.health().describeRecordsThatFailedToRestore());
    return missing.isEmpty()
        ? null
        : String.join("; ", missing.subList(0, Math.min(MAX_NAMED, missing.size())));
  }

  /**
   * Describes the records that may be missing from this host's proxy or kernel, because a new
   * leader's restore is still running or the last write failed. Returns null if neither is the
   * case.
   */
  public @Nullable String describeUnfinishedWrites() {
    List<String> all =
        publishedFeeds.stream()
            .map(local -> local.describeMissingRecords(table))
            .filter(Objects::nonNull)
            .toList();
    int more = all.size() - MAX_NAMED;
    String named = all.stream().limit(MAX_NAMED).collect(Collectors.joining("; "));
    return all.isEmpty() ? null : more > 0 ? named + "; and " + more + " more" : named;
  }

  /**
   * Opens access to the proxy or the kernel for each farm or record kind whose replication was
   * started. Closes that access for each one whose replication was stopped.
   */
  public void reconcileEndpointsWithReplicationState() {
    if (closed) {
      return;
    }
    SortedSet<Feed> wanted = selectFeedsToReplicate();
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
    publishFeedsToOtherThreads(live);
    opened.forEach(listener::onOpened);
  }

  /**
   * Calls {@link LocalReplica#loadIfNeeded}, which blocks. The log also says which farms an
   * operator has started or stopped, and the future completes when the endpoints match that.
   * Thread-safe.
   */
  public CompletableFuture<Void> loadLastKnown(LocalReplica replica)
      throws IOException, InterruptedException {
    return replica.loadIfNeeded()
        ? CompletableFuture.runAsync(this::reconcileEndpointsWithReplicationState, loop)
        : CompletableFuture.completedFuture(null);
  }

  private void publishFeedsToOtherThreads(Map<Feed, LocalFeed> feeds) {
    publishedFeeds = List.copyOf(feeds.values());
    byFeed = Map.copyOf(feeds);
  }

  public void retryFailedOpens() {
    live.values().removeIf(local -> !local.isOpen());
    reconcileEndpointsWithReplicationState();
  }

  private SortedSet<Feed> selectFeedsToReplicate() {
    SortedSet<Feed> wanted = new TreeSet<>(configured);
    wanted.removeAll(table.stoppedFeeds());
    SortedSet<Feed> started = new TreeSet<>(table.startedFeeds());
    started.removeAll(wanted);
    int freeSlots = Math.max(0, MAX_FEEDS - wanted.size());
    excessFeedCount = Math.max(0, started.size() - freeSlots);
    started.stream().limit(freeSlots).forEach(wanted::add);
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
        endpoint.takenInElsewhere(this::isRestoredAsDifferentRecordKind);
        log.info("Replication of {} is enabled on this member.", feed);
      } catch (RuntimeException | LinkageError e) {
        refusal = String.valueOf(e.getMessage());
        log.warn("Replication of {} cannot be started on this host: {}", feed, refusal, e);
      }
    }
    return new LocalFeed(
        runtime,
        feed,
        endpoint,
        refusal,
        loop,
        writeTimeout,
        counters.computeIfAbsent(feed, unused -> new IngestQueueCounters(runtime)));
  }

  /**
   * Returns whether this member, as a new leader, would restore the records of a farm, table or
   * map, either directly or converted to another record kind. Thread-safe.
   */
  boolean isRestoredOnPromotion(Scope scope) {
    LocalFeed own = byFeed.get(Feed.of(scope));
    return own != null && own.isOpen() || isRestoredAsDifferentRecordKind(scope);
  }

  /**
   * Returns whether a new leader restores the records of this table or map by converting them to
   * another record kind. Thread-safe.
   */
  private boolean isRestoredAsDifferentRecordKind(Scope scope) {
    return publishedFeeds.stream()
        .anyMatch(local -> !local.feed().covers(scope) && local.acceptsRecordsFrom(scope));
  }

  /**
   * Closes the connection to one proxy, or to one group of kernel tables or maps. Closing can
   * block, so it runs on the connection's writer thread. The connection is not reopened until
   * closing has finished, because two connections to one Pound interfere with each other.
   */
  private void close(LocalFeed localFeed) {
    live.remove(localFeed.feed());
    listener.beforeEndpointCloses(localFeed);
    CompletableFuture<Void> done = new CompletableFuture<>();
    closing.put(localFeed.feed(), done);
    localFeed
        .writer()
        .close(
            () -> {
              done.complete(null);
              loop.execute(
                  () -> {
                    closing.remove(localFeed.feed());
                    reconcileEndpointsWithReplicationState();
                  });
            });
  }

  /**
   * Permanently closes the connections to all local proxies and kernel tables.
   *
   * @return a future that completes when all are closed, including those that were already closing
   */
  public CompletableFuture<Void> closeAll() {
    closed = true;
    List.copyOf(live.values()).forEach(this::close);
    publishFeedsToOtherThreads(Map.of());
    return CompletableFuture.allOf(closing.values().toArray(CompletableFuture[]::new));
  }

  /**
   * Returns the feeds that the status shows. Every HAProxy has the feeds of overrides, so those
   * count only while they have records. Thread-safe.
   */
  public List<LocalFeed> feedsInUse() {
    return Lists.filter(
        allFeeds(),
        local -> !local.feed().kind().isOverride() || table.count(local.feed().kind()) > 0);
  }

  /** Returns the warnings of all feeds, each with a subject. Thread-safe. */
  public List<Warning> warnings() {
    List<Warning> all = new ArrayList<>();
    for (LocalFeed local : allFeeds()) {
      String subject = WarningSubjectNames.subjectForFeed(local.feed());
      local
          .warnings()
          .forEach(each -> all.add(WarningField.SUBJECT.addToWarningIfAbsent(each, subject)));
    }
    return all;
  }

  /**
   * Returns a warning if replication was started for more than {@link #MAX_FEEDS} farms and record
   * kinds, or null.
   */
  public @Nullable Warning tooManyFeedsWarning() {
    int over = excessFeedCount;
    return over == 0
        ? null
        : RecordWarning.TOO_MANY_FEEDS.createWarning(
            "This member can replicate at most "
                + MAX_FEEDS
                + " farms and record kinds. "
                + over
                + " more exceed that limit and are not replicated.");
  }

  /** Returns the open endpoints that cooperate with other members. Thread-safe. */
  public List<ClusterAwareEndpoint> clusterAwareEndpoints() {
    return Lists.map(allFeeds(), LocalFeed::clusterAwareEndpoint);
  }

  /** Returns a kind's open endpoint if it cooperates with other members, or null. Thread-safe. */
  public @Nullable ClusterAwareEndpoint clusterAwareEndpoint(Kind kind) {
    for (LocalFeed local : allFeeds()) {
      if (local.feed().kind() == kind && local.isOpen()) {
        return local.clusterAwareEndpoint();
      }
    }
    return null;
  }

  /** Returns the endpoint that supports active-active mode, whichever mode it is in. */
  public Optional<ActiveActiveEndpoint> findActiveActiveEndpoint() {
    for (LocalFeed local : allFeeds()) {
      if (local.clusterAwareEndpoint() instanceof ActiveActiveEndpoint endpoint) {
        return Optional.of(endpoint);
      }
    }
    return Optional.empty();
  }

  /** Returns the ports of each proxy that is running. */
  public List<ClientPorts> clientPorts() {
    List<ClientPorts> ports = new ArrayList<>();
    for (LocalFeed local : Lists.filter(allFeeds(), LocalFeed::isConnectedToProxyOrKernel)) {
      ports.addAll(
          local.queryEndpoint(
              end ->
                  end instanceof ClientPorts.Source proxy
                      ? List.of(proxy.clientPorts())
                      : List.of(),
              List.<ClientPorts>of()));
    }
    return ports;
  }

  public boolean isActiveActive() {
    return Lists.any(allFeeds(), LocalFeed::isActiveActive);
  }

  /** See {@link ActiveActiveEndpoint#visitCounters}. */
  public void visitCounters(BiConsumer<@Nullable String, SessionRecord> visitor) {
    findActiveActiveEndpoint().ifPresent(endpoint -> endpoint.visitCounters(visitor));
  }
}
