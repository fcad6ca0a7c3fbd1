package io.ssyncd.haproxy.model;

import io.ssyncd.haproxy.HaproxyEndpoints;
import io.ssyncd.haproxy.admin.AdminAddress;
import io.ssyncd.haproxy.peers.Connector;
import io.ssyncd.haproxy.table.HaproxyConfig;
import io.ssyncd.node.runtime.MemberRuntime;
import io.ssyncd.node.runtime.Simulator;
import io.ssyncd.source.nft.MapGlobs;
import java.net.SocketAddress;
import java.net.UnixDomainSocketAddress;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.SortedMap;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/** The HAProxy of one simulated host, with its successive processes. No method blocks. */
final class HaproxyModel {
  static final String LOCAL_PEER = "haproxy";
  static final String TABLE = "shop";
  static final SocketAddress PEER_SOCKET = UnixDomainSocketAddress.of("/simulated/peers.sock");
  static final SocketAddress ADMIN_SOCKET = UnixDomainSocketAddress.of("/simulated/stats.sock");

  /** The old process learns of a reload up to this long after the new one has started. */
  private static final int MAX_STOP_DELAY_MS = 20;

  private static final long HOLD_MS = 5000;

  /**
   * The contents of haproxy.cfg.
   *
   * @param servers their names, in the order of their IDs
   */
  record Config(List<String> servers, int tableSize, Duration expire) {}

  private final Simulator simulator;
  private final SimulatedSockets sockets;
  private final List<ModelProcess> processes = new ArrayList<>();
  private Config config;

  HaproxyModel(Simulator simulator, Config config) {
    this.simulator = simulator;
    this.sockets = new SimulatedSockets(simulator);
    this.config = config;
  }

  /** Returns the connector for a process on the same host. */
  Connector connectorFor(MemberRuntime client) {
    return sockets.connectorFor(client);
  }

  /** Returns the real endpoints for a daemon on the same host, with the default settings. */
  HaproxyEndpoints endpointsFor(MemberRuntime daemon, boolean activeActive) {
    MapGlobs none = new MapGlobs(List.of());
    return new HaproxyEndpoints(
        daemon,
        new HaproxyConfig(
            PEER_SOCKET,
            LOCAL_PEER,
            AdminAddress.of(ADMIN_SOCKET),
            new MapGlobs(List.of("*")),
            /* summedTables= */ none,
            activeActive,
            /* perHostAddresses= */ none,
            /* ignoreHealth= */ none,
            Duration.ofSeconds(1),
            /* refreshPercent= */ 10,
            /* maxEntries= */ 1_000_000,
            daemon.hostClock(),
            connectorFor(daemon)));
  }

  void closeClientConnections() {
    sockets.closeClientConnections();
  }

  /** Takes effect at the next start or reload. */
  void configure(Config next) {
    config = next;
  }

  boolean isRunning() {
    return !processes.isEmpty();
  }

  /** Starts with an empty table, after killing any running processes. */
  void start() {
    kill();
    launch(/* reloading= */ false);
  }

  void kill() {
    sockets.stopListening();
    processes.forEach(ModelProcess::kill);
    processes.clear();
  }

  /** Starts a new process, which receives all new clients and then the old process's entries. */
  void reload() {
    ModelProcess old = current();
    launch(/* reloading= */ true);
    simulator.after(
        Duration.ofMillis(simulator.random().nextInt(MAX_STOP_DELAY_MS)),
        () -> {
          if (processes.contains(old)) {
            old.stopAndTransferTo(current());
          }
        });
  }

  private void launch(boolean reloading) {
    ModelProcess process = new ModelProcess(simulator, config, reloading);
    processes.add(process);
    sockets.listen(PEER_SOCKET, process::acceptPeer);
    sockets.listen(ADMIN_SOCKET, process::acceptAdmin);
  }

  private ModelProcess current() {
    return processes.get(processes.size() - 1);
  }

  /** Serves one request, and returns its server. The hold is left to the caller. */
  String visit(String cookie) {
    return current().visit(cookie);
  }

  /** Starts a request to which the server never responds. */
  void startEndlessRequest() {
    current().requests++;
    current().table.pendingRequests++;
  }

  /** Starts a stream that has its response headers and never ends. */
  void startDownload() {
    current().requests++;
    current().downloads++;
  }

  /** Raises {@code used} by these amounts during the next attempts to count the entries. */
  void inflateNextCounts(int... amounts) {
    for (int amount : amounts) {
      // An attempt reads the backends' statistics before and after the count.
      current().nextBriefAllocations.addAll(List.of(amount, 0));
    }
  }

  /** Returns how many single keys the current process has shown on the admin socket. */
  int lookupCount() {
    return current().lookups;
  }

  /** Returns how often the current process has listed its table on the admin socket. */
  int listingCount() {
    return current().listings;
  }

  /** Applies a {@code track-sc} rule, which creates or renews an entry and assigns no server. */
  void track(String cookie) {
    current().table.storeLocal(cookie);
    current().wakePeer();
  }

  /** Like {@link #track}, but the entry is in use until the returned task ends the request. */
  Runnable startTrackedRequest(String cookie) {
    ModelTable table = current().table;
    ModelTable.Entry entry = table.storeLocal(cookie);
    entry.trackers++;
    current().wakePeer();
    return () -> table.release(entry);
  }

  /** Returns the entry's {@code gpt0}, or 0 if there is no entry. */
  long tagOf(String cookie) {
    ModelTable.Entry entry = current().table.get(cookie);
    return entry == null ? 0 : entry.tag;
  }

  /** Returns whether ssyncd has ended the current process's hold. */
  boolean isFilled() {
    return current().filled;
  }

  /** Returns whether the guide's hold would delay a request. */
  boolean isHolding() {
    return !isFilled() && current().nowMs() - current().startedMs < HOLD_MS;
  }

  /** Returns the server to which a client would stick after the hold, or null. Renews no entry. */
  @Nullable String serverOf(String cookie) {
    ModelTable.Entry entry = current().table.get(cookie);
    if (entry == null && current().resync == ModelProcess.Resync.FROM_OLD_PROCESS && isHolding()) {
      entry = processes.get(processes.size() - 2).table.get(cookie);
    }
    return entry == null ? null : current().serverOf(entry);
  }

  /** Returns the server of each client that has one, without renewing any entry. */
  SortedMap<String, String> assignments() {
    SortedMap<String, String> assignments = new TreeMap<>();
    for (ModelTable.Entry entry : current().table.entries()) {
      String server = current().serverOf(entry);
      if (server != null) {
        assignments.put(entry.key, server);
      }
    }
    return assignments;
  }

  /** Returns the keys in the order in which ssyncd has added them, after any that were used. */
  List<String> keysInOrderOfArrival() {
    return current().table.entries().stream()
        .sorted(Comparator.comparingLong(entry -> entry.updateId))
        .map(entry -> entry.key)
        .toList();
  }

  /** Runs an operator's command in the current process, and returns its output. */
  String command(String line) {
    return ModelAdminSession.run(current(), line);
  }
}
