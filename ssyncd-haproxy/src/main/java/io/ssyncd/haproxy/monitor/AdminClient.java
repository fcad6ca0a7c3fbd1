package io.ssyncd.haproxy.monitor;

import io.ssyncd.haproxy.admin.AdminAddress;
import io.ssyncd.haproxy.admin.AdminSocket;
import io.ssyncd.haproxy.admin.Backends;
import io.ssyncd.haproxy.admin.HaproxyRelease;
import io.ssyncd.haproxy.admin.ListenerReader;
import io.ssyncd.haproxy.admin.ProxySection;
import io.ssyncd.haproxy.admin.Server;
import io.ssyncd.haproxy.admin.StickRuleReader;
import io.ssyncd.haproxy.admin.StickRules;
import io.ssyncd.haproxy.admin.TransferPath;
import io.ssyncd.haproxy.link.LocalTables;
import io.ssyncd.haproxy.override.OverrideConfig;
import io.ssyncd.haproxy.override.OverrideEndpoint;
import io.ssyncd.haproxy.peers.Connector;
import io.ssyncd.haproxy.table.HaproxyConfig;
import io.ssyncd.log.concurrent.GracePeriod;
import io.ssyncd.node.peer.ClientPorts;
import io.ssyncd.node.peer.ClusterAwareEndpoint;
import io.ssyncd.node.peer.PeerEndpoints;
import io.ssyncd.node.runtime.MemberRuntime;
import io.ssyncd.session.Kind;
import io.ssyncd.session.Scope;
import java.io.IOException;
import java.net.InetAddress;
import java.net.NetworkInterface;
import java.net.SocketAddress;
import java.net.SocketException;
import java.net.UnixDomainSocketAddress;
import java.time.Duration;
import java.time.Instant;
import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.TreeSet;
import java.util.concurrent.locks.Lock;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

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

  /** Longer than the poll of the servers, because a backend has over a hundred columns. */
  private static final Duration BACKEND_INTERVAL = Duration.ofSeconds(2);

  private static final Pattern TABLE =
      Pattern.compile("(?m)^# table: (\\S+), type: \\S+, size: ?(\\d{1,10}), used: ?(\\d{1,10})");
  private static final List<String> POLL = List.of("show table", "show servers state");

  private static final Logger log = LoggerFactory.getLogger(AdminClient.class);

  @FunctionalInterface
  private interface Commands {
    void run(AdminSocket socket) throws IOException, InterruptedException;
  }

  @FunctionalInterface
  private interface Access {
    void run() throws IOException, InterruptedException;
  }

  private final MemberRuntime runtime;
  private final Connector connector;
  private final SocketAddress peerAddress;
  private final AdminAddress address;
  private volatile @Nullable List<Server> servers;
  private volatile @Nullable PeerEndpoints peers;
  private volatile boolean hasPlainPeers;
  private volatile ClientPorts clientPorts =
      ClientPorts.unknown("haproxy.cfg has not been read yet");
  private volatile Set<InetAddress> hostAddresses = Set.of();
  private volatile List<String> unsharedTables = List.of();
  private volatile List<String> disabledTables = List.of();
  private volatile List<ProxySection> sections = List.of();
  private volatile Optional<TransferPath> brokenTransfer = Optional.empty();
  private volatile @Nullable Backends backends;
  private volatile @Nullable HaproxyRelease haproxyRelease;
  private volatile @Nullable StickRules rules;
  private volatile Map<String, Integer> byteRateFactors = Map.of();
  private volatile @Nullable Set<String> nopurgeTables;
  private volatile @Nullable String whyRulesAreUnknown;
  private volatile @Nullable String problem;

  /** Held during each use of the socket. Guards the following fields. */
  private final Lock lock;

  private final GracePeriod failing = new GracePeriod(GRACE);
  private boolean transferComplete;
  private String sectionName = "";
  private String tablesOutput = "";
  private String serversOutput = "";
  private Map<Scope, Long> entryCounts = Map.of();
  private @Nullable LocalTables inspected;
  private @Nullable LocalTables released;
  private boolean rulesAreDue;
  private @Nullable Instant rulesProcessStart;
  private @Nullable Set<String> firstBackends;
  private long backendsReadNanos;

  AdminClient(MemberRuntime runtime, HaproxyConfig config) {
    this.runtime = runtime;
    this.lock = runtime.newLock();
    this.connector = config.connector();
    this.peerAddress = config.peer();
    this.address = config.adminSocket();
  }

  /** Returns the servers as last read, or null if they are unknown. */
  @Nullable List<Server> servers() {
    return servers;
  }

  /** Returns the addresses that this host had when ssyncd connected to the running HAProxy. */
  Set<InetAddress> hostAddresses() {
    return hostAddresses;
  }

  /** Returns the stick tables that do not use ssyncd's {@code peers} section. */
  List<String> unsharedTables() {
    return unsharedTables;
  }

  /** Returns those {@link #unsharedTables} whose proxies are {@code disabled}. */
  List<String> disabledTables() {
    return disabledTables;
  }

  /** Returns the proxies that the running HAProxy has loaded, or none if they are unknown. */
  List<ProxySection> sections() {
    return sections;
  }

  /** Returns the path of a reload's transfer, if the running HAProxy cannot use it. */
  Optional<TransferPath> brokenTransfer() {
    return brokenTransfer;
  }

  /** Returns null if the backends are unknown, or if HAProxy has no commands that change them. */
  @Nullable Backends backends() {
    return servers == null ? null : backends;
  }

  /** Returns the settings of the run-time changes that this member restores. */
  List<OverrideConfig> overrides() {
    PeerEndpoints node = peers;
    return node == null
        ? List.of()
        : node.localEndpoints().stream()
            .filter(OverrideEndpoint.class::isInstance)
            .map(endpoint -> ((OverrideEndpoint) endpoint).config())
            .toList();
  }

  /** Returns the running HAProxy's release, or null if it is unknown. */
  @Nullable HaproxyRelease haproxyRelease() {
    return servers == null ? null : haproxyRelease;
  }

  /** Returns the stick rules as last read, or null if they are unknown. */
  @Nullable StickRules rules() {
    return servers == null ? null : rules;
  }

  /** Returns the {@code brates-factor} of the tables for which it is known. */
  Map<String, Integer> byteRateFactors() {
    return byteRateFactors;
  }

  /**
   * Returns the tables that had {@code nopurge} when haproxy.cfg was last readable, or null before
   * the first attempt to read it.
   */
  @Nullable Set<String> nopurgeTables() {
    return nopurgeTables;
  }

  /** Returns null if the rules are known, or if the socket itself is the problem. */
  @Nullable String whyRulesAreUnknown() {
    return servers == null ? null : whyRulesAreUnknown;
  }

  public ClientPorts clientPorts() {
    return problem != null
        ? ClientPorts.unknown("HAProxy's admin socket is not usable")
        : clientPorts;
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
        unsharedTables = List.of();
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
                  || rulesAreDue
                  || areBackendsDue()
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
    if (rulesAreDue) {
      haproxyRelease = socket.release();
      readHostAddresses();
      readRules(socket);
    }
    if (areBackendsDue()) {
      readBackends(socket);
    }
  }

  private boolean areBackendsDue() {
    HaproxyRelease release = haproxyRelease;
    return release != null
        && release.isAtLeast(Backends.SINCE)
        && (firstBackends == null
            || runtime.nanoTime() - backendsReadNanos >= BACKEND_INTERVAL.toNanos());
  }

  private void readBackends(AdminSocket socket) throws IOException, InterruptedException {
    // During a reload, this socket can lead to a process with other sections.
    if (socket.process().started().equals(rulesProcessStart)) {
      Map<String, Boolean> running = Backends.list(socket);
      firstBackends = firstBackends == null ? running.keySet() : firstBackends;
      backends = Backends.of(running, sections, firstBackends);
      backendsReadNanos = runtime.nanoTime();
    }
  }

  /** Parses those responses to {@link #POLL} that have changed. */
  private void update(LocalTables tables, List<String> responses) throws IOException {
    if (inspected != tables || !responses.get(0).equals(tablesOutput)) {
      tablesOutput = responses.get(0);
      parseTables(tables);
    }
    tables.onEntriesCounted(entryCounts);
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
        hostAddresses,
        unsharedTables,
        disabledTables,
        sections,
        brokenTransfer,
        backends,
        overrides(),
        haproxyRelease,
        rules,
        byteRateFactors,
        nopurgeTables,
        whyRulesAreUnknown,
        problem);
  }

  private void readHostAddresses() {
    try {
      hostAddresses =
          NetworkInterface.networkInterfaces()
              .flatMap(NetworkInterface::inetAddresses)
              .collect(Collectors.toSet());
    } catch (SocketException e) {
      log.warn("Cannot list this host's addresses, so servers on them count as remote.", e);
    }
  }

  /** Reads the files once for each process, because they can be edited at any later time. */
  private void readRules(AdminSocket socket) throws IOException, InterruptedException {
    Instant started = socket.process().started();
    if (!started.equals(rulesProcessStart)) {
      byteRateFactors = Map.of();
      sections = List.of();
      brokenTransfer = Optional.empty();
      backends = null;
      firstBackends = null;
      try {
        String text = StickRuleReader.load(socket, started);
        StickRuleReader.requirePeer(text);
        String environment =
            text.contains("$") || text.contains("defined(") ? socket.run("show env") : "";
        sections = ProxySection.parseAll(text, environment, haproxyRelease);
        // A completed transfer proves the path, even if only HAProxy has a mount on it.
        if (!transferComplete && peerAddress instanceof UnixDomainSocketAddress peer) {
          brokenTransfer =
              TransferPath.parse(text, environment, haproxyRelease, peer.getPath())
                  .filter(TransferPath::isBroken);
        }
        byteRateFactors = StickRuleReader.parseByteRateFactors(text);
        nopurgeTables = StickRuleReader.parseNopurgeTables(text);
        rules = StickRuleReader.parse(text);
        clientPorts = ListenerReader.parse(text, environment);
        whyRulesAreUnknown = null;
      } catch (StickRuleReader.UnknownException e) {
        rules = null;
        nopurgeTables = Objects.requireNonNullElse(nopurgeTables, Set.of());
        whyRulesAreUnknown = e.getMessage();
        clientPorts =
            ClientPorts.unknown("haproxy.cfg cannot be interpreted (haproxy-rules-unchecked)");
      }
      rulesProcessStart = started;
    }
    rulesAreDue = false;
  }

  private void parseTables(LocalTables tables) {
    Map<Scope, Long> counts = new HashMap<>();
    Map<Scope, Integer> sizes = new HashMap<>();
    Set<String> unshared = new TreeSet<>();
    Set<String> shared = tables.sharedNames();
    for (Matcher table = TABLE.matcher(tablesOutput); table.find(); ) {
      String listed = table.group(1);
      String name =
          listed.startsWith(sectionName + "/") ? listed.substring(sectionName.length()) : listed;
      if (shared.contains(name)) {
        long size = Math.min(Long.parseLong(table.group(2)), Integer.MAX_VALUE);
        sizes.put(new Scope(Kind.HAPROXY, name), (int) size);
        counts.put(new Scope(Kind.HAPROXY, name), Long.parseLong(table.group(3)));
      } else {
        unshared.add(name);
      }
    }
    // During a reload, a poll can reach the next process, whose tables may have other sizes.
    if (inspected != tables) {
      unsharedTables = List.copyOf(unshared);
      tables.evictions.setSizeLimits(sizes);
    }
    entryCounts = Map.copyOf(counts);
  }

  private void inspect(AdminSocket socket, LocalTables tables)
      throws IOException, InterruptedException {
    AdminSocket.PeersSection section = socket.findConnectedSection();
    sectionName = section.name();
    if (!tables.summed().scopes().isEmpty()) {
      tables.summed().onUptime(socket.process().uptime(), section.transferComplete());
    }
    update(tables, socket.runAll(POLL));
    Set<String> enabled = unsharedTables.isEmpty() ? Set.of() : Backends.listEnabledProxies(socket);
    // Only the table of a peers section has a slash in its name.
    disabledTables =
        unsharedTables.stream()
            .filter(table -> !table.contains("/") && !enabled.contains(table))
            .toList();
    hasPlainPeers = section.remotePeers() > 1;
    transferComplete = section.transferComplete();
    inspected = tables;
    // The next poll reads them, so that a slow disk does not prolong the hold.
    rulesAreDue = true;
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
    PeerEndpoints node = peers;
    if (node == null) {
      return true;
    }
    for (ClusterAwareEndpoint endpoint : node.localEndpoints()) {
      if (endpoint instanceof OverrideEndpoint overrides
          && !overrides.awaitApplied(socket.process().started())) {
        return false;
      }
    }
    return true;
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
