package io.ssyncd.system.leases;

import static java.nio.charset.StandardCharsets.UTF_8;
import static java.util.concurrent.TimeUnit.MILLISECONDS;
import static java.util.concurrent.TimeUnit.SECONDS;

import io.ssyncd.embed.ClusterMember;
import io.ssyncd.embed.Codec;
import io.ssyncd.embed.Lease;
import io.ssyncd.embed.MapChange;
import io.ssyncd.embed.MemberInternals;
import io.ssyncd.embed.NotAppliedException;
import io.ssyncd.embed.OutcomeUnknownException;
import io.ssyncd.embed.ReplicatedMap;
import io.ssyncd.embed.Transaction;
import io.ssyncd.system.leases.LeaseHistory.Event;
import io.ssyncd.system.leases.LeaseHistory.Invariant;
import io.ssyncd.system.leases.LeaseHistory.Outcome;
import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Random;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Supplier;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The program in each JVM of {@link RandomLeaseFaultsTest}: one member with default settings, and
 * its clients. It records their calls for {@link LeaseHistory}, and reads commands from its input.
 *
 * <p>Each member keeps a <em>home lease</em> for as long as it can, so that every fault hits a
 * holder. The other members keep trying to take that lease.
 */
final class LeaseWorkload {
  static final List<String> MEMBERS = List.of("n1", "n2", "n3");
  static final Duration TIME_TO_LIVE = Duration.ofSeconds(2);
  static final String ACCOUNTS = "accounts";

  /** Every transaction adds its ID to this map, which reveals the unknown outcomes at the end. */
  static final String MARKERS = "markers";

  /** Holds the token of each lease's last fenced write, and {@link #LAST_TRANSACTION}. */
  private static final String REGISTERS = "registers";

  /** Every transaction writes its ID here, so a watcher sees the ID again if it is reapplied. */
  private static final String LAST_TRANSACTION = "last";

  private static final Logger log = LoggerFactory.getLogger(LeaseWorkload.class);
  private static final int ACCOUNT_COUNT = 1024;
  private static final int SHARED_LEASES = 16;
  private static final int LEASE_CLIENTS = 5;
  private static final int MAX_CONCURRENT_FENCED_WRITES = 16;
  private static final int MAX_CONCURRENT_TRANSFERS = 128;
  private static final long IDS_PER_RUN = 1_000_000_000;

  /** A mistake of the clients that looks like a fault of the library. */
  enum PlantedFault {
    COMMIT_TWICE(Invariant.AT_MOST_ONCE),
    OMIT_FENCE(Invariant.NO_STALE_WRITE),
    OMIT_CREDIT(Invariant.SUM_IS_KEPT),
    WRAP_TOKENS(Invariant.TOKENS_INCREASE);

    final Invariant violated;

    PlantedFault(Invariant violated) {
      this.violated = violated;
    }
  }

  private interface Client {
    void runOnce(Random random) throws InterruptedException;
  }

  private final ClusterMember member;
  private final HistoryFile.Writer history;
  private final AtomicLong lastId;
  private final Set<PlantedFault> planted = ConcurrentHashMap.newKeySet();
  private final Map<String, Map<String, Long>> watched = new ConcurrentHashMap<>();
  private final Set<Long> watchedTransactions = new HashSet<>();
  private final List<Thread> clients = new ArrayList<>();
  private volatile boolean stopped;

  LeaseWorkload(ClusterMember member, HistoryFile.Writer history, long run) {
    this.member = member;
    this.history = history;
    this.lastId = new AtomicLong(run * IDS_PER_RUN);
  }

  /** The arguments are the name, data directory, history file, run number, seed and member list. */
  public static void main(String[] args) throws Exception {
    Thread.setDefaultUncaughtExceptionHandler((thread, error) -> exit(error));
    ClusterMember member =
        ClusterMember.builder("leases", args[0])
            .members(args[5].split(","))
            .directory(Path.of(args[1]))
            .plainText()
            .start();
    var unused = member.node().halted().thenAccept(why -> exit(new AssertionError(why)));
    LeaseWorkload workload =
        new LeaseWorkload(
            member, new HistoryFile.Writer(Path.of(args[2])), Long.parseLong(args[3]));
    workload.start(new Random(Long.parseLong(args[4])));
    BufferedReader input = new BufferedReader(new InputStreamReader(System.in, UTF_8));
    for (String line = input.readLine(); line != null; line = input.readLine()) {
      workload.record(Event.REPLY, workload.execute(line));
    }
    System.exit(0);
  }

  static void exit(Throwable error) {
    log.error("The workload has failed, so its JVM exits.", error);
    Runtime.getRuntime().halt(1);
  }

  static String homeLease(String member) {
    return "home-" + member;
  }

  void watchMaps() {
    for (String name : List.of(ACCOUNTS, MARKERS, REGISTERS)) {
      watched.put(name, new ConcurrentHashMap<>());
      var unused = map(name).watch(change -> onChange(name, change));
    }
  }

  private void start(Random seeds) throws InterruptedException {
    watchMaps();
    var unused =
        member.onLeadershipChange(
            now -> {
              if (now.isLocal()) {
                record(Event.LEADER, now.term());
              }
            });
    member.awaitLeader(Duration.ofMinutes(4));
    startClient(seeds, random -> keepHomeLease());
    startClient(seeds, this::challengeHolder);
    startClient(seeds, random -> sumAccounts());
    startClient(
        seeds, random -> runConcurrently(random, MAX_CONCURRENT_TRANSFERS, () -> transfer(random)));
    for (int i = 0; i < LEASE_CLIENTS; i++) {
      startClient(seeds, random -> holdBriefly("shared-" + random.nextInt(SHARED_LEASES), random));
    }
  }

  private void startClient(Random seeds, Client client) {
    Random random = new Random(seeds.nextLong());
    Thread thread =
        new Thread(
            () -> {
              try {
                while (!stopped) {
                  client.runOnce(random);
                  // Keeps calls that fail at once, without a quorum, from filling the history.
                  MILLISECONDS.sleep(member.leadership().leader().isPresent() ? 1 : 100);
                }
              } catch (InterruptedException e) {
                exit(e);
              }
            });
    clients.add(thread);
    thread.start();
  }

  private long execute(String command) throws InterruptedException {
    switch (command) {
      case "clock" -> {
        return System.currentTimeMillis();
      }
      case "snapshot" -> {
        return MemberInternals.takeSnapshot(member);
      }
      case "stop" -> {
        stopped = true;
        for (Thread client : clients) {
          client.join();
        }
        // A successful read settles this member's unknown outcomes.
        member.awaitLeader(Duration.ofMinutes(1));
      }
      case "report" -> report();
      default -> planted.add(PlantedFault.valueOf(command));
    }
    return 0;
  }

  private void keepHomeLease() throws InterruptedException {
    String name = homeLease(member.name());
    Lease lease = acquire(name).orElse(null);
    if (lease == null) {
      return;
    }
    CompletableFuture<Outcome> write = writeFenced(name, lease);
    long lastValid = Long.MIN_VALUE;
    for (long now = System.nanoTime(); lease.isValid() && !stopped; now = System.nanoTime()) {
      lastValid = now;
      if (write.isDone()) {
        write = writeFenced(name, lease);
      }
      MILLISECONDS.sleep(10);
    }
    record(Event.END, name, token(lease), lastValid, System.nanoTime());
    // Ignores the loss, as a holder does that was paused just after it called isValid.
    for (int decided = 0; decided < 3 && !stopped; ) {
      Outcome outcome = writeFenced(name, lease).join();
      if (outcome == Outcome.APPLIED || outcome == Outcome.REFUSED) {
        decided++;
      } else {
        MILLISECONDS.sleep(100);
      }
    }
    write.join();
    lease.close();
  }

  private void challengeHolder(Random random) throws InterruptedException {
    for (String other : MEMBERS) {
      if (!other.equals(member.name())) {
        holdBriefly(homeLease(other), random);
      }
    }
    MILLISECONDS.sleep(20);
  }

  private void holdBriefly(String name, Random random) {
    acquire(name)
        .ifPresent(lease -> writeAndRelease(name, lease, random, MAX_CONCURRENT_FENCED_WRITES));
  }

  void writeAndRelease(String name, Lease lease, Random random, int maxWrites) {
    runConcurrently(random, maxWrites, () -> writeFenced(name, lease));
    long now = System.nanoTime();
    record(Event.END, name, token(lease), lease.isValid() ? now : Long.MIN_VALUE, Long.MAX_VALUE);
    // This write is in flight during the release.
    CompletableFuture<Outcome> write = writeFenced(name, lease);
    lease.close();
    write.join();
    if (random.nextInt(4) == 0) {
      // The old token must be refused even if its member holds the lease again.
      Optional<Lease> successor = acquire(name);
      writeFenced(name, lease).join();
      successor.ifPresent(Lease::close);
    }
  }

  Optional<Lease> acquire(String name) {
    long called = System.nanoTime();
    try {
      Optional<Lease> lease = member.tryAcquire(name, TIME_TO_LIVE).join();
      long returned = System.nanoTime();
      lease.ifPresentOrElse(
          granted -> record(Event.GRANT, name, token(granted), called, returned),
          () -> record(Event.NO_GRANT, Outcome.REFUSED));
      return lease;
    } catch (CompletionException e) {
      record(Event.NO_GRANT, outcomeOf(e));
      return Optional.empty();
    }
  }

  private long token(Lease lease) {
    return planted.contains(PlantedFault.WRAP_TOKENS) ? lease.token() % 100 : lease.token();
  }

  /** The fence is the only condition, so nothing else can stop a stale or repeated write. */
  private CompletableFuture<Outcome> writeFenced(String name, Lease lease) {
    long id = lastId.incrementAndGet();
    record(Event.FENCED_WRITE, id, name, token(lease), System.nanoTime());
    Transaction write = begin(id).put(map(REGISTERS), name, token(lease));
    return commit(id, planted.contains(PlantedFault.OMIT_FENCE) ? write : write.ifHeld(lease));
  }

  /** An absent account has the balance 0, so the sum is always 0. */
  CompletableFuture<Outcome> transfer(Random random) {
    long id = lastId.incrementAndGet();
    int from = random.nextInt(ACCOUNT_COUNT);
    int to = (from + 1 + random.nextInt(ACCOUNT_COUNT - 1)) % ACCOUNT_COUNT;
    long amount = 1L + random.nextInt(5);
    record(Event.TRANSFER, id, from, to, amount);
    Transaction transfer = begin(id);
    book(transfer, from, -amount);
    if (!planted.contains(PlantedFault.OMIT_CREDIT) || random.nextInt(20) > 0) {
      book(transfer, to, amount);
    }
    return commit(id, transfer)
        .thenCompose(
            outcome ->
                outcome == Outcome.APPLIED && planted.contains(PlantedFault.COMMIT_TWICE)
                    ? commit(id, begin(id))
                    : CompletableFuture.completedFuture(outcome));
  }

  private static void runConcurrently(
      Random random, int maxCalls, Supplier<CompletableFuture<Outcome>> call) {
    Stream.generate(call)
        .limit(1 + random.nextInt(maxCalls))
        .toList()
        .forEach(CompletableFuture::join);
  }

  private void book(Transaction transfer, int account, long amount) {
    ReplicatedMap<String, Long> accounts = map(ACCOUNTS);
    String key = Integer.toString(account);
    Optional<Long> before = accounts.get(key);
    long after = before.orElse(0L) + amount;
    transfer.ifValue(accounts, key, before);
    if (after == 0) {
      transfer.remove(accounts, key);
    } else {
      transfer.put(accounts, key, after);
    }
  }

  void sumAccounts() throws InterruptedException {
    record(Event.SUM, map(ACCOUNTS).stream().mapToLong(Map.Entry::getValue).sum());
    MILLISECONDS.sleep(30);
  }

  private Transaction begin(long id) {
    return member
        .transaction()
        .put(map(MARKERS), Long.toString(id), id)
        .put(map(REGISTERS), LAST_TRANSACTION, id);
  }

  private CompletableFuture<Outcome> commit(long id, Transaction transaction) {
    return transaction
        .commit()
        .thenApply(applied -> applied ? Outcome.APPLIED : Outcome.REFUSED)
        .exceptionally(LeaseWorkload::outcomeOf)
        .thenApply(
            outcome -> {
              record(Event.RESULT, id, outcome);
              return outcome;
            });
  }

  private static Outcome outcomeOf(Throwable wrapped) {
    if (wrapped.getCause() instanceof NotAppliedException) {
      return Outcome.NOT_APPLIED;
    }
    if (!(wrapped.getCause() instanceof OutcomeUnknownException)) {
      exit(wrapped);
    }
    return Outcome.UNKNOWN;
  }

  /** Checks the log order here, because recording every change would triple the history. */
  private void onChange(String map, MapChange<String, Long> change) {
    Map<String, Long> copy = watched.get(map);
    Long after = change.after().orElse(null);
    Long before = after == null ? copy.remove(change.key()) : copy.put(change.key(), after);
    if (!change.before().equals(Optional.ofNullable(before))) {
      record(Event.VIOLATION, Invariant.REPLICAS_AGREE, change, "follows the value", before);
    }
    if (!map.equals(REGISTERS) || after == null) {
      return;
    }
    if (change.key().equals(LAST_TRANSACTION)) {
      if (!watchedTransactions.add(after)) {
        record(Event.VIOLATION, Invariant.AT_MOST_ONCE, "transaction", after, "was applied again");
      }
    } else if (before != null && after < before) {
      record(Event.VIOLATION, Invariant.NO_STALE_WRITE, change, "lowers the token");
    }
  }

  /** Records the final entries. All members must have stopped their clients. */
  void report() throws InterruptedException {
    member.awaitLeader(Duration.ofMinutes(1));
    long deadline = System.nanoTime() + SECONDS.toNanos(20);
    for (String name : watched.keySet()) {
      Map<String, Long> entries =
          map(name).stream().collect(Collectors.toMap(Map.Entry::getKey, Map.Entry::getValue));
      while (!entries.equals(watched.get(name)) && System.nanoTime() - deadline < 0) {
        MILLISECONDS.sleep(50);
      }
      if (!entries.equals(watched.get(name))) {
        record(Event.VIOLATION, Invariant.REPLICAS_AGREE, "watch and stream differ in", name);
      }
      entries.forEach((key, value) -> record(Event.FINAL_ENTRY, name, key, value));
    }
  }

  private ReplicatedMap<String, Long> map(String name) {
    return member.map(name, Codec.UTF8, Codec.LONG);
  }

  private void record(Event event, Object... fields) {
    history.record(event, fields);
  }
}
