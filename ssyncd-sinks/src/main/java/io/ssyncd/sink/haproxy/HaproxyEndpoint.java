package io.ssyncd.sink.haproxy;

import io.ssyncd.node.Figure;
import io.ssyncd.node.NodeStatus;
import io.ssyncd.node.Readiness;
import io.ssyncd.node.SessionSink;
import io.ssyncd.node.SessionSource;
import io.ssyncd.node.Warning;
import io.ssyncd.node.peer.ClusterAwareEndpoint;
import io.ssyncd.node.peer.PeerEndpoints;
import io.ssyncd.session.Kind;
import io.ssyncd.session.OpaqueKey;
import io.ssyncd.session.Scope;
import io.ssyncd.session.SessionKey;
import io.ssyncd.session.SessionRecord;
import io.ssyncd.sink.readiness.ReadinessPoller;
import io.ssyncd.source.haproxy.HaproxyConfig;
import io.ssyncd.source.haproxy.HaproxyLink;
import io.ssyncd.source.haproxy.KeyType;
import io.ssyncd.source.haproxy.LocalTables;
import io.ssyncd.table.TableView;
import java.io.IOException;
import java.time.Duration;
import java.util.Collection;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.SortedMap;

/** The source, the sink and the readiness check for the local HAProxy. */
final class HaproxyEndpoint implements ClusterAwareEndpoint {
  private final HaproxyConfig config;
  private final HaproxyLink link;
  private final BalancerMonitor monitor;
  private final HaproxySink sink;
  private final ReadinessPoller tableCheck;

  HaproxyEndpoint(HaproxyConfig config) {
    this.config = config;
    link = new HaproxyLink(config);
    monitor = new BalancerMonitor(config, link);
    sink = new HaproxySink(config, link, monitor);
    tableCheck = new ReadinessPoller("the stick tables", ReadinessPoller.INTERVAL, monitor::check);
    link.open(sink::requestWriteIfNeeded);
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
  public Optional<SessionRecord> correctIfProvisional(SessionRecord local, TableView table) {
    return Optional.of(link.provisionalEntries().correct(local, table, monitor::hasDownServer));
  }

  @Override
  public Optional<Readiness> readiness(TableView table) {
    return Optional.of(tableCheck.currentReadiness(table).worseOf(connectionReadiness(table)));
  }

  private Readiness connectionReadiness(TableView state) {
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
    // The node reports a refill only after the time that it allows for a reload.
    return sink.hasLostEntries(tables) || (link.isRefilling() && state.count(Kind.HAPROXY) > 0)
        ? Readiness.catchingUp("HAProxy has lost entries that must be restored", 0, Duration.ZERO)
        : Readiness.READY;
  }

  @Override
  public void setPeers(PeerEndpoints peers) {
    monitor.exchange.setPeers(peers);
  }

  @Override
  public byte[] respond(byte[] request) {
    return monitor.exchange.respond(request);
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
    return List.of(link.deferredCounters(), sink.pendingWrites());
  }

  @Override
  public List<Figure> figures() {
    LocalTables tables = link.tables();
    return List.of(
        Figure.counter(
            "haproxy_connections",
            "Peer connections to HAProxy. Each reload or restart of HAProxy adds one.",
            link.connectionCount()),
        Figure.counter(
            "haproxy_full_reads",
            "Full reads of HAProxy's tables. HAProxy reports no new entries during such a read.",
            link.fullReadCount()),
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
    tableCheck.close();
    link.close();
  }
}
