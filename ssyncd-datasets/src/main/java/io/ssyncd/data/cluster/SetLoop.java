package io.ssyncd.data.cluster;

import io.ssyncd.data.DataDriver;
import io.ssyncd.data.DataException;
import io.ssyncd.data.DataException.Reason;
import io.ssyncd.data.Generation;
import io.ssyncd.data.Writers;
import io.ssyncd.node.Readiness;
import io.ssyncd.node.WriteOrder;
import java.io.IOException;
import java.time.Duration;
import java.util.Collections;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.TreeMap;
import java.util.concurrent.ArrayBlockingQueue;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Future;
import java.util.concurrent.FutureTask;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.LongAdder;
import java.util.function.BooleanSupplier;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The thread of a set on a balancer: it alone changes the disk, by turns as leader or follower, and
 * for those who ask.
 */
final class SetLoop {
  private static final Logger log = LoggerFactory.getLogger(SetLoop.class);
  private static final Duration RETRY = Duration.ofMillis(500);
  private static final Duration RETRY_MOST = Duration.ofSeconds(10);
  private static final Duration IDLE = Duration.ofMinutes(1);
  private static final Duration HOOKS_MOST = Duration.ofSeconds(30);
  private static final int MOST_WAITING = 256;

  final Follower follower;
  final LongAdder failures = new LongAdder();
  private final String name;
  private final Cluster cluster;
  private final LocalSet local;
  private final Writers writers;
  private final Thread thread;
  private final CopyAge age;
  private final BlockingQueue<FutureTask<?>> waiting = new ArrayBlockingQueue<>(MOST_WAITING);
  private final AtomicBoolean due = new AtomicBoolean(true);
  private volatile @Nullable Term term;
  private volatile @Nullable Exception failure;
  private volatile DataDriver.Facts facts = DataDriver.Facts.UNKNOWN;
  private volatile boolean hasData = true;
  private volatile boolean inspected;
  private volatile boolean ending;

  /** It failed to go live here; until it is live anywhere, or leadership would go round. */
  private volatile boolean unfit;

  /** The epoch in which it went live here; 0 while it is not live. */
  private volatile long liveIn;

  /** The newest epoch whose leader was given the set. */
  private volatile long releasedTo;

  private Duration retry = RETRY;
  private @Nullable Takeover takeover;

  private record Term(long epoch, WriteOrder.Fence fence, CompletableFuture<Void> ready) {}

  SetLoop(Cluster cluster, LocalSet local, Writers writers) {
    this.name = local.name;
    this.cluster = cluster;
    this.local = local;
    this.writers = writers;
    this.age = new CopyAge(cluster.config.every());
    this.follower = new Follower(cluster, local);
    this.thread = new Thread(this::run, "data-" + name);
    thread.setDaemon(true);
  }

  // ---- any thread ----

  void begin() {
    thread.start();
  }

  /** Has a turn made soon. */
  void wake() {
    if (!due.getAndSet(true)) {
      var unused = submit(() -> name);
    }
  }

  /** Done when the set is live here, or is not started. */
  CompletableFuture<Void> promoted(long epoch, WriteOrder.Fence fence) {
    Term now = new Term(epoch, fence, new CompletableFuture<>());
    term = now;
    if (cluster.catalogue(name) == null) {
      now.ready().complete(null);
    }
    wake();
    return now.ready();
  }

  Notice.State state() {
    boolean failing = failure != null;
    boolean live = liveIn != 0;
    return new Notice.State(
        live, failing, failing && !hasData, live && !facts.unreplicated().isEmpty());
  }

  /** Of the last turn; null if it went well. */
  @Nullable Exception failure() {
    return failure;
  }

  DataDriver.Facts facts() {
    return facts;
  }

  /**
   * Returns whether the set could go live here with current data, as of the last turn.
   *
   * @param incomplete whether the live set has data below it that is not replicated
   */
  Readiness readiness(Catalogue catalogue, boolean incomplete) {
    Exception last = failure;
    Readiness copy;
    synchronized (age) {
      copy =
          age.judge(
              catalogue, cluster.self, follower.pulled.sum(), last != null, System.nanoTime());
    }
    if (!hasData) {
      return Readiness.unavailable("this member has no complete replica");
    }
    if (unfit) {
      return Readiness.unavailable(
          "the dataset failed to go live (become the writable copy) on this member");
    }
    if (liveIn == 0 && last != null && DataException.reasonOf(last) == Reason.BUSY) {
      return Readiness.unavailable(
          "the dataset is still in use by a process or a mount (data-busy)");
    }
    if (!catalogue.live().equals(cluster.self)) {
      if (!facts.obstacles().isEmpty() || (last != null && follower.isLivePathBlocked())) {
        return Readiness.unavailable(
            "the dataset would fail to go live (become writable) if this member became leader"
                + " (data-failed)");
      }
      if (incomplete) {
        copy =
            copy.worse(
                Readiness.notReady(
                    "the replica lacks the subvolumes or mounts that are nested in the dataset on "
                        + catalogue.live()
                        + " (data-nested)"));
      }
    }
    return inspected
        ? copy
        : copy.worse(
            Readiness.catchingUp(
                "ssyncd has not yet checked this member's replica of the dataset",
                0,
                Duration.ZERO));
  }

  /** Some leader has it live. */
  void served() {
    unfit = false;
  }

  /** Whether the next leader has yet to ask for what is here. */
  boolean isAwaited() {
    Catalogue catalogue = cluster.catalogue(name);
    return catalogue != null
        && catalogue.live().equals(cluster.self)
        && releasedTo <= catalogue.epoch();
  }

  Future<Generation> start(boolean force) {
    return submit(
        () -> {
          cluster.catchUp();
          Catalogue before = cluster.catalogue(name);
          if (before != null && !force) {
            throw DataException.refused(
                "dataset "
                    + name
                    + " is already started. Use --force to restart replication from this member's"
                    + " data");
          }
          Term now = requireLead();
          local.disk.check();
          local.disk.recover(now.epoch());
          String id = local.disk.adopt(now.epoch());
          Generation first =
              local.first(now.epoch(), before == null ? 0 : before.newest().name().number());
          cluster.commit(
              name,
              before,
              new Catalogue(
                  now.epoch(),
                  cluster.self,
                  id,
                  "started with generation " + first.name(),
                  List.of(first),
                  new TreeMap<>()));
          liveIn = 0;
          wake();
          Generation taken = lead(now, false);
          facts = local.disk.facts();
          return taken;
        });
  }

  Future<SnapshotResult> snapshot() {
    return submit(
        () -> {
          Generation taken = lead(requireLead(), true);
          facts = local.disk.facts(); // what it leaves out is warned of at once
          return new SnapshotResult(taken, !facts.unreplicated().isEmpty());
        });
  }

  Future<Generation> pull() {
    return submit(
        () -> {
          cluster.catchUp();
          Generation newest = cluster.started(name).newest();
          if (cluster.started(name).live().equals(cluster.self)) {
            throw DataException.refused(
                "dataset "
                    + name
                    + " is live on this member (this is the writable copy), so there is nothing to"
                    + " pull");
          }
          wake();
          for (int i = 0; i < 2; i++) { // the first may finish an earlier generation
            local.disk.recover(cluster.epoch());
            Generation holds = follow(true);
            if (holds != null && !newest.isAfter(holds)) {
              return holds;
            }
          }
          throw new IOException(
              "dataset snapshot "
                  + newest.name()
                  + " is not available yet, because the leader has not made the dataset writable or"
                  + " taken a snapshot of it. Try again later");
        });
  }

  Future<List<String>> drop(String aside, boolean dryRun) {
    return submit(
        () -> {
          List<String> gone = local.disk.drop(aside, dryRun);
          facts = local.disk.facts();
          return gone;
        });
  }

  /**
   * See {@link RemoteSet#offer}. A leader commits it first, so that it is kept while it travels.
   */
  Future<Optional<Offered>> offer(
      String member, @Nullable Generation holds, @Nullable Generation wish) {
    return submit(
        () -> {
          Catalogue catalogue = cluster.started(name);
          boolean wished =
              wish != null
                  && wish.isAfter(holds)
                  && catalogue.bases().contains(wish.name())
                  && local.disk.snapshots().contains(wish.snapshot());
          Generation whole =
              wished ? wish : catalogue.newest().isAfter(holds) ? local.whole(catalogue) : null;
          Generation later = whole != null && whole.isAfter(holds) ? whole : null;
          if (catalogue.live().equals(cluster.self) && catalogue.epoch() == cluster.epoch()) {
            cluster.commit(
                name,
                catalogue,
                catalogue.reported(member, holds, later, System.currentTimeMillis()));
          }
          return offered(later);
        });
  }

  /** See {@link RemoteSet#release}. It brings its catalogue: this member may have left the log. */
  Future<Optional<Offered>> release(long epoch, Catalogue catalogue) {
    return submit(
        () -> {
          awaitWriters(() -> epoch < cluster.epoch());
          if (epoch < Math.max(cluster.epoch(), releasedTo)) {
            throw new IOException(
                "the request comes from a former leader; another leader has taken over (the request"
                    + " has epoch "
                    + epoch
                    + ")");
          }
          releasedTo = epoch;
          liveIn = 0;
          local.disk.recover(epoch);
          return offered(local.release(catalogue));
        });
  }

  /** No more turns; questions are still answered. */
  void end() {
    ending = true;
    follower.cancel(Long.MAX_VALUE);
  }

  void close() {
    thread.interrupt();
    waiting.forEach(task -> task.cancel(false));
  }

  private <T> Future<T> submit(Callable<T> work) {
    FutureTask<T> task = new FutureTask<>(work);
    return waiting.offer(task)
        ? task
        : CompletableFuture.failedFuture(
            new IOException(MOST_WAITING + " requests are already pending for dataset " + name));
  }

  // ---- the set's thread ----

  private void run() {
    long nextNanos = System.nanoTime();
    try {
      while (true) {
        if (due.getAndSet(false) || System.nanoTime() - nextNanos >= 0) {
          local.disk.beginStep();
          Duration pause = ending ? IDLE : turn();
          nextNanos = System.nanoTime() + pause.toNanos();
        }
        FutureTask<?> task = waiting.poll(nextNanos - System.nanoTime(), TimeUnit.NANOSECONDS);
        if (task != null) {
          local.disk.beginStep();
          task.run();
        }
      }
    } catch (InterruptedException e) {
      log.debug("Dataset {}: replication has stopped.", name);
    }
  }

  /** Returns when the next one is due. */
  private Duration turn() {
    long epoch = cluster.epoch();
    long began = System.nanoTime();
    try {
      Duration pause = step();
      failure = null;
      retry = RETRY;
      return pause;
    } catch (IOException | RuntimeException e) {
      if (ending || epoch != cluster.epoch()) {
        log.debug(
            "Dataset {}: a leader change or shutdown interrupted the current operation.", name, e);
        return RETRY;
      }
      Exception before = failure;
      if (before == null || !Objects.equals(before.getMessage(), e.getMessage())) {
        log.warn("Dataset {}: {}", name, e.getMessage(), e instanceof IOException ? null : e);
      }
      failure = e;
      failures.increment();
      retry = Collections.min(List.of(retry.multipliedBy(2), RETRY_MOST));
      // Space comes back slowly, and a disk is not to be filled again all the time.
      return DataException.reasonOf(e) == Reason.FULL
          ? RETRY_MOST.plusNanos(System.nanoTime() - began)
          : retry;
    }
  }

  private Duration step() throws IOException {
    if (cluster.catalogue(name) == null) {
      local.disk.check();
      return IDLE;
    }
    try {
      cluster.catchUp();
    } catch (IOException e) {
      log.debug(
          "Dataset {}: replication is paused until there is a quorum.",
          name,
          e); // the node warns of that
      return RETRY;
    }
    look();
    Term now = leading();
    try {
      if (now != null) {
        long began = System.nanoTime();
        lead(now, false);
        // Followers expect one commit per interval. A slow disk still gets a pause.
        Duration every = cluster.config.every();
        return Collections.max(
            List.of(every.minusNanos(System.nanoTime() - began), every.dividedBy(4)));
      }
      Generation holds = follow(false);
      if (holds != null) {
        hasData = true;
      }
      return cluster.link.leads()
              || (holds != null && cluster.started(name).newest().isAfter(holds))
          ? RETRY
          : IDLE;
    } finally {
      facts = local.disk.facts();
    }
  }

  private void look() throws IOException {
    Catalogue catalogue = cluster.started(name);
    try {
      // An idle standby runs no other command that would reveal a missing program or disk.
      if (liveIn == 0 || failure != null) {
        local.disk.check();
      }
      local.disk.recover(catalogue.epoch());
      // What an operator has put in its place while it was live waits for that operator's word.
      String id = catalogue.live().equals(cluster.self) ? local.disk.liveId() : null;
      hasData =
          (id != null && (catalogue.epoch() == cluster.epoch() || id.equals(catalogue.liveId())))
              || local.whole(catalogue) != null;
    } catch (IOException e) {
      hasData = false;
      liveIn = 0;
      throw e;
    } finally {
      inspected = true;
    }
  }

  /** Goes live if that is still to do, and commits how the set is now. */
  private Generation lead(Term now, boolean asked) throws IOException {
    Catalogue catalogue = cluster.started(name);
    if (catalogue.epoch() == now.epoch() && now.ready().isDone() && !local.hasLive(catalogue)) {
      liveIn = 0;
      unfit = local.disk.liveId() == null;
      throw DataException.refused(
          "the live dataset (the writable copy) was deleted or replaced. To replicate the data that"
              + " is now at its path, run ssyncdctl data start "
              + name
              + " --force");
    }
    if (liveIn != now.epoch()) {
      catalogue = takeOver(catalogue, now.epoch());
      log.info("Dataset {} is live (writable) on this member: {}.", name, catalogue.origin());
      liveIn = now.epoch();
      hasData = true;
      writers.live(name);
      now.ready().complete(null);
    } else {
      local.disk.goLive(now.epoch()); // what is written beside an unmounted part is copied nowhere
    }
    if (!asked) {
      local.requireSpace(catalogue, cluster::isReachable);
    }
    Catalogue next =
        catalogue
            .with(local.capture(catalogue, asked))
            .retained(cluster.config, cluster.balancers(), System.currentTimeMillis());
    cluster.commit(name, catalogue, next);
    local.prune(next, next.newest());
    return next.newest();
  }

  private Catalogue takeOver(Catalogue catalogue, long epoch) throws IOException {
    if (takeover == null || !takeover.startsFrom(catalogue)) {
      takeover = new Takeover(cluster, local, follower, catalogue);
    }
    try {
      return takeover.run(epoch);
    } catch (IOException e) {
      if (leading() != null) {
        unfit = true;
      }
      throw e;
    }
  }

  /** Returns what the copy holds; null while the set is live on no other member that leads. */
  private @Nullable Generation follow(boolean asked) throws IOException {
    Catalogue catalogue = cluster.started(name);
    if (catalogue.live().equals(cluster.self)) {
      return null; // and stays live, until a leader asks for it
    }
    if (liveIn != 0) {
      liveIn = 0;
      awaitWriters(cluster.link::leads);
    }
    return catalogue.epoch() == cluster.epoch() ? follower.follow(catalogue, asked) : null;
  }

  private void awaitWriters(BooleanSupplier unless) throws IOException {
    if (!Waits.until(() -> writers.stopped() || unless.getAsBoolean(), HOOKS_MOST)) {
      log.warn(
          "Dataset {}: the hooks did not finish within {} s. Taking the dataset offline anyway.",
          name,
          HOOKS_MOST.toSeconds());
    }
  }

  private Optional<Offered> offered(@Nullable Generation generation) throws IOException {
    return generation == null
        ? Optional.empty()
        : Optional.of(new Offered(generation, local.disk.offer(generation.name())));
  }

  private @Nullable Term leading() {
    Term now = term;
    return now != null && now.fence().holds() && now.epoch() > releasedTo ? now : null;
  }

  private Term requireLead() throws IOException {
    Waits.until(() -> leading() != null || !cluster.link.leads(), RETRY_MOST);
    Term now = leading();
    if (now == null) {
      throw new IOException(
          cluster.self
              + " is not the leader, and a dataset is live (writable) only on the leader. Run the"
              + " command on the leader, or run ssyncdctl switch master first");
    }
    return now;
  }
}
