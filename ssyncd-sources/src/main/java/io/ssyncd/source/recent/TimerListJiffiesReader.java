package io.ssyncd.source.recent;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.channels.ReadableByteChannel;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import org.jspecify.annotations.Nullable;

/**
 * Reads the jiffies counter from {@code /proc/timer_list}. The header contains {@code now at N
 * nsecs}, and each CPU's section ends with {@code jiffies: J} (kernel/time/timer_list.c). Only root
 * can read the file, and many containers mask it. Not thread-safe.
 */
final class TimerListJiffiesReader implements JiffiesReader {
  /**
   * The maximum number of bytes to search for the jiffies value, which follows the first CPU's
   * timers.
   */
  static final int MAX_BYTES = 8 * 1024 * 1024;

  /**
   * The size of the first read of {@code /proc/timer_list}. It is small, so that the kernel
   * generates only the first CPU's section, which includes the jiffies value. A larger read would
   * also generate the sections of other CPUs, which takes 15 ms in an emulated machine.
   */
  static final int FIRST_BYTES = 256;

  private static final int LONGEST_LINE = 256;
  private static final String NOW = "now at ";
  private static final String CPU_PREFIX = "cpu: ";
  private static final String JIFFIES = "jiffies: ";

  private final Path file;
  private final ByteBuffer buffer = ByteBuffer.allocate(16 * 1024);
  private final StringBuilder line = new StringBuilder(LONGEST_LINE);
  private @Nullable Long now;

  /**
   * Whether the parser has reached the first CPU's section of /proc/timer_list. The kernel samples
   * the jiffies counter during the read call that returns the start of this section. The time of
   * that call is therefore the sample time, even if the jiffies line arrives in a later read.
   */
  private boolean cpuSectionSeen;

  private @Nullable Long jiffies;

  TimerListJiffiesReader(Path file) {
    this.file = file;
  }

  @Override
  public String name() {
    return file.toString();
  }

  @Override
  public Reading read() throws IOException {
    try (FileChannel channel = FileChannel.open(file, StandardOpenOption.READ)) {
      return read(channel);
    }
  }

  /** Parses timer_list text from the start of the channel. */
  Reading read(ReadableByteChannel timerListChannel) throws IOException {
    now = null;
    cpuSectionSeen = false;
    jiffies = null;
    line.setLength(0);
    long total = 0;
    long after = 0;
    buffer.clear().limit(FIRST_BYTES);
    while (jiffies == null && total < MAX_BYTES && timerListChannel.read(buffer) > 0) {
      // Note the time right after the read, because the kernel may have just sampled the jiffies
      // counter. A time taken after parsing would be too late, especially on a slow emulated CPU.
      long read = System.nanoTime();
      boolean before = cpuSectionSeen;
      total += buffer.position();
      parseBufferedLines();
      after = before ? after : read;
      buffer.clear();
    }
    Long at = now;
    Long count = jiffies;
    if (at == null || count == null) {
      throw new IOException(
          "cannot find the jiffies counter in "
              + file
              + ": "
              + (at == null ? "no \"now at\"" : "no \"jiffies:\"")
              + " line in "
              + total
              + " bytes");
    }
    // Use the System.nanoTime() from just after the read as the time of the jiffies sample. The
    // "now at" time in timer_list can be far too early, because this thread may be descheduled
    // between the kernel printing that line and sampling the counter.
    return new Reading(after, count);
  }

  private void parseBufferedLines() throws IOException {
    for (int i = 0; i < buffer.position() && jiffies == null; i++) {
      char c = (char) (buffer.get(i) & 0xFF);
      if (c == '\n') {
        parseLine(line);
        line.setLength(0);
      } else if (line.length() < LONGEST_LINE) {
        line.append(c);
      }
    }
  }

  private void parseLine(CharSequence text) throws IOException {
    if (now == null && startsWith(text, NOW)) {
      now = parseNumber(text, NOW.length());
    } else if (startsWith(text, CPU_PREFIX)) {
      cpuSectionSeen = true;
    } else if (startsWith(text, JIFFIES)) {
      jiffies = parseNumber(text, JIFFIES.length());
    }
  }

  private static boolean startsWith(CharSequence text, String word) {
    return text.length() > word.length() && word.contentEquals(text.subSequence(0, word.length()));
  }

  private long parseNumber(CharSequence text, int from) throws IOException {
    byte[] digits =
        text.subSequence(from, text.length()).toString().getBytes(StandardCharsets.ISO_8859_1);
    RecentRowTokenizer cursor = new RecentRowTokenizer();
    cursor.reset(digits, 0, digits.length);
    if (!cursor.tryParseUnsignedDecimal()) {
      throw new IOException("expected a number in this line of " + file + ": " + text);
    }
    return cursor.value;
  }
}
