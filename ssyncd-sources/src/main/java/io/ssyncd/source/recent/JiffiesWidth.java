package io.ssyncd.source.recent;

/**
 * The bit width of the kernel's jiffies counter ({@code unsigned long}), with the matching
 * wrap-around arithmetic. On a 32-bit kernel the counter first wraps five minutes after boot, so
 * only differences are meaningful.
 */
public enum JiffiesWidth {
  /** A 32-bit kernel, on which jiffies wrap modulo 2^32. */
  BITS_32 {
    @Override
    public long since(long later, long earlier) {
      return (int) (later - earlier);
    }

    @Override
    public long wrap(long jiffies) {
      return jiffies & 0xFFFF_FFFFL;
    }
  },
  BITS_64 {
    @Override
    public long since(long later, long earlier) {
      return later - earlier;
    }

    @Override
    public long wrap(long jiffies) {
      return jiffies;
    }
  };

  /**
   * Returns the number of jiffies from {@code earlier} to {@code later}. The result is negative if
   * {@code later} actually comes first.
   */
  public abstract long since(long later, long earlier);

  /** Truncates a value to the width of the kernel's unsigned counter. */
  public abstract long wrap(long jiffies);

  /**
   * Infers the width of the running kernel from the JVM's architecture. A 64-bit JVM requires a
   * 64-bit kernel.
   */
  public static JiffiesWidth ofThisKernel() {
    String arch = System.getProperty("os.arch", "");
    return arch.contains("64") || arch.equals("s390x") ? BITS_64 : BITS_32;
  }
}
