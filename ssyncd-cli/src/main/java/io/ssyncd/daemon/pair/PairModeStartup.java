package io.ssyncd.daemon.pair;

import io.ssyncd.daemon.control.WaitingToJoinHandler;
import io.ssyncd.daemon.control.api.ExitCode;
import io.ssyncd.daemon.control.socket.ControlSocket;
import io.ssyncd.daemon.settings.Settings;
import io.ssyncd.node.internal.Identity;
import io.ssyncd.node.warning.ClusterWarning;
import java.io.IOException;
import java.nio.channels.FileChannel;
import java.nio.channels.FileLock;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.nio.file.attribute.PosixFilePermissions;
import java.security.SecureRandom;
import java.time.Duration;
import java.util.HexFormat;
import java.util.Optional;
import java.util.TreeMap;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;

/**
 * Builds the daemon settings from the command line in pair mode (two members without a
 * configuration file). A new backup member first waits until the master accepts its join request.
 */
public final class PairModeStartup {
  private static final Duration PREVIOUS_DAEMON_TIMEOUT = Duration.ofSeconds(10);

  /**
   * How long a starting daemon waits for the previous daemon to unlock the data directory before
   * pinging that daemon. If the previous daemon still responds, it is not shutting down, and the
   * new daemon fails to start.
   */
  private static final Duration PING_PREVIOUS_DAEMON_AFTER = Duration.ofSeconds(2);

  private static final Duration POLL_INTERVAL = Duration.ofMillis(50);
  private static final Duration JOIN_RETRY_INTERVAL = Duration.ofMillis(500);
  private static final int ID_BYTES = 6;

  private PairModeStartup() {}

  /**
   * Determines this member's settings. On a backup that has never joined the cluster, this method
   * blocks until the master accepts the join request. While blocked, it responds to {@code
   * ssyncdctl} on the control socket.
   *
   * @param onControlSocketReady called once a backup that is waiting to join has opened its control
   *     socket
   * @return the settings, or empty if a quit command arrived before the backup could join
   * @throws PairModeStartupException if the options or the data directory do not allow the member
   *     to start
   */
  public static Optional<Settings> prepareToCreateOrJoinCluster(
      PairModeOptions options, Runnable onControlSocketReady)
      throws PairModeStartupException, InterruptedException {
    awaitPreviousDaemonExit(options);
    PairModeMemberConfig node = PairModeMemberConfig.of(options);
    if (node.master().isEmpty()) {
      return Optional.of(prepareNewCluster(node));
    }
    PairModeBackupStartup start = new PairModeBackupStartup(node, node.master().get());
    Optional<Settings> known = start.loadSettingsIfAlreadyJoined();
    return known.isPresent() ? known : joinMasterWithRetries(options, start, onControlSocketReady);
  }

  /**
   * Waits for the previous daemon to release the data directory. Scripts start a new daemon right
   * after the quit command, while the previous daemon may still be shutting down.
   */
  private static void awaitPreviousDaemonExit(PairModeOptions options)
      throws PairModeStartupException, InterruptedException {
    Path lock = options.dataDir().resolve("lock");
    long began = System.nanoTime();
    while (isLocked(lock)) {
      long waited = System.nanoTime() - began;
      boolean stillRunning =
          waited >= PING_PREVIOUS_DAEMON_AFTER.toNanos()
              && OneShotControlClient.send(options.controlSocketPath(), "ping").isPresent();
      if (stillRunning || waited >= PREVIOUS_DAEMON_TIMEOUT.toNanos()) {
        throw new PairModeStartupException(
            ExitCode.TRY_AGAIN,
            "The data directory "
                + options.dataDir()
                + " is in use by another daemon. Stop that daemon with ssyncdctl quit.");
      }
      Thread.sleep(POLL_INTERVAL.toMillis());
    }
  }

  private static boolean isLocked(Path lockFile) {
    if (!Files.exists(lockFile)) {
      return false;
    }
    try (FileChannel channel = FileChannel.open(lockFile, StandardOpenOption.WRITE)) {
      FileLock free = channel.tryLock();
      return free == null;
    } catch (IOException e) {
      // If the lock file cannot be checked, treat the data directory as unlocked. Opening the data
      // directory will report the I/O error later.
      return false;
    }
  }

  private static Optional<Settings> joinMasterWithRetries(
      PairModeOptions options, PairModeBackupStartup backupStartup, Runnable onControlSocketReady)
      throws PairModeStartupException, InterruptedException {
    CountDownLatch quit = new CountDownLatch(1);
    try (ControlSocket control =
        new ControlSocket(
            options.controlSocketPath(),
            PosixFilePermissions.fromString("rw-rw----"),
            Optional.empty(),
            new WaitingToJoinHandler(
                LocalHostInfo.defaultMemberName(),
                null,
                ClusterWarning.NOT_A_MEMBER.code(),
                backupStartup::waitingForMasterMessage,
                quit::countDown))) {
      control.start();
      onControlSocketReady.run();
      do {
        Optional<Settings> settings = backupStartup.tryJoin();
        if (settings.isPresent()) {
          return settings;
        }
      } while (!quit.await(JOIN_RETRY_INTERVAL.toMillis(), TimeUnit.MILLISECONDS));
      return Optional.empty();
    } catch (IOException e) {
      throw new PairModeStartupException(ExitCode.CONFIGURATION, String.valueOf(e.getMessage()), e);
    }
  }

  /**
   * Implements {@code ssyncd -M}, which starts a new single-member cluster that a second host can
   * join as a backup. If this host belonged to a cluster before, its data is kept. The new cluster
   * gets a new random name, so that members of the previous cluster are rejected.
   */
  private static Settings prepareNewCluster(PairModeMemberConfig memberConfig)
      throws PairModeStartupException {
    String cluster = randomClusterName();
    String name =
        memberConfig.identity().map(Identity::member).orElseGet(LocalHostInfo::defaultMemberName);
    Settings settings = memberConfig.settingsForNewCluster(cluster, name);
    memberConfig
        .savedOptions()
        .withCluster(new Identity(cluster, name), new TreeMap<>())
        .write(memberConfig.options().dataDir());
    return settings;
  }

  static boolean isGeneratedClusterName(String cluster) {
    return cluster.matches("pair-[0-9a-f]{" + 2 * ID_BYTES + "}");
  }

  private static String randomClusterName() {
    byte[] id = new byte[ID_BYTES];
    new SecureRandom().nextBytes(id);
    return "pair-" + HexFormat.of().formatHex(id);
  }
}
