package io.ssyncd.node.simulation;

import io.ssyncd.node.NodeStatus;
import io.ssyncd.node.SyncNode;
import io.ssyncd.node.Warning;
import io.ssyncd.node.vip.TrackFile;
import io.ssyncd.node.warning.WarningCatalogue;
import io.ssyncd.session.Kind;
import io.ssyncd.session.SessionRecord;
import io.ssyncd.table.state.SessionTable;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.BitSet;
import java.util.EnumMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/**
 * Checks the guarantees of a history from the outside. It knows which faults are in force and what
 * the log has committed, but reads nothing of a daemon apart from its status and track file.
 *
 * <ul>
 *   <li>A committed session leaves the replicated state only by a purge, and never returns.
 *   <li>The replicated state names only a server that the client was given. A restarted proxy does
 *       not change it.
 *   <li>A client with a committed session gets its server, unless an {@link Exemption} applies.
 *   <li>A new session is replicated if its proxy and its daemon keep running.
 *   <li>With the strict gate, a new leader takes the VIP only with all committed sessions.
 *   <li>Exit code 0 means that no fault has lasted, and that every proxy has the sessions.
 *   <li>After the last fault, the proxies converge, the VIP settles on the leader, and the exit
 *       code returns to 0.
 * </ul>
 */
final class Oracle {
  /** A working balancer has a session this long after its commit, or after its own recovery. */
  private static final long CATCH_UP_NANOS = Duration.ofSeconds(5).toNanos();

  /** The status shows a fault after this time. */
  private static final long DETECTION_NANOS = Duration.ofSeconds(4).toNanos();

  /** A member that has just returned writes its backlog within this time. */
  private static final long BACKLOG_NANOS = Duration.ofSeconds(2).toNanos();

  /** The daemon expects a proxy that has run this long on a standby to keep running. */
  private static final long STANDBY_NANOS = Duration.ofSeconds(12).toNanos();

  private static final long NEVER = Long.MAX_VALUE / 2;

  /** A broken guarantee. */
  static final class Violation extends AssertionError {
    /** The client concerned, or -1. */
    final int client;

    Violation(int client, String message) {
      super(message);
      this.client = client;
    }
  }

  private static final class Client {
    final BitSet givenServers = new BitSet();

    /** The given servers that may become the committed one. */
    final BitSet rivalServers = new BitSet();

    /** The hosts whose restarted proxies have given the client another server. */
    final List<Host> unrestoredHosts = new ArrayList<>();

    @Nullable Integer committedServer;
    long committedNanos;
    long committedIndex;

    /** When the client was last given a server that differs from its previous or committed one. */
    long contestedNanos = -NEVER;

    @Nullable Integer lastServer;
    long lastRequestNanos;

    /** The host that served the last request, and its daemon if that had started. */
    @Nullable Host lastHost;

    @Nullable SyncNode lastDaemon;
    boolean purgeRequested;
    boolean purged;
  }

  final Map<Exemption, Long> exemptions = new EnumMap<>(Exemption.class);
  long requests;
  long healthyStatuses;

  /** Its clock is so late that it ignores no purge as lying in the future. */
  final SessionTable committed = new SessionTable(Map.of(), () -> NEVER);

  Runnable afterCommit = () -> {};

  private final Site site;
  private final List<Client> clients = new ArrayList<>();

  /** Since when each host has had a running proxy and a daemon with a quorum, or NEVER. */
  private final long[] workingSince;

  /** When each host last worked. */
  private final long[] lastWorked;

  /** When each host's daemon was last down or paused. */
  private final long[] lastInactive;

  /** Each proxy must have the sessions that were committed before this time. */
  private final long[] owesUntil;

  /** All balancers have worked together for a while after this time. */
  private long agreedUntil = -NEVER;

  /** A new leader needs a moment to start a time line, and to pass it on. */
  private long lastWithoutLeader;

  /** A partition and a host's fault that follows it each have their own time to be detected. */
  private long lastConnected;

  private boolean noCorrectClock;
  private final int[] trackValues;

  Oracle(Site site) {
    this.site = site;
    this.workingSince = new long[site.hosts.size()];
    this.lastInactive = new long[site.hosts.size()];
    this.lastWorked = new long[site.hosts.size()];
    this.owesUntil = new long[site.hosts.size()];
    this.trackValues = new int[site.hosts.size()];
    Arrays.fill(workingSince, NEVER);
    Arrays.fill(owesUntil, -NEVER);
  }

  private Client client(int number) {
    while (clients.size() <= number) {
      clients.add(new Client());
    }
    return clients.get(number);
  }

  void tick() {
    long now = site.nanos();
    Host leader = site.log.leader();
    if (leader == null) {
      lastWithoutLeader = now;
    }
    if (!site.partitioned) {
      lastConnected = now;
    }
    long allWorkSince = 0;
    for (Host host : site.hosts) {
      int i = host.index;
      boolean works =
          leader != null
              && (host.equals(leader) || site.canTalk(host, leader))
              && (host.witness || host.proxyRuns);
      workingSince[i] =
          works ? Math.max(Math.min(workingSince[i], now), host.proxyChangedNanos) : NEVER;
      if (!host.isDaemonActive()) {
        lastInactive[i] = now;
      }
      // A daemon that resumes needs time to notice that its proxy has died meanwhile.
      boolean resumed = now - lastInactive[i] < DETECTION_NANOS / 4;
      if (host.isDaemonActive() && (host.witness || host.proxyRuns || resumed)) {
        lastWorked[i] = now;
      }
      if (now - workingSince[i] >= CATCH_UP_NANOS) {
        owesUntil[i] = now - CATCH_UP_NANOS;
      }
      allWorkSince = Math.max(allWorkSince, workingSince[i]);
      if (host.trackValue == TrackFile.READY && trackValues[i] != TrackFile.READY) {
        checkGate(host);
      }
      trackValues[i] = host.trackValue;
      if (!works || host.holdsVip || host.equals(leader)) {
        host.standbySinceNanos = now;
      }
      host.ranAsStandby |= now - host.standbySinceNanos > STANDBY_NANOS;
      if (leader != null
          && (host.equals(leader) || site.canTalk(host, leader))
          && now - Math.max(lastInactive[i], lastWithoutLeader) > DETECTION_NANOS / 4) {
        host.onTimeShared();
      }
    }
    if (now - allWorkSince >= 2 * CATCH_UP_NANOS) {
      agreedUntil = now - 2 * CATCH_UP_NANOS;
    }
  }

  /**
   * Returns whether a documented limit explains the error that ended the history, and counts it.
   */
  boolean excuse(AssertionError error) {
    Throwable cause = error.getCause() == null ? error : error.getCause();
    boolean excused =
        noCorrectClock && cause instanceof Violation violation && violation.client >= 0;
    if (excused) {
      exemptions.merge(Exemption.NO_CORRECT_CLOCK_SURVIVED, 1L, Long::sum);
    }
    return excused;
  }

  void onCommit(LogModel.Committed entry, long index) {
    if (entry.bytes() == null) {
      return;
    }

    long origin = committed.timeOrigin();
    var unused = committed.apply(index, entry.atMs(), entry.bytes());
    if (committed.timeOrigin() != origin && committed.latestTimeMs() != 0) {
      Host leader = site.log.leader();
      noCorrectClock |=
          site.hosts.stream()
              .filter(each -> each.equals(leader) || (leader != null && site.canTalk(each, leader)))
              .noneMatch(Host::hasCorrectClock);
    }
    afterCommit.run();
    for (int number = 0; number < clients.size(); number++) {
      Client client = clients.get(number);
      SessionRecord record = committed.get(site.proxies.keyOf(number));
      Integer server = record == null ? null : site.proxies.serverOf(record);
      if (!Objects.equals(server, client.committedServer)) {
        site.trace(number, server == null ? "is deleted" : "is committed with server " + server);
        checkChange(number, client, server);
        client.committedServer = server;
        client.committedNanos = site.nanos();
        client.committedIndex = index;
      }
    }
  }

  private void checkChange(int number, Client client, @Nullable Integer server) {
    if (server == null) {
      require(client.purgeRequested, number, "The committed session of client %d was lost.");
    } else {
      require(!client.purged, number, "The purged session of client %d has returned.");
      require(client.givenServers.get(server), number, "Client %d never had its committed server.");
      boolean isRival = client.rivalServers.get(server);
      // Among active-active balancers, the first committed server wins every conflict.
      boolean mayMove =
          site.mode != Site.Mode.ACTIVE_ACTIVE
              && isContested(client)
              && (isRival
                  || client.unrestoredHosts.stream()
                      .anyMatch(each -> each.proxy.mayHaveHiddenItsStart()));
      if (client.committedServer != null && !client.purgeRequested) {
        require(mayMove, number, "The committed session of client %d was moved.");
        exemptions.merge(
            isRival ? Exemption.CLIENT_USED_BOTH_SIDES : Exemption.PROXY_START_UNKNOWN,
            1L,
            Long::sum);
      }
    }
  }

  /** Returns whether some balancer may still hold a different server from the committed one. */
  private boolean isContested(Client client) {
    return client.contestedNanos >= agreedUntil && client.contestedNanos != -NEVER;
  }

  void onServed(int number, Host host, int server) {
    requests++;
    Client client = client(number);
    boolean changed = client.lastServer == null || server != client.lastServer;
    boolean moved = client.committedServer != null && server != client.committedServer;
    if (changed || moved) {
      site.trace(number, "gets server " + server + " from " + host);
    }
    if (moved) {
      Exemption exemption = exemption(client, host);
      require(exemption != null, number, "Client %d did not get its committed server.");
      exemptions.merge(exemption, 1L, Long::sum);
    }
    if (moved || (changed && client.lastServer != null)) {
      client.contestedNanos = site.nanos();
    }
    // A restarted proxy's choice must lose against a session that its daemon already had.
    if (!moved || !isInReplica(client, host)) {
      client.rivalServers.set(server);
    } else {
      client.unrestoredHosts.add(host);
    }
    client.givenServers.set(server);
    client.lastServer = server;
    client.lastHost = host;
    client.lastDaemon = host.node;
    client.lastRequestNanos = site.nanos();
  }

  private static boolean isInReplica(Client client, Host host) {
    return client.committedIndex <= host.lastIndexAtProxyStart;
  }

  /** Returns why the host's proxy need not have the client's committed server, or null. */
  private @Nullable Exemption exemption(Client client, Host host) {
    if (host.proxyChangedNanos > owesUntil[host.index]) {
      return Exemption.PROXY_NOT_RESTORED;
    }
    if (client.committedNanos > owesUntil[host.index]) {
      return site.nanos() - client.committedNanos <= CATCH_UP_NANOS
          ? Exemption.SESSION_IN_TRANSIT
          : Exemption.BALANCER_CUT_OFF;
    }
    return isContested(client) ? Exemption.CLIENT_USED_BOTH_SIDES : null;
  }

  /** Returns whether a client has a session that no balancer can still be about to change. */
  boolean isSettled(int number) {
    Client client = client(number);
    return client.committedServer != null && !isContested(client);
  }

  void onPurgeRequested(int number) {
    client(number).purgeRequested = true;
  }

  void onPurged(int number) {
    Client client = client(number);
    client.purged = true;
    require(client.committedServer == null, number, "The purge of client %d left its session.");
  }

  private void checkGate(Host host) {
    // The daemon needs a moment to notice that its proxy has restarted.
    if (site.mode == Site.Mode.STRICT_GATE
        && host.equals(site.log.leader())
        && host.proxyRuns
        && site.nanos() - host.proxyChangedNanos > CATCH_UP_NANOS) {
      requireSessions(host, Duration.ofSeconds(1).toNanos(), "has the track value 100");
    }
  }

  private void requireSessions(Host host, long minAgeNanos, String claim) {
    for (int number = 0; number < clients.size(); number++) {
      Client client = clients.get(number);
      if (isSettled(number)
          && !client.purgeRequested
          && site.nanos() - client.committedNanos >= minAgeNanos
          && !client.committedServer.equals(host.proxy.serverOf(number))) {
        throw new Violation(
            number,
            host + " " + claim + ", but its proxy lacks the session of client " + number + ".");
      }
    }
  }

  void onStatus(Host asked, NodeStatus status) {
    if (!status.quorum() || !faults(status).isEmpty()) {
      return;
    }
    healthyStatuses++;
    require(
        site.nanos() - lastConnected < DETECTION_NANOS,
        -1,
        "The status of " + asked + " exits with 0 during a lasting partition.");
    for (Host host : site.hosts) {
      if (site.nanos() - lastWorked[host.index] >= DETECTION_NANOS) {
        require(
            mayHaveStoppedItsProxyOnPurpose(host),
            -1,
            "The status of " + asked + " exits with 0, although " + host + " has a lasting fault.");
        exemptions.merge(Exemption.PROXY_MAY_RUN_ONLY_ON_LEADER, 1L, Long::sum);
      }
      // readiness.md: a standby with a backlog of up to a second is ready.
      if (host.proxyRuns
          && site.nanos() - host.proxyChangedNanos >= DETECTION_NANOS
          && site.nanos() - workingSince[host.index] >= BACKLOG_NANOS) {
        requireSessions(host, CATCH_UP_NANOS, "is ready in the status of " + asked);
      }
    }
  }

  private boolean mayHaveStoppedItsProxyOnPurpose(Host host) {
    return site.mode == Site.Mode.LEADERSHIP_FOLLOWS_VIP
        && site.proxies.feed().kind().isProxy()
        && !host.witness
        && !host.proxyRuns
        && !host.ranAsStandby
        && host.isDaemonActive();
  }

  /** Returns the warnings that make {@code ssyncdctl status} exit with 1. */
  static List<Warning> faults(NodeStatus status) {
    return status.warnings().stream()
        .filter(warning -> WarningCatalogue.severityOf(warning).makesMemberUnhealthy())
        .toList();
  }

  /**
   * Checks the end of a history.
   *
   * @param calm the time for which the site must have been settled
   */
  void checkSettled(Duration calm) {
    boolean proposesAllSessions = site.proxies.feed().kind() == Kind.HAPROXY;
    long calmSince = site.nanos() - calm.toNanos();
    Host leader = site.log.leader();
    require(leader != null && !leader.witness, -1, "No balancer leads.");
    if (site.mode != Site.Mode.ACTIVE_ACTIVE) {
      List<Host> holders = site.keepalived.holders();
      require(holders.equals(List.of(leader)), -1, leader + " leads, but the VIP is on " + holders);
      require(site.keepalived.lastMoveNanos < calmSince, -1, "The VIP has not settled.");
    }
    for (Host host : site.hosts) {
      require(host.node != null, -1, "The daemon of " + host + " has not started.");
      NodeStatus status = host.node.status();
      if (!status.quorum() || !faults(status).isEmpty()) {
        throw new Violation(-1, host + " reports faults that have ended: " + faults(status));
      }
    }
    for (int number = 0; number < clients.size(); number++) {
      Client client = clients.get(number);
      require(
          client.lastRequestNanos < calmSince
              || site.nanos() - client.lastRequestNanos < CATCH_UP_NANOS
              || Objects.equals(client.lastServer, client.committedServer),
          number,
          "The session that client %d uses is not committed.");
      require(
          client.committedServer != null || !mustBeReplicated(client),
          number,
          "The session of client %d was never replicated, although its balancer kept running.");
      for (Host host : site.balancers()) {
        require(
            (client.committedServer == null && !client.purged && !proposesAllSessions)
                || Objects.equals(client.committedServer, host.proxy.serverOf(number)),
            number,
            "The proxy of " + host + " has not converged for client %d.");
      }
    }
  }

  private boolean mustBeReplicated(Client client) {
    return client.lastDaemon != null
        && client.lastDaemon.equals(client.lastHost.node)
        && client.lastHost.proxyChangedNanos < client.lastRequestNanos
        && !client.purgeRequested;
  }

  private static void require(boolean condition, int client, String message) {
    if (!condition) {
      throw new Violation(client, message.formatted(client));
    }
  }
}
