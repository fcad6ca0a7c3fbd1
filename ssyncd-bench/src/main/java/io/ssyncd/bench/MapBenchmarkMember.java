package io.ssyncd.bench;

import io.ssyncd.embed.ClusterMember;
import io.ssyncd.embed.ClusterUnavailableException;
import io.ssyncd.embed.Codec;
import io.ssyncd.embed.Lease;
import io.ssyncd.embed.ReplicatedMap;
import io.ssyncd.embed.Subscription;
import io.ssyncd.log.LogRefusedException;
import io.ssyncd.log.concurrent.Threads;
import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.io.PrintStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Optional;
import java.util.Queue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Semaphore;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.IntFunction;

/**
 * One member of a {@link MapCluster}, in its own JVM. It answers each line of its standard input
 * with one line, and closes the member at the end of the input.
 */
public final class MapBenchmarkMember {
  /** The response to {@code job} while no job runs on this member. */
  static final String NO_JOB = "none";

  private static final int ACQUISITIONS_IN_FLIGHT = 256;
  private static final int RELEASE_THREADS = 64;
  private static final String LARGE_VALUE = "v".repeat(CatchUpBenchmark.VALUE_BYTES);

  private final ClusterMember member;
  private final ReplicatedMap<String, String> map;
  private final Queue<Lease> held = new ConcurrentLinkedQueue<>();
  private final List<Subscription> jobs = new ArrayList<>();
  private final AtomicLong overwritten = new AtomicLong();

  /** The running job's token and start time. On Linux, all JVMs share {@code nanoTime}'s clock. */
  private volatile String runningJob = NO_JOB;

  private MapBenchmarkMember(ClusterMember member) {
    this.member = member;
    this.map = member.map("bench", Codec.UTF8, Codec.UTF8);
  }

  /** Takes the member's name, its directory, its listen address and the member list. */
  public static void main(String[] args)
      throws IOException, InterruptedException, LogRefusedException {
    PrintStream responses = System.out;
    System.setOut(System.err);
    BufferedReader requests =
        new BufferedReader(new InputStreamReader(System.in, StandardCharsets.UTF_8));
    try (ClusterMember member =
        ClusterMember.builder("bench", args[0])
            .directory(Path.of(args[1]))
            .listen(args[2])
            .members(Arrays.copyOfRange(args, 3, args.length))
            .plainText()
            .start()) {
      MapBenchmarkMember bench = new MapBenchmarkMember(member);
      for (String line = requests.readLine(); line != null; line = requests.readLine()) {
        responses.println(bench.respond(line.split(" ", -1)));
      }
    }
  }

  private Object respond(String[] words) throws IOException, InterruptedException {
    return switch (words[0]) {
      case "leader" -> awaitLeader();
      case "size" -> {
        awaitLeader();
        yield map.size();
      }
      case "catch-up" -> catchUp(Duration.ofSeconds(Long.parseLong(words[1])));
      case "overwritten" -> overwritten.get();
      case "job" -> runningJob;
      case "withdraw" -> withdrawJobs();
      case "release" -> releaseLeases();
      default ->
          runSeries(
              words[0],
              SessionKeyGenerator.withPaddedPrefix(words[1]),
              Integer.parseInt(words[2]),
              Integer.parseInt(words[3]));
    };
  }

  private String awaitLeader() throws InterruptedException {
    return member.awaitLeader(Duration.ofMinutes(1));
  }

  /**
   * Runs {@code COMMAND PREFIX COUNT PARAMETER}. The parameter is the number in flight for writes,
   * the rate for {@code overwrite}, and the time to live in milliseconds for leases.
   */
  private Object runSeries(String command, SessionKeyGenerator keys, int count, int parameter)
      throws IOException, InterruptedException {
    Duration ttl = Duration.ofMillis(parameter);
    return switch (command) {
      case "put" -> measure(count, parameter, i -> map.put(keys.key(i), EtcdRequest.VALUE));
      case "fill" -> measure(count, parameter, i -> map.put(keys.key(i), LARGE_VALUE));
      case "overwrite" -> {
        Threads.startDaemon("writer", () -> overwriteSteadily(keys, count, parameter));
        yield "started";
      }
      case "transact" ->
          measure(count, parameter, i -> createBoth(keys.key(2 * i), keys.key(2 * i + 1)));
      case "cycle" ->
          MapBenchmark.medianMillis(
              count, i -> member.tryAcquire(keys.key(0), ttl).join().orElseThrow().close());
      case "hold" ->
          measure(
              count,
              ACQUISITIONS_IN_FLIGHT,
              i ->
                  member
                      .tryAcquire(keys.key(i), ttl)
                      .thenAccept(lease -> held.add(lease.orElseThrow())));
      case "compete" -> {
        for (int i = 0; i < count; i++) {
          jobs.add(member.runExclusively(keys.key(i), ttl, this::runUntilLost));
        }
        yield jobs.size();
      }
      default -> throw new IllegalArgumentException("There is no command " + command + ".");
    };
  }

  private boolean catchUp(Duration timeout) throws InterruptedException {
    try {
      member.awaitLeader(timeout);
      return true;
    } catch (ClusterUnavailableException e) {
      System.err.println("bench: " + e.getMessage());
      return false;
    }
  }

  /** Runs until the JVM exits. Only committed writes count, so failures show as a lower rate. */
  private void overwriteSteadily(SessionKeyGenerator keys, int count, int perSecond) {
    Schedule schedule = Schedule.perSecond(perSecond);
    try {
      for (int i = 0; ; i++) {
        schedule.awaitDue(i);
        var unused =
            map.put(keys.key(i % count), LARGE_VALUE).thenRun(overwritten::incrementAndGet);
      }
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
  }

  private CompletableFuture<Void> createBoth(String first, String second) {
    return member
        .transaction()
        .ifValue(map, first, Optional.empty())
        .ifValue(map, second, Optional.empty())
        .put(map, first, EtcdRequest.VALUE)
        .put(map, second, EtcdRequest.VALUE)
        .commit()
        .thenAccept(
            applied -> {
              if (!applied) {
                throw new IllegalStateException(
                    "The transaction on " + first + " was not applied.");
              }
            });
  }

  private void runUntilLost(Lease lease) {
    runningJob = lease.token() + " " + System.nanoTime();
    lease.lost().join();
    runningJob = NO_JOB;
  }

  private int withdrawJobs() {
    int count = jobs.size();
    jobs.forEach(Subscription::close);
    jobs.clear();
    return count;
  }

  /** Closes the leases of {@code hold}, and returns how many of them had been lost. */
  private long releaseLeases() {
    long lost = held.stream().filter(lease -> !lease.isValid()).count();
    // Each close waits for a commit, so one thread would need minutes.
    ExecutorService threads = Executors.newFixedThreadPool(RELEASE_THREADS);
    try {
      held.stream()
          .map(lease -> CompletableFuture.runAsync(lease::close, threads))
          .toList()
          .forEach(CompletableFuture::join);
    } finally {
      threads.shutdown();
    }
    held.clear();
    return lost;
  }

  /** Returns the median latency in milliseconds for one write in flight, otherwise the rate. */
  private static double measure(int count, int inFlight, IntFunction<CompletableFuture<?>> write)
      throws IOException, InterruptedException {
    if (inFlight == 1) {
      return MapBenchmark.medianMillis(count, i -> write.apply(i).join());
    }
    Semaphore window = new Semaphore(inFlight);
    CompletableFuture<?>[] writes = new CompletableFuture<?>[count];
    long began = System.nanoTime();
    for (int i = 0; i < count; i++) {
      window.acquire();
      writes[i] = write.apply(i).whenComplete((done, error) -> window.release());
    }
    Arrays.stream(writes).forEach(CompletableFuture::join);
    return count * 1e9 / (System.nanoTime() - began);
  }
}
