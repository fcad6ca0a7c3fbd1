package io.ssyncd.daemon;

import com.sun.management.HotSpotDiagnosticMXBean;
import com.sun.management.VMOption;
import io.ssyncd.log.concurrent.Threads;
import java.lang.management.ManagementFactory;
import java.lang.ref.Reference;
import java.lang.ref.ReferenceQueue;
import java.lang.ref.WeakReference;
import java.time.Duration;

/**
 * Keeps a small heap close to its live size. Flags alone cannot do this: low free ratios make a
 * large, growing heap mark almost continuously, and G1 shrinks only in a marking cycle, which a
 * mostly empty heap never starts.
 */
final class SmallHeapTrimmer {
  private static final String MIN_FREE = "MinHeapFreeRatio";
  private static final String MAX_FREE = "MaxHeapFreeRatio";
  private static final String FREE_PERCENT = "30";

  /** With less room, G1 would start a marking cycle after every other collection. */
  private static final String BUSY_FREE_PERCENT = "45";

  /** More frequent collections mean that the member is busy. */
  private static final Duration MIN_COLLECTION_INTERVAL = Duration.ofSeconds(8);

  private static final long MAX_USED_BYTES = 32 << 20;
  private static final long TOLERATED_GROWTH_BYTES = 4 << 20;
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

  /** An operator's own ratios, collector or -Xms win. The latter sets both sizes to one value. */
  private boolean hasLauncherDefaults() {
    return initialMinFree.getOrigin() == VMOption.Origin.DEFAULT
        && initialMaxFree.getOrigin() == VMOption.Origin.DEFAULT
        && flag("UseG1GC").equals("true")
        && flag("ExplicitGCInvokesConcurrent").equals("true")
        && !flag("MinHeapSize").equals(flag("InitialHeapSize"));
  }

  private String flag(String name) {
    return jvm.getVMOption(name).getValue();
  }

  private void trimAfterCollections() throws InterruptedException {
    Runtime heap = Runtime.getRuntime();
    long trimmedBytes = 0;
    long nextTrimNanos = System.nanoTime();
    while (true) {
      long startNanos = System.nanoTime();
      awaitCollection();
      boolean busy = System.nanoTime() - startNanos < MIN_COLLECTION_INTERVAL.toNanos();
      long size = heap.totalMemory();
      trimmedBytes = Math.min(trimmedBytes, size);
      // The order of the calls matters, because the JVM rejects a minimum above the maximum.
      if (size - heap.freeMemory() > MAX_USED_BYTES) {
        jvm.setVMOption(MAX_FREE, initialMaxFree.getValue());
        jvm.setVMOption(MIN_FREE, initialMinFree.getValue());
        continue;
      }
      String freePercent = busy ? BUSY_FREE_PERCENT : FREE_PERCENT;
      jvm.setVMOption(MIN_FREE, FREE_PERCENT);
      jvm.setVMOption(MAX_FREE, freePercent);
      jvm.setVMOption(MIN_FREE, freePercent);
      if (size > trimmedBytes + TOLERATED_GROWTH_BYTES && System.nanoTime() - nextTrimNanos >= 0) {
        System.gc();
        // A cycle leaves its garbage to later collections, so repeat while the heap shrinks.
        trimmedBytes = heap.totalMemory() < size ? 0 : heap.totalMemory();
        nextTrimNanos = System.nanoTime() + TRIM_INTERVAL.toNanos();
      }
    }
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
}
