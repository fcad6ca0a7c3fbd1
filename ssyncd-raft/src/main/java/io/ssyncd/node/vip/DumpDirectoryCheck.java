package io.ssyncd.node.vip;

import io.ssyncd.node.runtime.MemberRuntime;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Keeps a slow disk from stalling keepalived, which sends no advertisements while it writes a dump.
 * The daemon first writes to the same directory, and so takes any stall upon its own thread.
 */
final class DumpDirectoryCheck {
  /** Less than one of the examples' advertisement intervals, of which a standby waits three. */
  private static final Duration MAX_WRITE_TIME = Duration.ofMillis(20);

  /** One quick write could fall between two stalls. */
  private static final int QUICK_WRITES = 3;

  private static final int MAX_SLOW_WRITES = 5;
  private static final Duration PAUSE = Duration.ofMillis(25);
  private static final int TYPICAL_DUMP_BYTES = 16 << 10;
  private static final Logger log = LoggerFactory.getLogger(DumpDirectoryCheck.class);

  /** Creates, fills and deletes a file. */
  interface TrialWrite {
    void run() throws IOException, InterruptedException;
  }

  private DumpDirectoryCheck() {}

  /**
   * Returns directly after several quick writes. Blocks for as long as the disk does.
   *
   * @throws IOException if the writes stay slow
   */
  static void awaitQuickWrites(MemberRuntime runtime, Path directory)
      throws IOException, InterruptedException {
    awaitQuickWrites(runtime, directory, () -> writeAndDelete(directory));
  }

  static void awaitQuickWrites(MemberRuntime runtime, Path directory, TrialWrite write)
      throws IOException, InterruptedException {
    int quick = 0;
    int slow = 0;
    while (quick < QUICK_WRITES) {
      runtime.sleep(PAUSE);
      long start = runtime.nanoTime();
      try {
        write.run();
      } catch (IOException e) {
        // The daemon's sandbox may forbid what keepalived can do. A refusal is no stall.
        log.debug("Cannot write to {}, so its speed is unknown.", directory, e);
      }
      if (runtime.nanoTime() - start <= MAX_WRITE_TIME.toNanos()) {
        quick++;
      } else if (++slow < MAX_SLOW_WRITES) {
        quick = 0;
      } else {
        throw new IOException(
            "writes to " + directory + " are so slow that a dump would delay its advertisements");
      }
    }
  }

  private static void writeAndDelete(Path directory) throws IOException {
    Path file = Files.createTempFile(directory, "ssyncd-", ".trial");
    try {
      Files.write(file, new byte[TYPICAL_DUMP_BYTES]);
    } finally {
      Files.delete(file);
    }
  }
}
