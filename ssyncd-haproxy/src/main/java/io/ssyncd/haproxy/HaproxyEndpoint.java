package io.ssyncd.haproxy;

import io.ssyncd.haproxy.active.CounterExchange;
import io.ssyncd.haproxy.link.HaproxyLink;
import io.ssyncd.haproxy.link.LocalTables;
import io.ssyncd.haproxy.link.LossPoll;
import io.ssyncd.haproxy.monitor.BalancerMonitor;
import io.ssyncd.haproxy.monitor.InventoryExchange;
import io.ssyncd.haproxy.monitor.LocalServicesFile;
import io.ssyncd.haproxy.peers.KeyType;
import io.ssyncd.haproxy.reconcile.StickChange;
import io.ssyncd.haproxy.share.DirectMessage;
import io.ssyncd.haproxy.socket.ClusterCommands;
import io.ssyncd.haproxy.socket.ClusterSocket;
import io.ssyncd.haproxy.table.HaproxyConfig;
import io.ssyncd.node.Figure;
import io.ssyncd.node.NodeStatus;
import io.ssyncd.node.Readiness;
import io.ssyncd.node.SessionSink;
import io.ssyncd.node.SessionSource;
import io.ssyncd.node.Warning;
import io.ssyncd.node.peer.ActiveActiveEndpoint;
import io.ssyncd.node.peer.ClientPorts;
import io.ssyncd.node.peer.PeerEndpoints;
import io.ssyncd.node.peer.ProposalChannel;
import io.ssyncd.node.peer.TableCapacity;
import io.ssyncd.node.runtime.MemberRuntime;
import io.ssyncd.session.Kind;
import io.ssyncd.session.Mutation;
import io.ssyncd.session.OpaqueKey;
import io.ssyncd.session.OpaqueRecord;
import io.ssyncd.session.Scope;
import io.ssyncd.session.SessionKey;
import io.ssyncd.session.SessionRecord;
import io.ssyncd.source.readiness.ReadinessPoller;
import io.ssyncd.table.TableView;
import java.io.IOException;
import java.nio.BufferUnderflowException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Collection;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.SortedMap;
import java.util.concurrent.CompletableFuture;
import java.util.function.BiConsumer;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** The source, the sink and the readiness check for the local HAProxy. */
final class HaproxyEndpoint implements ActiveActiveEndpoint, ClientPorts.Source {
  private static final Logger log = LoggerFactory.getLogger(HaproxyEndpoint.class);

  private final HaproxyConfig config;
  private final HaproxyLink link;
  private final BalancerMonitor monitor;
  private final HaproxySink sink;
  private final ReadinessPoller tableCheck;
  private final MemberRuntime runtime;
  private final @Nullable Path socketPath;
  private volatile @Nullable ClusterSocket socket;

  /**
   * @param socketPath the path of the cluster socket, or null for none
   */
  HaproxyEndpoint(
      MemberRuntime runtime,
      HaproxyConfig config,
      LocalServicesFile localServices,
      @Nullable Path socketPath) {
    this.runtime = runtime;
    this.socketPath = socketPath;
    this.config = config;
    link = new HaproxyLink(runtime, config);
    monitor = new BalancerMonitor(runtime, config, link, localServices);
    sink = new HaproxySink(runtime, config, link, monitor);
    tableCheck =
        new ReadinessPoller(runtime, "the stick tables", ReadinessPoller.INTERVAL, monitor::check);
    link.open(sink);
  }

  @Override
  public SessionSource source() {
    return link;
  }

  @Override
  public SessionSink sink() {
    return sink;
  }

  @Override
  public Optional<Readiness> readiness(TableView table) {
    return Optional.of(tableCheck.currentReadiness(table).worseOf(connectionReadiness(table)));
  }

  private Readiness connectionReadiness(TableView state) {
    if (link.hasTooManyTables()) {
      // All balancers usually share this fault. A worse impact than that of a daemon that is still
      // connecting would move the VIP to each daemon that starts.
      return Readiness.catchingUp(
          "HAProxy has more stick tables than tune.peers.max-updates-at-once", 0, Duration.ZERO);
    }
    Warning problem = link.problem();
    if (problem != null) {
      return Readiness.unavailable("HAProxy is not reachable (" + problem.code() + ")");
    }
    if (link.hasUnknownServers()) {
      return Readiness.notReplicating("HAProxy keeps omitting the name of a server");
    }
    if (link.isReloading()) {
      return Readiness.READY;
    }
    LocalTables tables = link.tables();
    if (tables == null) {
      return Readiness.catchingUp("ssyncd is connecting to HAProxy", 0, Duration.ZERO);
    }
    if (config.activeActive() && lag().compareTo(Readiness.MAX_DELAY) > 0) {
      return Readiness.catchingUp(
          "this balancer's newest entries are not committed yet", 0, Duration.ZERO);
    }
    // The node reports a refill only after the time that it allows for a reload.
    return sink.hasLostEntries(tables) || (link.isRefilling() && state.count(Kind.HAPROXY) > 0)
        ? Readiness.catchingUp("HAProxy has lost entries that must be restored", 0, Duration.ZERO)
        : Readiness.READY;
  }

  @Override
  public ClientPorts clientPorts() {
    return monitor.admin.clientPorts();
  }

  @Override
  public void setPeers(PeerEndpoints peers) {
    monitor.admin.setPeers(peers);
    monitor.exchange.setPeers(peers);
    link.setPeers(peers);
    if (socketPath != null) {
      socket =
          new ClusterSocket(runtime, socketPath, config, link, peers, monitor::setSocketWarning);
    }
  }

  @Override
  public CompletableFuture<byte[]> respondAsync(String member, byte[] request) {
    ClusterSocket open = socket;
    return open != null && request.length > 0 && request[0] == ClusterCommands.REQUEST_TYPE
        ? open.respond(request)
        : CompletableFuture.completedFuture(respond(member, request));
  }

  @Override
  public byte[] respond(String member, byte[] request) {
    if (request.length == 0) {
      return request;
    }
    return switch (request[0]) {
      case CounterExchange.REQUEST_TYPE -> link.counterExchange().respond(member, request);
      case DirectMessage.PROBE -> link.member.receiver.respond(member, request);
      case LossPoll.REQUEST_TYPE -> link.voteOnLosses(request);
      case ClusterCommands.REQUEST_TYPE -> new byte[0];
      default -> monitor.exchange.respond(request);
    };
  }

  @Override
  public void receive(String member, byte[] message) {
    link.receive(member, message);
  }

  @Override
  public TableCapacity capacity(Scope table) {
    return monitor.capacity(table);
  }

  @Override
  public List<SessionRecord> findLocalEntries(Predicate<SessionKey> filter)
      throws IOException, InterruptedException {
    return sink.findEntries(filter);
  }

  @Override
  public boolean isActiveActive() {
    return config.activeActive();
  }

  @Override
  public Duration lag() {
    return link.member.proposer.lag();
  }

  @Override
  public boolean isRefilling() {
    return link.lacksEntriesAfterRestart();
  }

  @Override
  public void setProposalChannel(ProposalChannel channel) {
    link.counterExchange().setProposalChannel(channel);
    link.member.proposer.setChannel(channel);
  }

  @Override
  public @Nullable Mutation decide(
      SessionRecord proposal, @Nullable SessionRecord held, TableView state) {
    LocalTables tables = link.tables();
    try {
      return StickChange.decide(
          (OpaqueRecord) proposal,
          (OpaqueRecord) held,
          state,
          tables == null ? null : tables.layout(proposal.key().scope()));
    } catch (BufferUnderflowException | IllegalArgumentException e) {
      log.warn("Ignoring an unreadable change to {}: {}", proposal.key().scope(), e.toString());
      return null;
    }
  }

  @Override
  public void visitCounters(BiConsumer<@Nullable String, SessionRecord> visitor) {
    long steppedMs = config.clock().steppedMillis();
    link.counters().visit((member, counter) -> visitor.accept(member, counter.later(steppedMs)));
  }

  @Override
  public boolean needsHandoverPreparation() {
    return !config.activeActive();
  }

  @Override
  public boolean queuePendingChanges() throws IOException, InterruptedException {
    return sink.queuePendingChanges();
  }

  @Override
  public SortedMap<Scope, Integer> clear(Set<Scope> scopes)
      throws IOException, InterruptedException {
    return sink.clear(scopes);
  }

  @Override
  public int forget(Collection<SessionKey> keys) throws IOException, InterruptedException {
    return sink.forget(keys);
  }

  /** String and binary keys are secret, because they are often cookies or TLS session IDs. */
  @Override
  public boolean isSecret(SessionKey key) {
    KeyType type = KeyType.of((OpaqueKey) key).orElse(KeyType.BINARY);
    return type == KeyType.STRING || type == KeyType.BINARY;
  }

  @Override
  public List<NodeStatus.QueueStatus> queues() {
    List<NodeStatus.QueueStatus> queues = link.member.queues();
    queues.add(sink.pendingWrites());
    LocalTables tables = link.tables();
    queues.addAll(tables == null ? List.of() : tables.queues());
    if (config.sumsAnyTable()) {
      queues.addAll(link.counters().queues());
      queues.addAll(link.counterExchange().queues());
    }
    return queues;
  }

  @Override
  public List<Figure> figures() {
    LocalTables tables = link.tables();
    return List.of(
        Figure.counter(
            "haproxy_conflicts",
            "Assignments of this balancer that lost to another one.",
            link.member.proposer.conflictCount()),
        Figure.gauge(
            "haproxy_summed_tables",
            "Stick tables of the local HAProxy whose counters are summed.",
            tables == null ? 0 : tables.summed().scopes().size()),
        Figure.gauge(
            "haproxy_summed_balancers",
            "Other balancers whose counters arrive at this member.",
            (double)
                link.counterExchange().view().values().stream()
                    .filter(peer -> !peer.isSilent() && !peer.tables().isEmpty())
                    .count()),
        Figure.counter(
            "haproxy_counter_bytes_sent",
            "Bytes of summed counters that this member has sent to the other balancers.",
            link.counterExchange().bytesSent.get()),
        Figure.counter(
            "haproxy_connections",
            "Peer connections to HAProxy. Each reload or restart of HAProxy adds one.",
            link.connectionCount()),
        Figure.counter(
            "haproxy_full_reads",
            "Full reads of HAProxy's tables. HAProxy reports no new entries during such a read.",
            link.member.fullReadCount()),
        Figure.gauge(
            "haproxy_tables",
            "Stick tables that the local HAProxy shares with ssyncd.",
            tables == null ? 0 : tables.sharedNames().size()),
        Figure.gauge(
            "haproxy_entries",
            "Entries that ssyncd tracks in the local HAProxy's replicated stick tables.",
            tables == null ? 0 : tables.size()),
        Figure.gauge(
            "haproxy_entries_limit",
            "Maximum number of entries that ssyncd tracks in the local HAProxy.",
            config.maxMirroredEntries()),
        Figure.gauge(
            "haproxy_inventory_bytes",
            "Size of the list of tables and servers that this member sends to the other balancers.",
            monitor.exchange.encodedBytes()),
        Figure.gauge(
            "haproxy_inventory_bytes_limit",
            "Size above which the list of tables and servers is sent without the servers.",
            InventoryExchange.MAX_ENCODED_BYTES));
  }

  @Override
  public void close() {
    Optional.ofNullable(socket).ifPresent(ClusterSocket::close);
    tableCheck.close();
    link.close();
  }
}
