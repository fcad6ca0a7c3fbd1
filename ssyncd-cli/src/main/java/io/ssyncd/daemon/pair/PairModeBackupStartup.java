package io.ssyncd.daemon.pair;

import io.ssyncd.cli.TerminalEscaper;
import io.ssyncd.daemon.control.api.ExitCode;
import io.ssyncd.daemon.settings.Settings;
import io.ssyncd.log.LogConfig.MemberAddress;
import io.ssyncd.log.atomix.pair.Introduced;
import io.ssyncd.log.atomix.pair.Introduction;
import io.ssyncd.node.internal.Identity;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.util.Optional;
import java.util.SortedMap;
import java.util.TreeMap;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Implements {@code ssyncd -B -a IP}. A backup without data sends join requests until the master
 * accepts one. A backup with data starts even if the master is unreachable. If the master now leads
 * a different cluster, startup fails with instructions for rejoining.
 */
final class PairModeBackupStartup {
  private static final Logger log = LoggerFactory.getLogger(PairModeBackupStartup.class);

  private final PairModeMemberConfig node;
  private final MemberAddress master;
  private volatile String lastJoinFailure = "no response has arrived yet";

  PairModeBackupStartup(PairModeMemberConfig node, MemberAddress master) {
    this.node = node;
    this.master = master;
  }

  /**
   * Returns the daemon settings if this backup member's data directory shows that it has joined the
   * cluster before. Returns empty if the member must first join.
   */
  Optional<Settings> loadSettingsIfAlreadyJoined() throws PairModeStartupException {
    if (node.identity().isEmpty()) {
      // Save the command-line options to a file in the data directory before joining the cluster.
      // At the next start, the file shows that the directory belongs to a member in pair mode
      // ("ssyncd -M" or "ssyncd -B").
      node.savedOptions().write(node.options().dataDir());
      return Optional.empty();
    }
    Identity identity = node.identity().get();
    SortedMap<String, MemberAddress> members = new TreeMap<>(node.savedOptions().members());
    try {
      Introduced response =
          sendJoinRequestToMaster(Optional.of(identity.cluster()), identity.member());
      if (response.code() == Introduced.Code.OTHER_CLUSTER) {
        throw new PairModeStartupException(
            ExitCode.CONFIGURATION, buildCannotRejoinMessage(identity, response));
      }
      if (response.code() == Introduced.Code.MEMBER) {
        members = response.members();
      } else {
        log.warn(
            "The master at {} did not confirm that this backup is a member of its cluster: {}",
            master.text(),
            TerminalEscaper.escape(response.text()));
      }
    } catch (IOException e) {
      log.warn(
          "The master is unreachable, so this backup starts with its saved member list: {}",
          TerminalEscaper.escape(String.valueOf(e.getMessage())));
    }
    return Optional.of(node.saveAndJoinCluster(identity, members));
  }

  private String buildCannotRejoinMessage(Identity identity, Introduced response) {
    return ("This backup cannot rejoin. Its data in %1$s belongs to cluster %2$s, but the master at"
            + " %3$s continued without this backup and now leads cluster %4$s. Sessions that only"
            + " this backup has cannot be merged. To rejoin with empty data, run mv %1$s %1$s.%2$s"
            + " and then ssyncd -d -B -a %5$s -p %6$s%7$s")
        .formatted(
            node.options().dataDir(),
            identity.cluster(),
            master.text(),
            TerminalEscaper.escape(response.cluster()),
            master.host(),
            master.port(),
            savedOptionsAsCommandLineFlags());
  }

  /**
   * Formats the options saved by earlier starts as command-line flags.
   *
   * <p>An error message tells the operator to rejoin the cluster by moving the data directory aside
   * and restarting. The restart needs these flags, because the saved options move with the data.
   */
  private String savedOptionsAsCommandLineFlags() {
    SavedPairModeOptions saved = node.savedOptions();
    boolean isDefaultDataDir = node.options().dataDir().equals(PairModeOptions.DEFAULT_DATA_DIR);
    return saved.bind().map(address -> " --bind " + address).orElse("")
        + saved.keyFile().map(file -> " --key-file " + file).orElse("")
        + (saved.insecure() ? " --insecure" : "")
        + saved.poundConfig().map(pattern -> " --pound-config " + pattern).orElse("")
        + saved.poundSockets().map(at -> " --pound-sockets " + at).orElse("")
        + (isDefaultDataDir ? "" : " --data-dir " + node.options().dataDir());
  }

  /**
   * Sends one join request to the master.
   *
   * @return empty if the backup has not been accepted; {@link #lastJoinFailure} gives the reason
   */
  Optional<Settings> tryJoin() throws PairModeStartupException {
    try {
      Introduced response =
          sendJoinRequestToMaster(Optional.empty(), LocalHostInfo.defaultMemberName());
      if (response.code() == Introduced.Code.MEMBER) {
        Identity identity = new Identity(response.cluster(), response.name());
        return Optional.of(node.saveAndJoinCluster(identity, response.members()));
      }
      recordJoinFailure(response.text());
    } catch (IOException e) {
      recordJoinFailure(String.valueOf(e.getMessage()));
    }
    return Optional.empty();
  }

  private Introduced sendJoinRequestToMaster(Optional<String> cluster, String name)
      throws IOException {
    return new Introduction(cluster, name, node.ownAddress())
        .sendTo(new InetSocketAddress(master.host(), master.port()), node.key());
  }

  /**
   * Logs why the join request failed, if the reason has changed. The text is escaped, because the
   * process at the master's address is untrusted.
   */
  private void recordJoinFailure(String reason) {
    String escapedReason = TerminalEscaper.escape(reason);
    if (!escapedReason.equals(lastJoinFailure)) {
      lastJoinFailure = escapedReason;
      log.warn("Waiting for the master at {}: {}", master.text(), escapedReason);
    }
  }

  String waitingForMasterMessage() {
    return "Waiting for the master at " + master.text() + ": " + lastJoinFailure;
  }
}
