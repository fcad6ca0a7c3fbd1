package io.ssyncd.node.base;

import io.ssyncd.log.OwnFiles;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;

/**
 * Whether an operator has taken this node out of service: it votes and keeps up with the others,
 * and neither leads nor has the address. A file in the data directory says so to the next start.
 * Thread-safe.
 */
public final class OutOfService {
  private final Path file;
  private volatile boolean out;

  /** As it was left in that directory. */
  public OutOfService(Path dataDirectory) {
    this.file = dataDirectory.resolve("out-of-service");
    // If a disk error hides the answer, the host may be under maintenance and must not get clients.
    this.out = !Files.notExists(file);
  }

  /** Whether it is out of service. */
  public boolean is() {
    return out;
  }

  /**
   * Takes it out, or puts it back.
   *
   * @throws IOException if the next start could not know; nothing has changed then
   */
  public synchronized void set(boolean wanted) throws IOException {
    if (wanted) {
      OwnFiles.write(file, "until ssyncdctl maintenance off\n");
    } else {
      Files.deleteIfExists(file);
    }
    out = wanted;
  }
}
