package io.ssyncd.daemon;

import com.sun.management.HotSpotDiagnosticMXBean;
import com.sun.management.VMOption;
import io.ssyncd.log.concurrent.Threads;
import java.lang.management.ManagementFactory;
import java.lang.ref.Reference;
import java.lang.ref.ReferenceQueue;
import java.lang.ref.WeakReference;
import java.time.Duration;
import java.util.OptionalInt;

/**
 * Keeps a small heap close to its live size. Flags alone cannot do this: low free ratios make a
 * large, growing heap mark almost continuously, and G1 shrinks only in a marking cycle, which a
 * mostly empty heap never starts.
 */
final class SmallHeapTrimmer {
  private static final String MIN_FREE = "MinHeapFreeRatio";
  private static final String MAX_FREE = "MaxHeapFreeRatio";
  private static final Duration TRIM_INTERVAL = Duration.ofSeconds(30);

  private final HotSpotDiagnosticMXBean jvm =
      ManagementFactory.getPlatformMXBean(HotSpotDiagnosticMXBean.class);
  private final VMOption initialMinFree = jvm.getVMOption(MIN_FREE);
  private final VMOption initialMaxFree = jvm.getVMOption(MAX_FREE);

  private SmallHeapTrimmer() {}

  /** Starts a thread that ends with the JVM. */
  static void start() {
    if (ModuleLayer.boot().findModule("jdk.management").isPresent()) {
      Threads.newDaemon("ssyncd-heap", SmallHeapTrimmer::run).start();
    }
  }

  private static void run() {
    try {
      // The start and the first synchronization should not compete with a marking cycle.
      Thread.sleep(TRIM_INTERVAL.toMillis());
      SmallHeapTrimmer trimmer = new SmallHeapTrimmer();
      if (trimmer.hasLauncherDefaults()) {
        trimmer.trimAfterCollections();
      }
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
  }

  /**
   * An operator's own ratios, collector or sizes win. With such sizes or an unknown Java, the
   * launcher keeps G1's adaptive marking threshold, and a tight heap would be marked continuously.
   */
  private boolean hasLauncherDefaults() {
    return initialMinFree.getOrigin() == VMOption.Origin.DEFAULT
        && initialMaxFree.getOrigin() == VMOption.Origin.DEFAULT
        && flag("UseG1GC").equals("true")
        && flag("ExplicitGCInvokesConcurrent").equals("true")
        && flag("G1UseAdaptiveIHOP").equals("false");
  }

  private String flag(String name) {
    return jvm.getVMOption(name).getValue();
  }

  private void trimAfterCollections() throws InterruptedException {
    Runtime heap = Runtime.getRuntime();
    Policy policy = new Policy();
    while (true) {
      long startNanos = System.nanoTime();
      awaitCollection();
      long size = heap.totalMemory();
      policy.onCollection(
          Duration.ofNanos(System.nanoTime() - startNanos), size, size - heap.freeMemory());
      if (policy.freePercent().isEmpty()) {
        setFreeRatios(initialMinFree.getValue(), initialMaxFree.getValue());
        continue;
      }
      String free = String.valueOf(policy.freePercent().getAsInt());
      if (policy.isTrimDue()) {
        // G1 counts old garbage as used, so a minimum could make this cycle enlarge the heap.
        setFreeRatios("0", free);
        System.gc();
        policy.onTrimmed(heap.totalMemory());
      }
      setFreeRatios(free, free);
    }
  }

  /** The JVM rejects a minimum above the maximum, even between two calls. */
  private void setFreeRatios(String min, String max) {
    jvm.setVMOption(MIN_FREE, "0");
    jvm.setVMOption(MAX_FREE, max);
    jvm.setVMOption(MIN_FREE, min);
  }

  /** The timeout covers a reference that a collection promoted instead of clearing it. */
  private static void awaitCollection() throws InterruptedException {
    ReferenceQueue<Object> cleared = new ReferenceQueue<>();
    Reference<Object> reference = new WeakReference<>(new Object(), cleared);
    try {
      Reference<?> unused = cleared.remove(TRIM_INTERVAL.toMillis());
    } finally {
      Reference.reachabilityFence(reference);
    }
  }

  /** Decides how much of the heap stays free, and when to start a marking cycle. */
  static final class Policy {
    private static final int IDLE_FREE_PERCENT = 30;

    /** Leaves room for promoted objects below the launcher's marking threshold of 70%. */
    private static final int BUSY_FREE_PERCENT = 45;

    /**
     * The young generation takes a fifth of the heap, and an idle member allocates less than 1 MB a
     * second. Its collections are therefore at least a second apart for each 5 MB of heap.
     */
    private static final long HEAP_BYTES_PER_IDLE_SECOND = 5 << 20;

    /** The few mixed collections after a marking cycle come quickly even on an idle member. */
    private static final Duration MIN_BUSY_TIME = Duration.ofSeconds(10);

    private static final long MAX_USED_BYTES = 32 << 20;
    private static final long TOLERATED_GROWTH_BYTES = 4 << 20;

    private Duration sinceTrim = TRIM_INTERVAL;
    private Duration sinceIdle = MIN_BUSY_TIME;
    private boolean busy;
    private boolean small;
    private long sizeBytes;

    /** The size that trimming reaches at the current load, or 0 if that is not known yet. */
    private long trimmedBytes;

    void onCollection(Duration sincePrevious, long size, long usedBytes) {
      boolean wasBusy = busy;
      boolean idle =
          sincePrevious.toSeconds()
              >= Math.min(size / HEAP_BYTES_PER_IDLE_SECOND, TRIM_INTERVAL.toSeconds());
      sinceIdle = idle ? Duration.ZERO : sinceIdle.plus(sincePrevious);
      busy = sinceIdle.compareTo(MIN_BUSY_TIME) >= 0;
      small = usedBytes <= MAX_USED_BYTES;
      sizeBytes = size;
      trimmedBytes = wasBusy && !busy ? 0 : Math.min(trimmedBytes, size);
      sinceTrim = sinceTrim.plus(sincePrevious);
    }

    /** Returns empty for a large heap, which keeps G1's own ratios. */
    OptionalInt freePercent() {
      return small
          ? OptionalInt.of(busy ? BUSY_FREE_PERCENT : IDLE_FREE_PERCENT)
          : OptionalInt.empty();
    }

    boolean isTrimDue() {
      return small
          && sizeBytes > trimmedBytes + TOLERATED_GROWTH_BYTES
          && sinceTrim.compareTo(TRIM_INTERVAL) >= 0;
    }

    void onTrimmed(long size) {
      // A cycle leaves its garbage to later collections, so repeat while the heap shrinks.
      trimmedBytes = size < sizeBytes ? 0 : size;
      sinceTrim = Duration.ZERO;
    }
  }
}
