package io.ssyncd.daemon.pair;

import io.ssyncd.daemon.control.ControlSocket;
import io.ssyncd.daemon.control.Exit;
import io.ssyncd.daemon.control.Waiting;
import io.ssyncd.daemon.settings.Settings;
import io.ssyncd.node.warning.WarningCatalogue;
import java.io.IOException;
import java.nio.channels.FileChannel;
import java.nio.channels.FileLock;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.nio.file.attribute.PosixFilePermissions;
import java.time.Duration;
import java.util.Optional;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;

/**
 * Converts the pair mode options into daemon settings. A backup may first have to wait for its
 * master.
 */
public final class PairStart {
  private static final Duration PREDECESSOR = Duration.ofSeconds(10);

  /** A previous daemon that still responds after this time is assumed not to be shutting down. */
  private static final Duration ANSWERS = Duration.ofSeconds(2);

  private static final Duration POLL = Duration.ofMillis(50);
  private static final Duration AGAIN = Duration.ofMillis(500);

  private PairStart() {}

  /**
   * Determines this member's settings. A backup without data blocks until the master accepts its
   * join request, and serves the control socket meanwhile.
   *
   * @param onAnswering called once a waiting backup serves its control socket
   * @return empty if a quit command arrived during the wait
   * @throws StartRefused if the operator must fix something first
   */
  public static Optional<Settings> settings(PairOptions options, Runnable onAnswering)
      throws StartRefused, InterruptedException {
    awaitPredecessor(options);
    PairNode node = PairNode.of(options);
    if (node.master().isEmpty()) {
      return Optional.of(MasterStart.settings(node));
    }
    BackupStart start = new BackupStart(node, node.master().get());
    Optional<Settings> known = start.withData();
    return known.isPresent() ? known : await(options, start, onAnswering);
  }

  /**
   * Waits for the previous daemon to release the data directory. Scripts start a new daemon right
   * after the quit command, while the previous daemon may still be shutting down.
   */
  private static void awaitPredecessor(PairOptions options)
      throws StartRefused, InterruptedException {
    Path lock = options.dataDir().resolve("lock");
    long began = System.nanoTime();
    while (isHeld(lock)) {
      long waited = System.nanoTime() - began;
      boolean stays =
          waited >= ANSWERS.toNanos() && ControlQuestion.ask(options.socket(), "ping").isPresent();
      if (stays || waited >= PREDECESSOR.toNanos()) {
        throw new StartRefused(
            Exit.TRY_AGAIN,
            "The data directory "
                + options.dataDir()
                + " is in use by another daemon. Stop that daemon with ssyncdctl quit.");
      }
      Thread.sleep(POLL.toMillis());
    }
  }

  private static boolean isHeld(Path lock) {
    if (!Files.exists(lock)) {
      return false;
    }
    try (FileChannel channel = FileChannel.open(lock, StandardOpenOption.WRITE)) {
      FileLock free = channel.tryLock();
      return free == null;
    } catch (IOException e) {
      return false; // Ignore the error here, because opening the data directory will report it
                    // later.
    }
  }

  private static Optional<Settings> await(
      PairOptions options, BackupStart start, Runnable onAnswering)
      throws StartRefused, InterruptedException {
    CountDownLatch quit = new CountDownLatch(1);
    try (ControlSocket control =
        new ControlSocket(
            options.socket(),
            PosixFilePermissions.fromString("rw-rw----"),
            Optional.empty(),
            new Waiting(
                HostNetwork.name(),
                null,
                WarningCatalogue.NOT_A_MEMBER.code(),
                start::lastWord,
                quit::countDown))) {
      control.start();
      onAnswering.run();
      do {
        Optional<Settings> settings = start.introduce();
        if (settings.isPresent()) {
          return settings;
        }
      } while (!quit.await(AGAIN.toMillis(), TimeUnit.MILLISECONDS));
      return Optional.empty();
    } catch (IOException e) {
      throw new StartRefused(Exit.CONFIGURATION, String.valueOf(e.getMessage()), e);
    }
  }
}
