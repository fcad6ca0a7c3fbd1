package io.ssyncd.haproxy.monitor;

import io.ssyncd.haproxy.admin.AdminSocket;
import io.ssyncd.haproxy.admin.Backends;
import io.ssyncd.haproxy.admin.HaproxyRelease;
import io.ssyncd.haproxy.admin.ListenerReader;
import io.ssyncd.haproxy.admin.ProxySection;
import io.ssyncd.haproxy.admin.StickRuleReader;
import io.ssyncd.haproxy.admin.StickRules;
import io.ssyncd.haproxy.admin.TransferPath;
import io.ssyncd.node.peer.ClientPorts;
import io.ssyncd.node.runtime.MemberRuntime;
import java.io.IOException;
import java.net.InetAddress;
import java.net.NetworkInterface;
import java.net.SocketAddress;
import java.net.SocketException;
import java.net.UnixDomainSocketAddress;
import java.time.Duration;
import java.time.Instant;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * What the running HAProxy has loaded: its release, its haproxy.cfg and its backends. The queries
 * are thread-safe. The other methods need the lock of the {@link AdminClient}.
 */
final class LoadedConfiguration {
  /** Longer than the poll of the servers, because a backend has over a hundred columns. */
  private static final Duration BACKEND_INTERVAL = Duration.ofSeconds(2);

  private static final Logger log = LoggerFactory.getLogger(LoadedConfiguration.class);

  private final MemberRuntime runtime;
  private final SocketAddress peerAddress;
  private volatile ClientPorts clientPorts =
      ClientPorts.unknown("haproxy.cfg has not been read yet");
  private volatile Set<InetAddress> hostAddresses = Set.of();
  private volatile List<ProxySection> sections = List.of();
  private volatile Optional<TransferPath> brokenTransfer = Optional.empty();
  private volatile @Nullable Backends backends;
  private volatile @Nullable HaproxyRelease haproxyRelease;
  private volatile @Nullable StickRules rules;
  private volatile Map<String, Integer> byteRateFactors = Map.of();
  private volatile @Nullable Set<String> nopurgeTables;
  private volatile @Nullable String whyRulesAreUnknown;
  private boolean rulesAreDue;
  private @Nullable Instant rulesProcessStart;
  private @Nullable Set<String> firstBackends;
  private long backendsReadNanos;

  LoadedConfiguration(MemberRuntime runtime, SocketAddress peerAddress) {
    this.runtime = runtime;
    this.peerAddress = peerAddress;
  }

  /** Returns the addresses that this host had when ssyncd connected to the running HAProxy. */
  Set<InetAddress> hostAddresses() {
    return hostAddresses;
  }

  /** Returns the proxies that the running HAProxy has loaded, or none if they are unknown. */
  List<ProxySection> sections() {
    return sections;
  }

  /** Returns the path of a reload's transfer, if the running HAProxy cannot use it. */
  Optional<TransferPath> brokenTransfer() {
    return brokenTransfer;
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

  @Nullable Backends backends() {
    return backends;
  }

  @Nullable HaproxyRelease haproxyRelease() {
    return haproxyRelease;
  }

  @Nullable StickRules rules() {
    return rules;
  }

  @Nullable String whyRulesAreUnknown() {
    return whyRulesAreUnknown;
  }

  ClientPorts clientPorts() {
    return clientPorts;
  }

  /** Returns a value that stays equal while the findings about the configuration cannot change. */
  List<?> snapshot() {
    return Arrays.asList(
        hostAddresses,
        sections,
        brokenTransfer,
        backends,
        haproxyRelease,
        rules,
        byteRateFactors,
        nopurgeTables,
        whyRulesAreUnknown);
  }

  void onNewProcess() {
    rulesAreDue = true;
  }

  boolean isDue() {
    return rulesAreDue || areBackendsDue();
  }

  /**
   * @param transferComplete whether the process has received all entries of its predecessor
   */
  void readIfDue(AdminSocket socket, boolean transferComplete)
      throws IOException, InterruptedException {
    if (rulesAreDue) {
      haproxyRelease = socket.release();
      readHostAddresses();
      readRules(socket, transferComplete);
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
  private void readRules(AdminSocket socket, boolean transferComplete)
      throws IOException, InterruptedException {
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
}
