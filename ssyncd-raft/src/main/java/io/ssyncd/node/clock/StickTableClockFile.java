package io.ssyncd.node.clock;

import io.ssyncd.log.file.AtomicFile;
import io.ssyncd.node.runtime.MemberRuntime;
import java.io.IOException;
import java.io.InputStream;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.OptionalLong;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Passes the {@link StickTableClock} on to the host's next daemon. The file holds that clock's time
 * at the host's boot, so it is valid for as long as a local HAProxy can have kept its entries.
 */
public record StickTableClockFile(MemberRuntime runtime, Path dataDirectory) {
  private static final String NAME = "stick-clock";
  private static final int BYTES = 2 * Long.BYTES;
  private static final Logger log = LoggerFactory.getLogger(StickTableClockFile.class);

  /** Returns a {@link StickTableClock#aheadMs}, unless the file is damaged or from another boot. */
  public OptionalLong read() {
    try (InputStream in = Files.newInputStream(dataDirectory.resolve(NAME))) {
      byte[] content = Arrays.copyOf(in.readNBytes(BYTES), BYTES);
      long bootMs = ByteBuffer.wrap(content).getLong();
      return Arrays.equals(content, encode(bootMs))
          ? OptionalLong.of(bootMs - unsteppedBootMs())
          : OptionalLong.empty();
    } catch (NoSuchFileException e) {
      return OptionalLong.empty();
    } catch (IOException e) {
      log.warn("Cannot read the stick entries' clock, so the wall clocks apply: {}", e.toString());
      return OptionalLong.empty();
    }
  }

  /** Saves a {@link StickTableClock#aheadMs}. May block on disk I/O. */
  public void write(long aheadMs) {
    Path file = dataDirectory.resolve(NAME);
    try {
      // A full disk must not leave an outdated clock behind.
      Files.deleteIfExists(file);
      byte[] content = encode(unsteppedBootMs() + aheadMs);
      AtomicFile.replace(
          file, file.resolveSibling(NAME + ".next"), content, AtomicFile.FsyncMode.NONE);
    } catch (IOException e) {
      log.warn("Cannot save the stick entries' clock for the next start: {}", e.toString());
    }
  }

  private long unsteppedBootMs() throws IOException {
    return runtime.hostClock().unsteppedMillis() - runtime.uptime().toMillis();
  }

  /** The second number identifies the boot, and serves as a checksum of the first. */
  private byte[] encode(long bootMs) throws IOException {
    return ByteBuffer.allocate(BYTES).putLong(bootMs).putLong(bootMs ^ runtime.bootId()).array();
  }
}
