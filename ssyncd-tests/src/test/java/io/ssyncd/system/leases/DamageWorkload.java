package io.ssyncd.system.leases;

import static java.nio.charset.StandardCharsets.UTF_8;

import ch.qos.logback.classic.Level;
import ch.qos.logback.classic.LoggerContext;
import io.ssyncd.embed.ClusterMember;
import io.ssyncd.embed.ClusterUnavailableException;
import io.ssyncd.embed.Codec;
import io.ssyncd.embed.Lease;
import io.ssyncd.embed.MemberInternals;
import io.ssyncd.embed.ReplicatedMap;
import io.ssyncd.embed.WriteFailedException;
import io.ssyncd.log.LogConfig;
import io.ssyncd.log.LogRefusedException;
import io.ssyncd.log.LogUnavailableException;
import io.ssyncd.log.internal.LogMember;
import io.ssyncd.system.leases.LeaseHistory.Event;
import io.ssyncd.system.leases.LeaseHistory.Invariant;
import io.ssyncd.system.leases.LeaseHistory.Outcome;
import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Random;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import java.util.zip.CRC32;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The program in each JVM of {@link RandomDamageTest}: one member, and one client that makes the
 * calls of {@link LeaseWorkload} at a low rate. It may use only the API of release 1.2.0.
 *
 * <p>A running member replies to a command with 1, or with 0 if the cluster was unavailable. The
 * commands {@code wake} and {@code close} have no reply.
 */
final class DamageWorkload {
  /** The records that describe the member, and are no part of the {@link LeaseHistory}. */
  enum Notice {
    /** Whether the member leads, its snapshot index, and the voters. */
    STATUS,
    /** The time after which the client made a read and a write, and got a lease. */
    PROGRESS,
    /** The message with which the member refused a read because of its own state. */
    NOT_SERVING,
    /** The message with which the member halted or refused to start. */
    HALTED,
    /** The last record of a run after which the JVM can start the member again. */
    CLOSED
  }

  /** The port of the proxies. The members listen on the next one. */
  static final int PORT = 7777;

  private static final Logger log = LoggerFactory.getLogger(DamageWorkload.class);
  private static final Duration ATTEMPT = Duration.ofSeconds(5);
  private static final String COUNTER = "counter";
  private static final int LEASES = 8;
  private static final int MAX_FENCED_WRITES = 2;
  private static final long IDLE_MS_PER_PEER = 200;

  /** Together, these values fill more than one log segment. */
  private static final int BALLAST_VALUES = 36;

  private static final int BALLAST_BYTES = 32 * 1024;

  private final ClusterMember member;
  private final HistoryFile.Writer history;
  private final LeaseWorkload calls;
  private final ReplicatedMap<String, Long> counter;
  private final ReplicatedMap<String, byte[]> ballast;
  private final Random random;

  /** Held by the client during its calls, and by the main thread while the client is paused. */
  private final Semaphore turn = new Semaphore(1, /* fair= */ true);

  /** Ends the client's idle time when the test waits for progress. */
  private final Semaphore wakeUps = new Semaphore(0);

  private volatile boolean closing;
  private boolean watching;
  private String status = "";

  private interface Step {
    void run() throws InterruptedException;
  }

  private DamageWorkload(ClusterMember member, HistoryFile.Writer history, long run, long seed) {
    this.member = member;
    this.history = history;
    this.calls = new LeaseWorkload(member, history, run);
    this.counter = member.map(COUNTER, Codec.UTF8, Codec.LONG);
    this.ballast = member.map("ballast", Codec.UTF8, Codec.BYTES);
    this.random = new Random(seed);
  }

  /** Member nK has the address 127.0.1.K. */
  static String host(String name) {
    return "127.0.1." + name.substring(1);
  }

  /**
   * The arguments are the member's name and data directory. A JVM can run the member several times,
   * because warming up a new JVM is most of a round's cost.
   */
  public static void main(String[] args) throws Exception {
    // Parsing a configuration file would slow down every start.
    LoggerContext loggers = (LoggerContext) LoggerFactory.getILoggerFactory();
    loggers.getLogger(Logger.ROOT_LOGGER_NAME).setLevel(Level.WARN);
    loggers.getLogger("io.ssyncd").setLevel(Level.INFO);
    Thread.currentThread().setUncaughtExceptionHandler((thread, e) -> LeaseWorkload.exit(e));
    BufferedReader input = new BufferedReader(new InputStreamReader(System.in, UTF_8));
    for (String line; (line = input.readLine()) != null && !line.equals("exit"); ) {
      // Any other command was meant for a member that has refused to start.
      if (line.startsWith("start ")) {
        runMember(args[0], Path.of(args[1]), line.split(" ", 5), input);
      }
    }
    System.exit(0);
  }

  /** The words after "start" are the run number, the seed, all names and the history file. */
  private static void runMember(String name, Path directory, String[] words, BufferedReader input)
      throws IOException, InterruptedException {
    log.info("Run {} begins.", words[1]);
    HistoryFile.Writer history = new HistoryFile.Writer(Path.of(words[4]));
    try {
      ClusterMember member =
          ClusterMember.builder("damage", name)
              .members(
                  Stream.of(words[3].split(","))
                      .map(each -> each + "=" + host(each) + ":" + PORT)
                      .toArray(String[]::new))
              .listen(host(name) + ":" + (PORT + 1))
              .directory(directory)
              .plainText()
              .start();
      new DamageWorkload(member, history, Long.parseLong(words[1]), Long.parseLong(words[2]))
          .runUntilClosed(input);
    } catch (LogRefusedException e) {
      log.error("The member refused to start.", e);
      history.record(Notice.HALTED, e);
    }
    history.record(Notice.CLOSED, name);
  }

  private void runUntilClosed(BufferedReader input) throws IOException, InterruptedException {
    var unused = member.node().halted().thenAccept(this::onHalt);
    // A member serves its stored state before it reaches a leader.
    attempt(this::checkLocalValues);
    Thread reporter = repeat(this::reportStatus);
    Thread client = repeat(this::takeTurn);
    for (String line; (line = input.readLine()) != null && !line.equals("close"); ) {
      String[] words = line.split(" ");
      if (line.equals("wake")) {
        wakeUps.release();
      } else {
        history.record(Event.REPLY, attempt(() -> execute(words)) ? 1 : 0);
      }
    }
    closing = true;
    member.close();
    turn.release();
    wakeUps.release();
    reporter.join();
    client.join();
  }

  /** The manual requires a new process after a halt. */
  private void onHalt(String reason) {
    history.record(Notice.HALTED, reason);
    Runtime.getRuntime().halt(1);
  }

  private Thread repeat(Step step) {
    Thread thread =
        new Thread(
            () -> {
              try {
                while (!closing) {
                  attempt(step);
                  TimeUnit.MILLISECONDS.sleep(50);
                }
              } catch (InterruptedException | RuntimeException | Error e) {
                LeaseWorkload.exit(e);
              }
            });
    thread.start();
    return thread;
  }

  /** Returns false if the step failed in one of the documented ways. */
  private boolean attempt(Step step) throws InterruptedException {
    try {
      step.run();
      return true;
    } catch (RuntimeException e) {
      Throwable cause = e instanceof CompletionException ? e.getCause() : e;
      if (cause instanceof IllegalStateException) {
        history.record(Notice.NOT_SERVING, cause);
      } else if (!(cause instanceof ClusterUnavailableException
          || cause instanceof WriteFailedException
          || cause instanceof LogUnavailableException)) {
        throw e;
      }
      log.info("A call failed: {}", String.valueOf(cause));
      return false;
    }
  }

  private void execute(String[] words) throws InterruptedException {
    switch (words[0]) {
      case "fill-segment" -> writeBallast();
      case "snapshot" -> MemberInternals.takeSnapshot(member);
      case "add" ->
          member
              .node()
              .addMember(words[1], new LogConfig.MemberAddress(host(words[1]), PORT))
              .join();
      case "remove" -> remove(words[1]);
      case "pause" -> turn.acquire();
      case "resume" -> turn.release();
      // A successful read settles this member's unknown outcomes.
      case "settle" -> member.awaitLeader(ATTEMPT);
      case "report" -> {
        calls.report();
        checkLocalValues();
        ballast.forEach(
            entry ->
                history.record(
                    Event.FINAL_ENTRY, "ballast", entry.getKey(), checksum(entry.getValue())));
      }
      default -> throw new IllegalArgumentException(words[0]);
    }
  }

  /**
   * An earlier attempt may have succeeded. Without force, a briefly slow voter would be an error.
   */
  private void remove(String name) throws InterruptedException {
    member.awaitLeader(ATTEMPT);
    if (MemberInternals.members(member).stream().anyMatch(other -> other.name().equals(name))) {
      member.node().removeMember(name, /* force= */ true).join();
    }
  }

  private void reportStatus() {
    MemberInternals.allowInferredCommits(member);
    String now =
        member.leadership().isLocal()
            + " "
            + member.node().logFigures().snapshotIndex()
            + " "
            + MemberInternals.members(member).stream()
                .filter(LogMember::voter)
                .map(LogMember::name)
                .collect(Collectors.joining(" "));
    if (!now.equals(status)) {
      status = now;
      history.record(Notice.STATUS, now);
    }
  }

  private void takeTurn() throws InterruptedException {
    if (!watching) {
      member.awaitLeader(ATTEMPT);
      calls.watchMaps();
      watching = true;
    }
    turn.acquire();
    try {
      wakeUps.drainPermits();
      long began = System.nanoTime();
      CompletableFuture<Outcome> transfer = calls.transfer(random);
      String name = "shared-" + random.nextInt(LEASES);
      Optional<Lease> lease = calls.acquire(name);
      lease.ifPresent(held -> calls.writeAndRelease(name, held, random, MAX_FENCED_WRITES));
      boolean written = transfer.join() == Outcome.APPLIED;
      incrementCounter();
      if (written && lease.isPresent()) {
        history.record(Notice.PROGRESS, began);
      } else {
        wakeUps.release();
      }
    } finally {
      turn.release();
    }
    calls.sumAccounts();
    int peers = MemberInternals.members(member).size() - 1;
    boolean unused = wakeUps.tryAcquire(IDLE_MS_PER_PEER * peers, TimeUnit.MILLISECONDS);
  }

  private void incrementCounter() {
    long called = System.nanoTime();
    long value = counter.getLatest(COUNTER).join().orElse(0L);
    history.record(Event.COUNT, value, false, called, System.nanoTime());
    CompletableFuture<Boolean> increment =
        member
            .transaction()
            .ifValue(counter, COUNTER, value == 0 ? Optional.empty() : Optional.of(value))
            .put(counter, COUNTER, value + 1)
            .commit();
    if (increment.join()) {
      history.record(Event.COUNT, value + 1, true, called, System.nanoTime());
    }
  }

  /** Each value starts with the checksum of its other bytes. */
  private void writeBallast() {
    List<CompletableFuture<?>> writes = new ArrayList<>();
    for (int key = 0; key < BALLAST_VALUES; key++) {
      byte[] value = new byte[BALLAST_BYTES];
      random.nextBytes(value);
      ByteBuffer.wrap(value).putLong(checksum(value));
      writes.add(ballast.put(Integer.toString(key), value));
    }
    CompletableFuture.allOf(writes.toArray(CompletableFuture<?>[]::new)).join();
  }

  private void checkLocalValues() throws InterruptedException {
    calls.sumAccounts();
    for (Map.Entry<String, byte[]> entry : ballast) {
      byte[] value = entry.getValue();
      if (value.length != BALLAST_BYTES || ByteBuffer.wrap(value).getLong() != checksum(value)) {
        history.record(Event.VIOLATION, Invariant.VALUES_ARE_INTACT, entry.getKey(), "was altered");
      }
    }
  }

  private static long checksum(byte[] value) {
    CRC32 crc = new CRC32();
    crc.update(value, Long.BYTES, value.length - Long.BYTES);
    return crc.getValue();
  }
}
