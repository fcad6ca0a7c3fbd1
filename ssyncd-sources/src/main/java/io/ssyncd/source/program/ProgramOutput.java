package io.ssyncd.source.program;

import java.io.IOException;
import java.io.InputStream;
import java.nio.charset.StandardCharsets;
import java.util.List;

/** Captures the beginning of a program's output. Further output is read, counted and discarded. */
final class ProgramOutput {
  /** The maximum amount of output that is kept. */
  static final int MAX_BYTES = 4096;

  private final byte[] kept = new byte[MAX_BYTES];
  private final byte[] buffer = new byte[8192];
  private int length;
  private long omittedBytes;

  /** Reads all available bytes without blocking, and returns whether there were any. */
  boolean readAvailableBytes(InputStream from) throws IOException {
    boolean any = false;
    for (int ready = from.available(); ready > 0; ready = from.available()) {
      int read = from.read(buffer, 0, Math.min(ready, buffer.length));
      if (read <= 0) {
        return any;
      }
      any = true;
      int fits = Math.min(read, kept.length - length);
      System.arraycopy(buffer, 0, kept, length, fits);
      length += fits;
      omittedBytes += read - fits;
    }
    return any;
  }

  /**
   * Returns the non-blank output lines with control characters replaced. If the output was
   * truncated, a last line gives the number of omitted bytes.
   */
  List<String> lines() {
    String text = new String(kept, 0, length, StandardCharsets.UTF_8);
    List<String> lines =
        text.lines()
            .map(line -> line.replaceAll("\\p{Cntrl}", "?"))
            .filter(line -> !line.isBlank())
            .collect(java.util.stream.Collectors.toCollection(java.util.ArrayList::new));
    if (omittedBytes > 0) {
      lines.add("(" + omittedBytes + " more bytes of output omitted)");
    }
    return lines;
  }
}
