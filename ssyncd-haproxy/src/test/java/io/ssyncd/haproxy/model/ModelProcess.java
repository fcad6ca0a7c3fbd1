package io.ssyncd.haproxy.model;

import io.ssyncd.haproxy.model.SimulatedSockets.Connection;
import io.ssyncd.node.runtime.Simulator;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.List;
import java.util.Queue;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/** One worker process: its table, its clients, and the resync that follows its start. */
final class ModelProcess {
  private static final Duration RESYNC_TIMEOUT = Duration.ofSeconds(5);

  /** A full read or a transfer pauses after a random number of entries up to this limit. */
  private static final int MAX_ENTRIES_PER_STEP = 64;

  private static final int MAX_STEP_NANOS = 1_000_000;

  /** The source from which the process expects its initial entries. */
  enum Resync {
    FROM_OLD_PROCESS,
    FROM_PEER,
    FINISHED
  }

  final Simulator simulator;
  final List<String> servers;
  final ModelTable table;
  final long startedMs;

  Resync resync;
  boolean transferStarted;
  boolean transferComplete;
  boolean stopping;
  long requests;
  int downloads;
  int listings;
  int lookups;

  /** The values that {@link ModelTable#briefAllocations} takes at the next backend statistics. */
  final Queue<Integer> nextBriefAllocations = new ArrayDeque<>();

  /** The variable {@code proc.ssyncd_filled}. */
  boolean filled;

  /** The last update that ssyncd has acknowledged. It outlasts a connection. */
  long acknowledgedId;

  @Nullable ModelPeerSession peer;

  private final List<Connection> adminConnections = new ArrayList<>();
  private boolean killed;
  private long resyncDeadlineMs;

  ModelProcess(Simulator simulator, HaproxyModel.Config config, boolean reloading) {
    this.simulator = simulator;
    this.servers = config.servers();
    this.table = new ModelTable(config.tableSize(), (int) config.expire().toMillis(), this::nowMs);
    this.startedMs = nowMs();
    this.resync = reloading ? Resync.FROM_OLD_PROCESS : Resync.FROM_PEER;
    restartResyncTimeout();
  }

  long nowMs() {
    return TimeUnit.NANOSECONDS.toMillis(simulator.nanos());
  }

  void after(Duration delay, Runnable task) {
    simulator.after(
        delay,
        () -> {
          if (!killed) {
            task.run();
          }
        });
  }

  int entriesPerStep() {
    return 1 + simulator.random().nextInt(MAX_ENTRIES_PER_STEP);
  }

  /** Runs a task after a short pause, in which clients and the peer can act. */
  void inNextStep(Runnable task) {
    after(Duration.ofNanos(simulator.random().nextInt(MAX_STEP_NANOS)), task);
  }

  String visit(String cookie) {
    requests++;
    ModelTable.Entry entry = table.storeLocal(cookie);
    String server = serverOf(entry);
    entry.serverName =
        server == null ? servers.get(simulator.random().nextInt(servers.size())) : server;
    entry.serverId = servers.indexOf(entry.serverName) + 1;
    wakePeer();
    return entry.serverName;
  }

  /** An unknown name falls back to the ID. Returns null if neither selects a server. */
  @Nullable String serverOf(ModelTable.Entry entry) {
    if (entry.serverName != null && servers.contains(entry.serverName)) {
      return entry.serverName;
    }
    return entry.serverId >= 1 && entry.serverId <= servers.size()
        ? servers.get(entry.serverId - 1)
        : null;
  }

  void wakePeer() {
    if (peer != null) {
      peer.sendPending();
    }
  }

  SimulatedSockets.Handler acceptPeer(Connection connection) {
    return new ModelPeerSession(this, connection);
  }

  SimulatedSockets.Handler acceptAdmin(Connection connection) {
    adminConnections.add(connection);
    return new ModelAdminSession(this, connection, () -> adminConnections.remove(connection));
  }

  void restartResyncTimeout() {
    long deadlineMs = nowMs() + RESYNC_TIMEOUT.toMillis();
    resyncDeadlineMs = deadlineMs;
    after(
        RESYNC_TIMEOUT,
        () -> {
          if (resyncDeadlineMs == deadlineMs && !stopping) {
            onResyncTimeout();
          }
        });
  }

  private void onResyncTimeout() {
    if (resync == Resync.FROM_OLD_PROCESS) {
      resync = Resync.FROM_PEER;
      restartResyncTimeout();
      wakePeer();
    } else if (peer == null || !peer.isLearning()) {
      resync = Resync.FINISHED;
    }
  }

  /** A process whose own resync has not finished transfers nothing. */
  void stopAndTransferTo(ModelProcess successor) {
    stopping = true;
    disconnectPeer();
    if (resync == Resync.FINISHED) {
      successor.transferStarted = true;
      inNextStep(() -> transfer(successor, 0));
    }
  }

  private void transfer(ModelProcess successor, long afterId) {
    long lastId = afterId;
    for (int left = entriesPerStep(); left > 0; left--) {
      ModelTable.Entry entry = table.nextUpdate(lastId, Long.MAX_VALUE);
      if (entry == null) {
        successor.onTransferEnded();
        return;
      }
      successor.receive(
          entry.key, table.remainingMs(entry), entry.serverId, entry.serverName, entry.tag);
      lastId = entry.updateId;
    }
    long sentId = lastId;
    inNextStep(() -> transfer(successor, sentId));
  }

  private void onTransferEnded() {
    if (resync == Resync.FROM_OLD_PROCESS && !stopping) {
      resync = Resync.FINISHED;
      transferComplete = true;
    }
  }

  /** The last update wins, however old it is. An update without a name keeps the previous one. */
  void receive(String key, long lifetimeMs, int serverId, @Nullable String serverName, long tag) {
    ModelTable.Entry entry = table.storeRemote(key, lifetimeMs);
    entry.serverId = serverId;
    entry.serverName = serverName == null ? entry.serverName : serverName;
    entry.tag = tag;
  }

  void disconnectPeer() {
    if (peer != null) {
      peer.hangUp();
    }
  }

  void kill() {
    killed = true;
    stopping = true;
    disconnectPeer();
    adminConnections.forEach(Connection::hangUp);
  }
}
