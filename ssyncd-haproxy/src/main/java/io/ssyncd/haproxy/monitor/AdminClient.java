package io.ssyncd.haproxy.monitor;

import io.ssyncd.haproxy.admin.AdminAddress;
import io.ssyncd.haproxy.admin.AdminSocket;
import io.ssyncd.haproxy.admin.Backends;
import io.ssyncd.haproxy.admin.HaproxyRelease;
import io.ssyncd.haproxy.admin.Server;
import io.ssyncd.haproxy.admin.StickRules;
import io.ssyncd.haproxy.link.LocalTables;
import io.ssyncd.haproxy.override.OverrideEndpoint;
import io.ssyncd.haproxy.override.OverrideKind;
import io.ssyncd.haproxy.peers.Connector;
import io.ssyncd.haproxy.table.HaproxyConfig;
import io.ssyncd.log.concurrent.GracePeriod;
import io.ssyncd.node.peer.ClientPorts;
import io.ssyncd.node.peer.PeerEndpoints;
import io.ssyncd.node.runtime.MemberRuntime;
import java.io.IOException;
import java.time.Duration;
import java.time.Instant;
import java.util.Arrays;
import java.util.List;
import java.util.concurrent.locks.Lock;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Reads servers, stick rules and table sizes through the admin socket, and ends the hold. A failure
 * is reported by {@link #problem}, and never stops replication. Thread-safe; the methods that use
 * the socket block.
 */
public final class AdminClient {
  /** The variable for which the hold rule of the guide waits. */
  private static final String RELEASE_HOLD = "set var proc.ssyncd_filled int(1)";

  /** A reload can make single attempts fail. */
  private static final Duration GRACE = Duration.ofSeconds(2);

  private static final List<String> POLL = List.of("show table", "show servers state");

  @FunctionalInterface
  private interface Commands {
    void run(AdminSocket socket) throws IOException, InterruptedException;
  }

  @FunctionalInterface
  private interface Access {
    void run() throws IOException, InterruptedException;
  }

  final LoadedConfiguration configuration;
  final TableListing tableListing = new TableListing();

  private final MemberRuntime runtime;
  private final Connector connector;
  private final AdminAddress address;
  private volatile @Nullable List<Server> servers;
  private volatile @Nullable PeerEndpoints peers;
  private volatile boolean hasPlainPeers;
  private volatile @Nullable String problem;

  /** Held during each use of the socket. Guards the following fields. */
  private final Lock lock;

  private final GracePeriod failing = new GracePeriod(GRACE);
  private boolean transferComplete;
  private String serversOutput = "";
  private @Nullable LocalTables inspected;
  private @Nullable LocalTables released;

  AdminClient(MemberRuntime runtime, HaproxyConfig config) {
    this.runtime = runtime;
    this.lock = runtime.newLock();
    this.connector = config.connector();
    this.configuration = new LoadedConfiguration(runtime, config.peer());
    this.address = config.adminSocket();
  }

  /** Returns the servers as last read, or null if they are unknown. */
  @Nullable List<Server> servers() {
    return servers;
  }

  /** Returns null if the backends are unknown, or if HAProxy has no commands that change them. */
  @Nullable Backends backends() {
    return servers == null ? null : configuration.backends();
  }

  /** Returns the running HAProxy's release, or null if it is unknown. */
  @Nullable HaproxyRelease haproxyRelease() {
    return servers == null ? null : configuration.haproxyRelease();
  }

  /** Returns the stick rules as last read, or null if they are unknown. */
  @Nullable StickRules rules() {
    return servers == null ? null : configuration.rules();
  }

  /** Returns null if the rules are known, or if the socket itself is the problem. */
  @Nullable String whyRulesAreUnknown() {
    return servers == null ? null : configuration.whyRulesAreUnknown();
  }

  public ClientPorts clientPorts() {
    return problem != null
        ? ClientPorts.unknown("HAProxy's admin socket is not usable")
        : configuration.clientPorts();
  }

  /** Returns why the socket is unusable, or null. */
  @Nullable String problem() {
    return problem;
  }

  /**
   * Reads a new process's servers and table sizes. Returns whether that process has provably
   * received all entries of its predecessor.
   */
  boolean inspectNewProcess(LocalTables tables) throws InterruptedException {
    lock.lock();
    try {
      boolean succeeded = attempt(socket -> inspect(socket, tables));
      if (!succeeded) {
        // The previous process may have had other IDs.
        servers = null;
        tableListing.forgetUnsharedTables();
      }
      return succeeded && transferComplete;
    } finally {
      lock.unlock();
    }
  }

  /** Lets the clients of a process whose tables are filled proceed. Returns false on failure. */
  public boolean releaseHold(LocalTables tables) throws InterruptedException {
    return attempt(socket -> release(socket, tables));
  }

  /**
   * Reads the servers and the numbers of entries again, and repeats what has failed for the current
   * process.
   */
  void poll(LocalTables tables) throws InterruptedException {
    boolean unused =
        access(
            () -> {
              if (inspected == tables) {
                update(tables, AdminSocket.query(runtime, connector, address, POLL));
              }
              if (inspected != tables
                  || configuration.isDue()
                  || (tables.isWritten() && released != tables)) {
                try (AdminSocket session = AdminSocket.open(runtime, connector, address)) {
                  completeInspection(session, tables);
                }
              }
            });
  }

  private void completeInspection(AdminSocket socket, LocalTables tables)
      throws IOException, InterruptedException {
    if (inspected != tables) {
      inspect(socket, tables);
    }
    if (tables.isWritten() && released != tables) {
      release(socket, tables);
    }
    configuration.readIfDue(socket, transferComplete);
  }

  /** Parses those responses to {@link #POLL} that have changed. */
  private void update(LocalTables tables, List<String> responses) throws IOException {
    tableListing.update(tables, responses.get(0), /* isNewProcess= */ inspected != tables);
    if (servers == null || !Server.describeSameServers(serversOutput, responses.get(1))) {
      servers = Server.parseAll(responses.get(1) + "\n");
      serversOutput = responses.get(1);
    }
  }

  /** Returns a value that stays equal while the findings about HAProxy cannot change. */
  List<?> snapshot() {
    return Arrays.asList(
        servers,
        hasPlainPeers,
        tableListing.unsharedTables(),
        tableListing.disabledTables(),
        configuration.snapshot(),
        problem);
  }

  private void inspect(AdminSocket socket, LocalTables tables)
      throws IOException, InterruptedException {
    AdminSocket.PeersSection section = socket.findConnectedSection();
    // The link's announcement can fail if the old process still accepts admin connections.
    socket.announceDaemon();
    // A frontend without the hold should not wait for the tables to get its overrides.
    overrideEndpoints().forEach(OverrideEndpoint::resync);
    tableListing.setSectionName(section.name());
    if (!tables.summed().scopes().isEmpty()) {
      tables.summed().onUptime(socket.process().uptime(), section.transferComplete());
    }
    update(tables, socket.runAll(POLL));
    tableListing.findDisabledTables(socket);
    hasPlainPeers = section.remotePeers() > 1;
    transferComplete = section.transferComplete();
    inspected = tables;
    // The next poll reads the files, so that a slow disk does not prolong the hold.
    configuration.onNewProcess();
    // Do not keep the previous process's mirrors in memory.
    released = released == tables ? tables : null;
  }

  private void release(AdminSocket socket, LocalTables tables)
      throws IOException, InterruptedException {
    socket.findConnectedSection();
    if (tables.isClosed()) {
      // The connected process is already the next one, whose tables are not filled yet.
      return;
    }
    if (!awaitOverrides(socket)) {
      return;
    }
    // HAProxy 2.6 needs this for "set var".
    socket.run("experimental-mode on");
    String error = socket.run(RELEASE_HOLD).strip();
    if (!error.isEmpty()) {
      throw new IOException("HAProxy refused \"" + RELEASE_HOLD + "\"");
    }
    released = tables;
  }

  /** Returns false if the process still lacks its run-time changes. The next poll then retries. */
  private boolean awaitOverrides(AdminSocket socket) throws IOException, InterruptedException {
    if (overrideEndpoints().isEmpty()) {
      return true;
    }
    Instant started = socket.process().started();
    for (OverrideEndpoint endpoint : overrideEndpoints()) {
      if (!endpoint.awaitApplied(started)) {
        return false;
      }
    }
    return true;
  }

  private List<OverrideEndpoint> overrideEndpoints() {
    PeerEndpoints node = peers;
    return node == null
        ? List.of()
        : Stream.of(OverrideKind.values())
            .flatMap(kind -> OverrideEndpoint.find(node, kind).stream())
            .toList();
  }

  public void setPeers(PeerEndpoints newPeers) {
    peers = newPeers;
  }

  private boolean attempt(Commands commands) throws InterruptedException {
    return access(
        () -> {
          try (AdminSocket session = AdminSocket.open(runtime, connector, address)) {
            commands.run(session);
          }
        });
  }

  private boolean access(Access access) throws InterruptedException {
    lock.lock();
    try {
      access.run();
      failing.reset();
      problem = null;
      return true;
    } catch (IOException e) {
      address.onFailure();
      if (failing.update(true, runtime.nanoTime())) {
        problem = explain(e);
        servers = null;
      }
      return false;
    } finally {
      lock.unlock();
    }
  }

  /** Returns the text of {@code haproxy-admin-socket}. */
  public static String explain(IOException failure) {
    return ("ssyncd cannot use HAProxy's admin socket (%s). Servers are not compared, and a hold"
            + " delays clients until its time limit. Put a line such as \"%s\" into the global"
            + " section of haproxy.cfg, and reload HAProxy.")
        .formatted(failure.getMessage(), AdminAddress.RECOMMENDED_LINE);
  }

  /** Returns whether ssyncd's peers section is known to list other peers too. */
  boolean hasPlainPeers() {
    return hasPlainPeers;
  }
}
