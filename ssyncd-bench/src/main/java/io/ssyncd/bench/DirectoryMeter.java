package io.ssyncd.bench;

import io.ssyncd.testkit.ExternalCommand;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.UUID;
import java.util.concurrent.TimeUnit;

/**
 * Measures one product that replicates {@link DirectoryTrees}, and records the results as {@code
 * NAME.FIELD}. CPU times include child processes. Member numbers in field names start at 1.
 */
final class DirectoryMeter {
  static final double BYTES_PER_MIB = 1 << 20;

  private static final Duration TIMEOUT = Duration.ofHours(2);
  private static final int CHANGES = 21;
  private static final int IDLE_BEFORE_SECONDS = 10;

  /** Keeps changes out of one batch. The pause grows, so that they hit all phases of a timer. */
  private static final int MIN_PAUSE_MS = 250;

  private static final int PAUSE_STEP_MS = 25;

  /** A product has finished when all its processes use less than this share of one core. */
  private static final double QUIET_CORES = 0.25;

  private static final int QUIET_SECONDS = 2;

  private final String name;
  private final DirectoryReplicator product;
  private final DirectoryTrees trees;
  private final BenchmarkResults results;

  DirectoryMeter(
      String name, DirectoryReplicator product, DirectoryTrees trees, BenchmarkResults results) {
    this.name = name;
    this.product = product;
    this.trees = trees;
    this.results = results;
  }

  private void add(String field, double value) {
    results.add(name + "." + field, value);
  }

  /** Writes the file system's dirty pages, so that the next product's fsync does not have to. */
  static void flush(Path directory) {
    ExternalCommand.run(directory, List.of("sync", "-f", "."), TIMEOUT).assertSuccess();
  }

  /**
   * Starts all members, and waits until they have all files and are quiet.
   *
   * <p>{@code firstCopyS} lasts from the start of the processes until the last file has arrived.
   * {@code firstCopyCpuS} is summed over the members, and lasts until they are quiet. If the trees
   * were not empty at first, only {@code startCpuS} is recorded.
   */
  void start(boolean firstCopy) throws IOException, InterruptedException {
    flush(trees.root(0));
    long start = System.nanoTime();
    startMembers();
    awaitCopy();
    if (firstCopy) {
      add("firstCopyS", LatencyBenchmark.secondsSince(start));
    }
    awaitQuiet();
    add(firstCopy ? "firstCopyCpuS" : "startCpuS", totalCpuSeconds());
  }

  void startMembers() throws IOException {
    for (int member = 0; member < product.writers(); member++) {
      product.start(member);
    }
    for (int member = 0; member < product.writers(); member++) {
      product.awaitReady(member);
    }
  }

  void awaitCopy() throws IOException, InterruptedException {
    await("the first copy", 50, trees::isCopied);
  }

  private void awaitQuiet() throws IOException, InterruptedException {
    await(
        "the end of all work",
        0,
        () -> {
          Period period = new Period();
          TimeUnit.SECONDS.sleep(QUIET_SECONDS);
          return period.totalCores() < QUIET_CORES && !product.isBusy();
        });
  }

  /** Replicates one file of each writer, which proves that all members are connected. */
  void warmUp() throws IOException, InterruptedException {
    for (int member = 0; member < product.writers(); member++) {
      awaitArrival(List.of(new NewFile(member)));
    }
    awaitQuiet();
  }

  /**
   * Lets the writers take turns at creating a file in a random directory. {@code visibleP50Ms} and
   * {@code visibleMaxMs} last until both other members have it. Then records {@code
   * idleCpuPercentN} for this product and for the others, which run at the same time.
   *
   * <p>{@code changeCpuS} is the CPU time for one file above the idle load, summed over the
   * members. A young JVM's idle load falls, so it is measured before and after the changes. {@code
   * changeCpuS} subtracts the lower load, and {@code changeCpuAtLeastS} the higher one.
   */
  void measureChangesAndIdleLoad(int idleSeconds, DirectoryMeter... others)
      throws IOException, InterruptedException {
    Period before = new Period();
    TimeUnit.SECONDS.sleep(Math.min(idleSeconds, IDLE_BEFORE_SECONDS));
    double idleBefore = before.totalCores();

    long[] delays = new long[CHANGES];
    Period changes = new Period();
    for (int i = 0; i < CHANGES; i++) {
      NewFile file = new NewFile(i % product.writers());
      delays[i] = awaitArrival(List.of(file))[0] - file.writtenNanos;
      Thread.sleep(MIN_PAUSE_MS + (long) i * PAUSE_STEP_MS);
    }
    TimeUnit.SECONDS.sleep(QUIET_SECONDS);
    double busy = changes.totalCores();
    double secondsPerChange = LatencyBenchmark.secondsSince(changes.start) / CHANGES;
    add("visibleP50Ms", new LatencySamples(delays).percentileMs(50));
    add("visibleMaxMs", new LatencySamples(delays).percentileMs(100));

    Period after = new Period();
    List<Period> idle = new ArrayList<>(List.of(after));
    for (DirectoryMeter other : others) {
      idle.add(other.new Period());
    }
    TimeUnit.SECONDS.sleep(idleSeconds);
    double idleAfter = after.totalCores();
    for (Period period : idle) {
      period.recordAsIdle();
    }
    add("changeCpuS", (busy - Math.min(idleBefore, idleAfter)) * secondsPerChange);
    add("changeCpuAtLeastS", (busy - Math.max(idleBefore, idleAfter)) * secondsPerChange);
  }

  /** Measures the members' load, in cores, since its creation. */
  private final class Period {
    private final double[] before = cpuSeconds();
    private final long start = System.nanoTime();

    Period() throws IOException {}

    double totalCores() throws IOException {
      double used = totalCpuSeconds() - Arrays.stream(before).sum();
      return used / LatencyBenchmark.secondsSince(start);
    }

    void recordAsIdle() throws IOException {
      double[] after = cpuSeconds();
      double seconds = LatencyBenchmark.secondsSince(start);
      for (int member = 0; member < after.length; member++) {
        add("idleCpuPercent" + (member + 1), (after[member] - before[member]) / seconds * 100);
      }
    }
  }

  /** Records {@code residentMibN} and {@code peakResidentMibN}, without child processes. */
  void measureMemory() throws IOException {
    for (int member = 0; member < product.writers(); member++) {
      Path status = Path.of("/proc", Long.toString(product.pid(member)), "status");
      add("residentMib" + (member + 1), ProcessCounters.readField(status, "VmRSS:") / 1024.0);
      add("peakResidentMib" + (member + 1), ProcessCounters.readField(status, "VmHWM:") / 1024.0);
    }
  }

  /**
   * Restarts one writer. {@code restartS} lasts from the start of its process until a file that was
   * written there during the stop has reached both other members, but at least until it is ready.
   * {@code restartCpuS} is the new process's CPU time until all members are quiet, and so includes
   * a full scan.
   *
   * <p>{@code readyS} lasts until the member is ready. The other products count as ready at once.
   * The fields {@code afterReady.*} last from then until a file has reached all members. {@code
   * localNewS} and {@code peerNewS} are for files that this member and a peer write at that moment.
   * {@code localOfflineS} and {@code peerOfflineS} are for files that they wrote during the stop.
   */
  void measureRestart(int round) throws IOException, InterruptedException {
    int member = round % product.writers();
    int peer = (member + 1) % product.writers();
    List<Integer> writers = peer == member ? List.of(member) : List.of(member, peer);
    List<NewFile> files = new ArrayList<>();
    product.stop(member);
    for (int writer : writers) {
      files.add(new NewFile(writer));
    }
    long start = System.nanoTime();
    product.start(member);
    product.awaitReady(member);
    long ready = System.nanoTime();
    for (int writer : writers) {
      files.add(new NewFile(writer));
    }
    long[] arrivals = awaitArrival(files);
    add("restartS", (arrivals[0] - start) / 1e9);
    add("readyS", (ready - start) / 1e9);
    for (int i = 0; i < arrivals.length; i++) {
      String where = files.get(i).writer == member ? "local" : "peer";
      String when = i < writers.size() ? "OfflineS" : "NewS";
      add("afterReady." + where + when, (arrivals[i] - ready) / 1e9);
    }
    awaitQuiet();
    add("restartCpuS", cpuSeconds()[member]);
  }

  /** A file that the constructor writes into a random directory of one member. */
  private final class NewFile {
    final int writer;
    final long writtenNanos;
    private final String path = trees.randomDirectory() + "/new-" + UUID.randomUUID();
    private final byte[] contents = trees.randomContents();

    NewFile(int writer) throws IOException {
      this.writer = writer;
      // The contents must be new even in trees that an earlier run used, or no transfer is needed.
      byte[] unique = path.getBytes(StandardCharsets.UTF_8);
      System.arraycopy(unique, 0, contents, 0, unique.length);
      Files.write(trees.root(writer).resolve(path), contents);
      writtenNanos = System.nanoTime();
    }

    /** Does not open the writer's file, because a product may wait until it is closed. */
    boolean hasArrived() throws IOException {
      for (int member = 0; member < DirectoryTrees.MEMBERS; member++) {
        Path copy = trees.root(member).resolve(path);
        if (member != writer
            && !(Files.exists(copy) && Arrays.equals(Files.readAllBytes(copy), contents))) {
          return false;
        }
      }
      return true;
    }
  }

  /** Returns the {@link System#nanoTime} at which each file was on all members. */
  private long[] awaitArrival(List<NewFile> files) throws IOException, InterruptedException {
    long[] arrivals = new long[files.size()];
    await(
        "a new file",
        5,
        () -> {
          for (int i = 0; i < arrivals.length; i++) {
            if (arrivals[i] == 0 && files.get(i).hasArrived()) {
              arrivals[i] = System.nanoTime();
            }
          }
          return Arrays.stream(arrivals).allMatch(nanos -> nanos != 0);
        });
    return arrivals;
  }

  private interface Condition {
    boolean holds() throws IOException, InterruptedException;
  }

  /** Polls the condition. Fails at once if a member has exited, and reports long waits. */
  private void await(String what, int pollMs, Condition condition)
      throws IOException, InterruptedException {
    long start = System.nanoTime();
    long nextReport = 30;
    while (!condition.holds()) {
      for (int member = 0; member < product.writers(); member++) {
        long unused = product.pid(member);
      }
      long seconds = (long) LatencyBenchmark.secondsSince(start);
      if (seconds >= nextReport) {
        nextReport += 30;
        String text =
            name + " has waited " + seconds + " s for " + what + ". " + product.describe();
        if (seconds > TIMEOUT.toSeconds()) {
          throw new IOException(text);
        }
        System.err.println("bench: " + text);
      }
      Thread.sleep(pollMs);
    }
  }

  private double totalCpuSeconds() throws IOException {
    return Arrays.stream(cpuSeconds()).sum();
  }

  private double[] cpuSeconds() throws IOException {
    double[] seconds = new double[product.writers()];
    for (int member = 0; member < seconds.length; member++) {
      seconds[member] = ProcessCounters.cpuSecondsWithDescendants(product.pid(member));
    }
    return seconds;
  }
}
