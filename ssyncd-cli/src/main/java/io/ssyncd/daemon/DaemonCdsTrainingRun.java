package io.ssyncd.daemon;

import io.ssyncd.daemon.control.api.ExitCode;
import io.ssyncd.daemon.settings.Settings;
import io.ssyncd.daemon.settings.internal.SettingsException;
import io.ssyncd.daemon.settings.internal.SettingsFile;
import io.ssyncd.log.LogRefusedException;
import io.ssyncd.log.tls.Authority;
import io.ssyncd.node.NodeState;
import io.ssyncd.node.internal.NodeChange;
import java.io.IOException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;

/**
 * Runs a two-member TLS cluster so that the JVM records which classes a daemon loads. {@code
 * lib/archive.sh} uses this run to build the class data sharing (CDS) archive that speeds up the
 * daemon's start. Other classes are still loaded from the jars.
 *
 * <p>The whole archive is resident in every daemon, so the members use only the most common proxy,
 * HAProxy. Nothing listens on its sockets, so a second cluster without a proxy runs the rest of a
 * promotion.
 *
 * <p>An upgrade starts this run on a live balancer. The members therefore have no {@code promotion}
 * settings, with which they would signal the host's keepalived and depend on its configuration.
 */
final class DaemonCdsTrainingRun {
  private static final List<String> MEMBERS = List.of("a", "b");
  private static final Duration ELECTION_WAIT_TIMEOUT = Duration.ofSeconds(60);

  private final Path directory;
  private final boolean withHaproxy;
  private final List<DaemonRunner> daemons = new ArrayList<>();
  private final CountDownLatch leaderPromoted = new CountDownLatch(1);

  private DaemonCdsTrainingRun(Path directory, boolean withHaproxy) throws IOException {
    this.directory = Files.createDirectory(directory);
    this.withHaproxy = withHaproxy;
  }

  /**
   * Runs the two-member cluster so that the JVM loads the daemon's classes. Exits with 1 if no
   * member becomes leader.
   *
   * @param args one argument: the path of an empty working directory, which the caller must clean
   *     up
   */
  public static void main(String[] args) throws Exception {
    boolean trained =
        new DaemonCdsTrainingRun(Path.of(args[0], "1"), /* withHaproxy= */ true)
                .runTrainingWorkload()
            && new DaemonCdsTrainingRun(Path.of(args[0], "2"), /* withHaproxy= */ false)
                .runTrainingWorkload();
    System.exit(trained ? ExitCode.OK : 1);
  }

  private boolean runTrainingWorkload() throws Exception {
    Authority authority = Authority.create(directory, "ssyncd");
    List<Integer> ports = findFreePorts();
    for (String member : MEMBERS) {
      authority.issue(member, 1, directory);
      startMember(member, ports);
    }
    List<CompletableFuture<Integer>> exitCodes =
        daemons.stream()
            .map(daemon -> CompletableFuture.supplyAsync(() -> runDaemon(daemon)))
            .toList();
    boolean leaderElected =
        leaderPromoted.await(ELECTION_WAIT_TIMEOUT.toSeconds(), TimeUnit.SECONDS);
    daemons.forEach(DaemonRunner::requestStop);
    exitCodes.forEach(CompletableFuture::join);
    return leaderElected;
  }

  private static List<Integer> findFreePorts() throws IOException {
    try (ServerSocket one = new ServerSocket(0, 1, InetAddress.getLoopbackAddress());
        ServerSocket other = new ServerSocket(0, 1, InetAddress.getLoopbackAddress())) {
      return List.of(one.getLocalPort(), other.getLocalPort());
    }
  }

  private void startMember(String member, List<Integer> ports)
      throws IOException, SettingsException {
    Path memberDirectory = Files.createDirectory(directory.resolve(member));
    String config =
        """
        ssyncd {
          node = %1$s
          data-dir = "%2$s/%1$s/data"
          control { socket = "%2$s/%1$s/ssyncd.sock" }
          cluster {
            tls { certificate = "%2$s/%1$s.crt", key = "%2$s/%1$s.key", ca = "%2$s/ca.crt" }
            members { a { address = "127.0.0.1:%3$d" }, b { address = "127.0.0.1:%4$d" } }
          }
          http { socket-dir = "%2$s/%1$s" }
          haproxy {
            enabled = %5$b, name = haproxy
            peer = "%2$s/%1$s/peers.sock", admin-socket = "%2$s/%1$s/admin.sock"
          }
          recent { enabled = false }
          metrics { listen = off }
        }
        """
            .formatted(member, directory, ports.get(0), ports.get(1), withHaproxy);
    Path file = Files.writeString(memberDirectory.resolve("ssyncd.conf"), config);
    Settings settings = SettingsFile.read(file);
    Main.printCheckResult(settings, file);
    daemons.add(
        new DaemonRunner(
            settings,
            FilePermissionMonitor.forDaemon(settings, file),
            /* setsProcessName= */ false,
            this::onNodeChange));
  }

  private static int runDaemon(DaemonRunner daemon) {
    try {
      return daemon.run();
    } catch (IOException | LogRefusedException | InterruptedException e) {
      throw new CompletionException(e);
    }
  }

  private void onNodeChange(NodeChange change) {
    if (change.state() == (withHaproxy ? NodeState.WRITING : NodeState.INGESTING)) {
      leaderPromoted.countDown();
    }
  }
}
