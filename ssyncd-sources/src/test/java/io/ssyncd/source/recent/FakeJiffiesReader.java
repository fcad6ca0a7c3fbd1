package io.ssyncd.source.recent;

/** Simulates the kernel's jiffies counter on top of {@link System#nanoTime}. */
final class FakeJiffiesReader implements JiffiesReader {
  private final long tick;
  private final long base;
  private long start = System.nanoTime();
  private int readings;
  private int eventAt = -1;
  private Runnable event = () -> {};

  FakeJiffiesReader(int hz, long base) {
    this.tick = 1_000_000_000L / hz;
    this.base = base;
  }

  /** Returns a counter for a kernel that booted when {@link System#nanoTime} was 0. */
  static FakeJiffiesReader sinceBoot(int hz) {
    return new FakeJiffiesReader(hz, (1L << 32) + Math.round((System.nanoTime() / 1e9 - 300) * hz));
  }

  @Override
  public synchronized Reading read() {
    if (readings++ == eventAt) {
      event.run();
    }
    long now = System.nanoTime();
    return new Reading(now, base + Math.floorDiv(now - start, tick));
  }

  synchronized int readings() {
    return readings;
  }

  /**
   * Schedules an action to run just before the reading that follows the first {@code count}
   * readings.
   */
  synchronized void afterReadings(int count, Runnable what) {
    eventAt = count;
    event = what;
  }

  /** Returns the current value of the counter. */
  long jiffies() {
    return read().jiffies();
  }

  synchronized void jump(long nanos) {
    start += nanos;
  }

  @Override
  public String name() {
    return "steady";
  }
}
