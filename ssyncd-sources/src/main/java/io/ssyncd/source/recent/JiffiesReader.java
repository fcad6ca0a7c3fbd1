package io.ssyncd.source.recent;

import java.io.IOException;

/** A source of the current value of the kernel's jiffies counter. */
interface JiffiesReader {
  /**
   * Reads the counter once.
   *
   * @throws IOException if the source is not readable; the message gives the file and the cause
   */
  Reading read() throws IOException;

  /** Returns the name of the source for log and error messages. */
  String name();

  /**
   * One sample of the jiffies counter.
   *
   * @param sampledAtNanos the {@link System#nanoTime()} just after the counter was read
   * @param jiffies the unsigned counter value
   */
  record Reading(long sampledAtNanos, long jiffies) {}
}
