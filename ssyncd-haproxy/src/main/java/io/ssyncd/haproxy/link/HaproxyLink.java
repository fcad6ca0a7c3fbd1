package io.ssyncd.haproxy.link;

import io.ssyncd.haproxy.active.CounterExchange;
import io.ssyncd.haproxy.active.CounterStore;
import io.ssyncd.haproxy.admin.AdminSocket;
import io.ssyncd.haproxy.peers.MalformedMessageException;
import io.ssyncd.haproxy.peers.PeerSocket;
import io.ssyncd.haproxy.peers.ServerDictionary;
import io.ssyncd.haproxy.peers.StickEntry;
import io.ssyncd.haproxy.table.HaproxyConfig;
import io.ssyncd.node.Intake;
import io.ssyncd.node.SessionSource;
import io.ssyncd.node.StandbyIntake;
import io.ssyncd.node.Warning;
import io.ssyncd.node.peer.PeerEndpoints;
import io.ssyncd.node.runtime.MemberRuntime;
import io.ssyncd.node.runtime.NodeLoop;
import io.ssyncd.node.warning.HaproxyWarning;
import io.ssyncd.session.Bytes;
import io.ssyncd.session.Feed;
import io.ssyncd.session.Kind;
import io.ssyncd.session.Scope;
import java.io.IOException;
import java.net.ConnectException;
import java.time.Duration;
import java.util.Objects;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Keeps ssyncd connected to the local HAProxy, and reports its changes. The source and the sink
 * share this one connection, because HAProxy allows only one per peer. Thread-safe.
 */
public final class HaproxyLink implements SessionSource, AutoCloseable {
  public static final Feed FEED = new Feed(Kind.HAPROXY, Feed.ALL_TABLES);

  private static final Logger log = LoggerFactory.getLogger(HaproxyLink.class);

  /** Short, because a restarted HAProxy serves clients before it has any entries. */
  private static final Duration REDIAL_DELAY = Duration.ofMillis(50);

  /** After a reload, the new process already holds clients. */
  private static final Duration REDIAL_DELAY_AFTER_LOSS = Duration.ofMillis(5);

  private static final Duration REDIAL_DELAY_AFTER_ERROR = Duration.ofMillis(500);

  /** Ends the wait for a first write that never comes. */
  private static final Duration MAX_REFILL_TIME = Duration.ofSeconds(30);

  /** The sink's part in the link's work. Called on any thread; no method may block. */
  public interface Listener {
    /** Returns whether the entry's server is known to receive no clients. */
    boolean hasDownServer(StickEntry entry);

    /** Returns the local ID of the entry's server, or 0. */
    int serverId(StickEntry entry);

    /** Returns the name of the server that a local ID selects in a table, or an empty name. */
    Bytes serverName(Scope table, int serverId);

    /**
     * Returns a log index up to which every changed key was written, or passed to {@link
     * MemberState#writeAtOnce}. Returns -1 if any key awaits a write.
     */
    long writtenIndex(LocalTables tables);

    /**
     * Called on the link's thread when a connection becomes ready, after each full read, and twice
     * a second, unless a write is running.
     */
    void onIdle(LocalTables tables);
  }

  public final MemberState member;
  private final MemberRuntime runtime;
  private final HaproxyConfig config;

  /** Sends proposals and counters to the other members. */
  private final NodeLoop sender;

  private final CounterStore counters;
  private final CounterExchange counterExchange;
  private final ConnectionHealth health;
  private volatile @Nullable Listener listener;
  private volatile MemberRuntime.@Nullable Worker thread;
  private volatile @Nullable PeerConnection connection;

  // The following fields are confined to the link's thread.
  private ServerDictionary dictionary = new ServerDictionary();
  private @Nullable LocalTables previousTables;

  public HaproxyLink(MemberRuntime runtime, HaproxyConfig config) {
    this.runtime = runtime;
    this.config = config;
    this.sender = runtime.newLoop("ssyncd-haproxy-send");
    this.health = new ConnectionHealth(runtime);
    this.member = new MemberState(runtime, config, sender, this);
    this.counters = new CounterStore(config);
    this.counterExchange = new CounterExchange(runtime, config, counters, sender, this::wakeUp);
  }

  /** Starts connecting. */
  public void open(Listener newListener) {
    listener = newListener;
    thread = runtime.start("ssyncd-haproxy", this::run);
    sender.scheduleRepeating(Duration.ofMillis(500), this::onTick);
  }

  /** Does the periodic work that needs no connection to HAProxy. */
  private void onTick() {
    member.proposer.onTick();
    member.receiver.onTick();
    member.lossLog.flush(config.nowMs());
    LossPoll.startIfDue(member);
  }

  private void run() {
    try {
      while (true) {
        runtime.sleep(connectAndServe());
      }
    } catch (InterruptedException closing) {
      update(null, unreachable("replication was stopped"));
    }
  }

  /** Serves one connection until it ends, and returns the delay before the next attempt. */
  private Duration connectAndServe() throws InterruptedException {
    try (PeerSocket socket = new PeerSocket(runtime, config.connector(), config.peer())) {
      socket.connect(config.name());
      health.refused = false;
      LocalTables tables = new LocalTables(this, previousTables);
      boolean onlyPeer = inspectProcess(tables, previousTables);
      previousTables = tables;
      PeerConnection opened =
          new PeerConnection(
              socket, new PeerSession(tables, health.recovery, onlyPeer), dictionary);
      health.connections.incrementAndGet();
      log.debug("Connected to HAProxy at {}.", config.peerText());
      update(opened, health.problem);
      opened.run(() -> onIdle(opened));
      log.info("HAProxy has withheld the name of a server. ssyncd reconnects to obtain it.");
      dictionary.clearSlots();
      onDisconnected();
      update(null, health.problem);
      return Duration.ZERO;
    } catch (MalformedMessageException e) {
      health.malformed.incrementAndGet();
      Warning warning =
          HaproxyWarning.HAPROXY_MALFORMED.createWarning(
              "ssyncd closed the connection to HAProxy at %s, because %s. The replicated entries are kept."
                  .formatted(config.peerText(), e.getMessage()));
      // The next connection usually ends this warning before it is sampled.
      if (!warning.equals(health.problem)) {
        log.warn(warning.text());
      }
      onFailure(warning, Duration.ZERO);
    } catch (PeerSocket.RefusedException e) {
      onFailure(unreachable(e.getMessage()), Duration.ZERO);
    } catch (IOException e) {
      health.refused = e instanceof ConnectException;
      if (previousTables != null && health.refused) {
        previousTables.process.connectionRefused = true;
      }
      onFailure(unreachable(e.getMessage()), ConnectionHealth.GRACE);
      return health.problem == null ? REDIAL_DELAY_AFTER_LOSS : REDIAL_DELAY;
    } catch (RuntimeException | LinkageError | StackOverflowError e) {
      log.error("The connection to HAProxy failed with an internal error.", e);
      onFailure(unreachable("internal error; see the daemon's log"), Duration.ZERO);
    }
    return REDIAL_DELAY_AFTER_ERROR;
  }

  /** Returns whether ssyncd is HAProxy's only remote peer. */
  private boolean inspectProcess(LocalTables tables, @Nullable LocalTables previous)
      throws InterruptedException {
    try (AdminSocket admin = AdminSocket.open(runtime, config.connector(), config.adminSocket())) {
      AdminSocket.PeersSection section = admin.findConnectedSection();
      admin.announceDaemon();
      AdminSocket.ProcessInfo process = admin.process();
      tables.process.started = process.started();
      tables.process.lackedTransfer =
          previous != null
              && !section.transferComplete()
              && !process.started().equals(previous.process.started);
      // A transfer that is merely slow does not make the process an empty one.
      if (previous == null
          || (tables.process.lackedTransfer
              && previous.process.started != null
              && !section.transferStarted())) {
        member.start.onUnknownProcess(admin.isFilled(), section, process.uptime());
      }
      return section.remotePeers() == 1;
    } catch (IOException e) {
      // The readiness check reports a lasting failure.
      log.debug("HAProxy's peers could not be listed: {}", e.toString());
      return false;
    }
  }

  private void onIdle(PeerConnection current) {
    if (current.session.isReady()) {
      health.updateLimit.onReadCompleted();
      if (health.problem != null) {
        update(current, null);
      }
      listener().onIdle(current.session.tables);
      LossPoll.startIfDue(member);
    }
  }

  private Warning unreachable(@Nullable String cause) {
    return HaproxyWarning.HAPROXY_UNREACHABLE.createWarning(
        "ssyncd cannot connect to HAProxy at %s (%s), so its stick tables are neither read nor written."
            .formatted(config.peerText(), cause));
  }

  private void onFailure(Warning warning, Duration grace) {
    health.recovery.onConnectionFailed();
    PeerConnection failed = connection;
    health.updateLimit.onConnectionFailed(failed == null ? 0 : failed.stalledTables);
    if (failed != null && health.problem == null && !health.updateLimit.isExceeded()) {
      log.info("The connection to HAProxy has ended. ssyncd reconnects and compares all entries.");
    }
    dictionary = new ServerDictionary();
    onDisconnected();
    update(null, health.mustReportFailure(grace) ? warning : null);
  }

  private void onDisconnected() {
    PeerConnection lost = connection;
    if (lost != null) {
      health.onDisconnected(lost.session.tables);
    }
  }

  private synchronized void update(@Nullable PeerConnection current, @Nullable Warning warning) {
    connection = current;
    health.problem = warning;
    runtime.wakeAll(this);
  }

  /** Returns HAProxy's tables, or null until a connection has read them. */
  public @Nullable LocalTables tables() {
    PeerConnection current = connection;
    return current != null && current.session.isReady() ? current.session.tables : null;
  }

  /** Returns why HAProxy is unusable, or null if it works or may just be reloading. */
  public @Nullable Warning problem() {
    return health.problem;
  }

  /** Returns whether the peer socket refuses connections, so that no process has any tables. */
  public boolean hasExited() {
    return health.refused;
  }

  /**
   * Returns whether a filled HAProxy was replaced a moment ago, and the new process has neither
   * been written yet nor shown that it started empty.
   */
  public boolean isReloading() {
    PeerConnection current = connection;
    return health.mayBeReloading()
        && (current == null
            || !(current.session.tables.isWritten()
                || current.session.tables.process.startedEmpty));
  }

  /** Returns whether HAProxy has just been restarted, and its first write has not ended. */
  public boolean isRefilling() {
    LocalTables tables = tables();
    return tables != null
        && tables.process.startedEmpty
        && !tables.isWritten()
        && tables.nanosSinceConnected() < ConnectionHealth.RELOAD_TIME.toNanos();
  }

  /** Like {@link #isRefilling}, but includes the summed tables, and allows for large ones. */
  public boolean lacksEntriesAfterRestart() {
    LocalTables tables = tables();
    return tables != null
        && tables.process.startedEmpty
        && !(tables.isWritten() && tables.summed().isFilled())
        && tables.nanosSinceConnected() < MAX_REFILL_TIME.toNanos();
  }

  /** Returns whether entries are not replicated because HAProxy keeps withholding their servers. */
  public boolean hasUnknownServers() {
    return health.recovery.isFailing();
  }

  /** Returns whether HAProxy has more tables than it can send to a peer. */
  public boolean hasTooManyTables() {
    return health.updateLimit.isExceeded();
  }

  /** Begins a write, waiting for a reload and for any other writer to finish. */
  public PeerWriter openWriter() throws IOException, InterruptedException {
    return PeerWriter.open(awaitConnection());
  }

  /** Begins a write that never blocks, or returns null if the connection is busy or silent. */
  public @Nullable PeerWriter tryOpenWriter() {
    PeerConnection current = connection;
    return current == null ? null : PeerWriter.tryOpen(current);
  }

  private synchronized PeerConnection awaitConnection() throws IOException, InterruptedException {
    // The link's thread is about to discard a closed connection.
    while (connection == null || connection.session.tables.isClosed()) {
      if (connection == null && health.problem != null) {
        throw new IOException(health.problem.text());
      }
      runtime.waitOn(this);
    }
    return connection;
  }

  Listener listener() {
    return Objects.requireNonNull(listener);
  }

  public CounterStore counters() {
    return counters;
  }

  public CounterExchange counterExchange() {
    return counterExchange;
  }

  public void setPeers(PeerEndpoints endpoints) {
    member.peers = endpoints;
    member.proposer.direct().setPeers(endpoints);
    counterExchange.setPeers(endpoints);
  }

  /** Responds to another balancer's {@link LossPoll}. */
  public byte[] voteOnLosses(byte[] request) {
    PeerConnection current = connection;
    return LossPoll.respond(member, current, current == null && health.problem != null, request);
  }

  /** Decides about all losses now, and returns false if that must be repeated after a commit. */
  public boolean pollLosses() throws InterruptedException {
    return LossPoll.runNow(member);
  }

  /** Handles another balancer's direct message. Never blocks. */
  public void receive(String from, byte[] message) {
    member.receiver.receive(from, message);
    writeDueKeys();
  }

  /** Saves the base for the next daemon as soon as the applied changes are written. */
  public void requestMark() {
    PeerConnection current = connection;
    if (current != null) {
      current.requestMark();
    }
  }

  void writeDueKeys() {
    PeerConnection current = connection;
    if (current != null && !member.due.isEmpty()) {
      current.writeDueKeys();
    }
  }

  /** Returns whether a write is running that may take long. */
  public boolean isWriting() {
    PeerConnection current = connection;
    return current != null && current.writing;
  }

  void wakeUp() {
    PeerConnection current = connection;
    if (current != null) {
      current.wakeUp();
    }
  }

  public long connectionCount() {
    return health.connections.get();
  }

  @Override
  public Feed feed() {
    return FEED;
  }

  /** Every member proposes its changes, so the intake only says that this one leads. */
  @Override
  public void start(Intake intake) {
    member.forwarding = null;
    member.leadingSinceMs = config.nowMs();
    LocalTables tables = tables();
    if (member.mode.letsLeaderConfirmLosses() && tables != null) {
      // The leader's losses count only after a whole check.
      tables.checks.requestCheckAfter(Long.MAX_VALUE);
      if (tables.size() < KeyScan.MIN_ENTRIES) {
        resync();
      }
    }
  }

  @Override
  public boolean canReportLocalChangesAsFollower() {
    return true;
  }

  @Override
  public void startReportingLocalChangesAsFollower(StandbyIntake intake, long sinceMs) {
    stop();
    member.forwarding = intake;
  }

  @Override
  public void stop() {
    member.leadingSinceMs = Long.MAX_VALUE;
    // A lease or a shutdown may leave little time for the deferred counters.
    boolean unused = member.proposer.flush();
    member.forwarding = null;
  }

  @Override
  public void resync() {
    PeerConnection current = connection;
    if (current != null) {
      current.requestRead();
    }
  }

  @Override
  public long traffic() {
    // The node takes traffic as a sign that this member holds the VIP.
    return config.activeActive() ? 0 : member.liveUpdates.get();
  }

  @Override
  public SourceStatus status() {
    return new SourceStatus(
        connection != null || isReloading(),
        member.liveUpdates.get(),
        health.malformed.get(),
        Stream.ofNullable(health.warning()).toList());
  }

  @Override
  public void close() {
    stop();
    PeerConnection current = connection;
    if (current != null) {
      current.onStopping();
    }
    sender.close();
    MemberRuntime.Worker running = thread;
    if (running != null) {
      running.interrupt();
    }
  }
}
