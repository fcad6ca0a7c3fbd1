package io.ssyncd.log.atomix;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.ssyncd.log.LogConfig;
import io.ssyncd.log.LogRefusedException;
import io.ssyncd.log.atomix.net.Transport;
import io.ssyncd.log.file.AtomicFile;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.BooleanSupplier;

/**
 * Refuses the first start on a directory while a member runs a release before 1.3.0. The operator
 * can then still return to the old release, because no file has changed.
 *
 * <p>Once the member has had a quorum, its starts skip the check, and only reject such a member.
 * Otherwise one forgotten host could keep an upgraded cluster from restarting.
 */
final class FirstStartCheck {
  /** A file in the log's directory. Only its presence counts. */
  private static final String PASSED = "first-start-checked";

  /** Bounds the wait for a stalled DNS lookup, and for a member that is still starting. */
  private static final Duration TIMEOUT = Duration.ofSeconds(8);

  private FirstStartCheck() {}

  static boolean hasPassed(LogConfig config) {
    return Files.exists(config.directory().resolve(PASSED));
  }

  /** Returns a periodic task that ends the checks once this member has had a quorum. */
  static Runnable recordWhen(BooleanSupplier hasQuorum, LogConfig config) {
    AtomicBoolean recorded = new AtomicBoolean(hasPassed(config));
    return () -> {
      if (!recorded.get() && hasQuorum.getAsBoolean()) {
        try {
          // The file needs no flush, because a start without it only repeats the check.
          AtomicFile.replace(
              config.directory().resolve(PASSED),
              config.directory().resolve(PASSED + ".new"),
              "This member has had a quorum with release 2.0.0 or later.\n".getBytes(UTF_8),
              AtomicFile.FsyncMode.NONE);
        } catch (IOException e) {
          throw new UncheckedIOException(e);
        }
        recorded.set(true);
      }
    };
  }

  /**
   * Contacts the other members. Those that are unreachable do not count.
   *
   * @param transport a transport that does not listen; this method stops it
   */
  static void run(LogConfig config, Transport transport) throws LogRefusedException {
    List<String> outdated;
    try {
      transport
          .connectToAll()
          .completeOnTimeout(null, TIMEOUT.toMillis(), TimeUnit.MILLISECONDS)
          .join();
      outdated = transport.outdatedMembers();
    } finally {
      transport.stop(TIMEOUT);
    }
    if (!outdated.isEmpty()) {
      throw new LogRefusedException(
          "The release on %s is older than 1.3.0, and cannot work with this one. No data was changed. Either upgrade all members to 1.3.0 first, one at a time, or %s"
              .formatted(
                  String.join(" and ", outdated),
                  config
                      .audience()
                      .choose(
                          "add the keepalived guard, stop all daemons and upgrade them together."
                              + " See \"From a release before 1.3.0\" in"
                              + " docs/operations/upgrade.md.",
                          "close all members and upgrade them together.")));
    }
  }
}
