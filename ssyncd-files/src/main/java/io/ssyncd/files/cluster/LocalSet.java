package io.ssyncd.files.cluster;

import io.ssyncd.files.Hash;
import io.ssyncd.files.LocalTree;
import io.ssyncd.files.Manifest;
import io.ssyncd.files.ManifestCodec;
import io.ssyncd.files.RefusedException;
import io.ssyncd.files.ScanDepth;
import io.ssyncd.files.SetVersion;
import io.ssyncd.files.Withheld;
import io.ssyncd.log.concurrent.Threads;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Runs one file set on this host, on a dedicated thread that is the only one to modify the
 * directory. The thread installs the cluster's versions, publishes local edits, scans the files,
 * and maintains the state that is reported to other members.
 */
final class LocalSet implements AutoCloseable {
  private static final int MOST_WAITING = 64;
  private static final long END_MS = 10_000;

  /**
   * Recording the history of ongoing edits takes at most one part in this many of the thread's
   * time.
   */
  private static final int OBSERVE_SHARE = 5;

  private static final Logger log = LoggerFactory.getLogger(LocalSet.class);

  private final String name;
  private final LocalTree tree;
  private final Shared shared;
  private final MemberSteps steps;
  private final Publishing publishing;
  private final Edits edits;
  private final DisplacedCopies copies;
  private final SetMemory memory;
  private final Agreement agreement;
  private final BlockingQueue<Runnable> tasks = new LinkedBlockingQueue<>();
  private final AtomicBoolean wakePending = new AtomicBoolean();
  private final Thread thread;

  private Setup setup;
  private @Nullable Hash digest;
  private @Nullable Hash read;
  private long readMs;
  private boolean whole;
  private boolean compared;
  private long looked = -1;
  private long observeNanos = System.nanoTime();
  private volatile boolean changed;
  private volatile String unreadable = "";
  private volatile boolean gone;
  private volatile MemberState state;
  private volatile boolean ended;
  private volatile boolean over;
  private volatile @Nullable Runnable replacement;
  private volatile List<Path> aside = List.of();

  /** Creates the worker. It neither runs nor accesses the disk before {@link #start}. */
  LocalSet(LocalTree tree, SetMemory memory, Shared shared, Agreement agreement) {
    this.name = tree.set().name();
    this.tree = tree;
    this.shared = shared;
    Proposals proposals = new Proposals(shared.self());
    OwnVersions ownVersions = new OwnVersions(tree, memory, shared);
    this.steps = new MemberSteps(tree, memory, shared, proposals, ownVersions, this::tell);
    this.publishing =
        new Publishing(tree, shared, proposals, ownVersions, agreement::objection, this::execute);
    this.edits = new Edits(tree, shared, publishing);
    this.copies = new DisplacedCopies(tree, shared);
    this.setup = Setup.of(tree.set());
    this.state = blank();
    this.thread = Threads.newDaemon("files-" + name, this::run);
    this.memory = memory;
    this.agreement = agreement;
  }

  void start() {
    tree.onChange(
        () -> {
          changed = true;
          wake();
        });
    thread.start();
  }

  String name() {
    return name;
  }

  /** Returns the local directory. Only the file set's thread may call its blocking methods. */
  LocalTree tree() {
    return tree;
  }

  /**
   * Installs the last known version (see {@link MemberSteps#lastKnown}), and updates the reported
   * state before returning. Must be called on the file set's thread.
   */
  SetVersion lastKnown() throws IOException, RefusedException {
    SetVersion written = steps.lastKnown();
    look(ScanDepth.CHANGED_FILES);
    compare();
    if (whole && digest != null) {
      edits.look(whole, digest);
    }
    copies.update();
    tell();
    return written;
  }

  /**
   * Dismisses this member's conflict copies, and returns their number. May be called from any
   * thread.
   */
  CompletableFuture<Integer> dismiss() {
    CompletableFuture<Integer> done = new CompletableFuture<>();
    Runnable task =
        () -> {
          try {
            int count = copies.dismiss();
            tell();
            done.complete(count);
          } catch (IOException | RuntimeException e) {
            done.completeExceptionally(e);
          }
        };
    if (!request(task)) {
      done.completeExceptionally(
          new IOException("too many requests are pending for this file set. Try again later"));
    }
    return done;
  }

  /** Returns the publisher of new versions. Only the file set's thread may use it. */
  Publishing publishing() {
    return publishing;
  }

  /** Returns why the last scan of the directory failed, or an empty string if it succeeded. */
  String unreadable() {
    return unreadable;
  }

  /** Returns whether the last scan failed because the file set's directory is missing. */
  boolean isGone() {
    return gone;
  }

  /** Returns the directories with conflict copies of this host's unpublished edits. */
  List<Path> aside() {
    return aside;
  }

  Edits edits() {
    return edits;
  }

  /** Returns the state that is reported to other members. Never blocks. */
  MemberState state() {
    return state;
  }

  /** Queues a task for the file set's thread. Never blocks. */
  void execute(Runnable task) {
    tasks.add(task);
  }

  /**
   * Schedules a pass of the set's loop. Calls are coalesced, because a burst of file events or
   * replayed log entries would otherwise fill the queue that {@link #request} limits.
   */
  void wake() {
    if (!wakePending.getAndSet(true)) {
      execute(() -> wakePending.set(false));
    }
  }

  /**
   * Queues an operator's task. Returns false if the queue is full or the file set's thread has
   * exited.
   */
  boolean request(Runnable task) {
    return !over && tasks.size() < MOST_WAITING && tasks.add(task);
  }

  /**
   * Requests a reload of the service for a version that is installed but not yet proven. Never
   * blocks.
   */
  void reload(long version) {
    if (steps.turn(version)) {
      wake();
    }
  }

  /**
   * Stops this worker once it has no pending work, closes the directory, and then runs {@code
   * next}.
   */
  void replace(Runnable next) {
    replacement = next;
  }

  /**
   * Restores state at startup. Pins the installed version, which the cluster may no longer retain,
   * and loads the existing conflict copies.
   */
  private void recover() {
    Hash held = memory.manifest(tree.live());
    if (held != null) {
      shared.contents().pin(name, "held", held);
    }
    copies.load();
    state = blank();
  }

  private void run() {
    try {
      follow();
    } finally {
      over = true;
      tree.close();
    }
    Runnable next = replacement;
    if (next != null && !ended) {
      next.run();
    }
  }

  private boolean isReplaced() {
    return replacement != null && publishing.isIdle() && tasks.isEmpty();
  }

  private void follow() {
    long pauseMs = 0;
    execute(this::recover);
    while (!ended && !isReplaced()) {
      try {
        Runnable task = tasks.poll(pauseMs, TimeUnit.MILLISECONDS);
        if (task != null) {
          task.run();
        }
        observe();
        steps.follow();
        copies.update();
        aside = tree.aside();
        if (looked != tree.live() || tree.isDue()) {
          look(ScanDepth.CHANGED_FILES);
        }
        if (!compared) {
          compare();
        }
        if (digest != null && compared && looked == tree.live() && tree.isSettled()) {
          edits.look(whole, digest);
        }
        publishing.tell();
        tell();
        agreement.observe();
        Duration most = compared ? shared.tuning().look() : shared.tuning().retry();
        pauseMs = Math.min(tree.dueInMs(), most.toMillis());
        if (changed) {
          pauseMs =
              Math.min(
                  pauseMs, TimeUnit.NANOSECONDS.toMillis(observeNanos - System.nanoTime()) + 1);
        }
      } catch (InterruptedException e) {
        ended = true;
      } catch (UncheckedIOException e) {
        unreadable = "the files cannot be read: " + Shared.reason(e);
        log.warn("File set {}: {}", name, unreadable);
        state = blank();
        pauseMs = shared.tuning().retryRefused().toMillis();
      } catch (RuntimeException e) {
        log.error("File set {}: unexpected error. The operation will be retried.", name, e);
        pauseMs = shared.tuning().retryRefused().toMillis();
      }
    }
  }

  /**
   * Records the intermediate contents of files that are being edited, because another member may
   * publish a state that is only transient on this host.
   */
  private void observe() {
    long began = System.nanoTime();
    if (!changed || began - observeNanos < 0) {
      return;
    }
    changed = false;
    try {
      tree.observe();
    } catch (IOException | RefusedException e) {
      log.debug(
          "File set {}: cannot read the files while they are changing. If the error persists, the"
              + " next scan reports it.",
          name,
          e);
    }
    observeNanos = began + OBSERVE_SHARE * (System.nanoTime() - began);
  }

  /** Scans the directory. A scan of all files also stores its result for other members to read. */
  void look(ScanDepth depth) {
    long now = System.currentTimeMillis();
    long began = System.nanoTime();
    looked =
        tree
            .live(); // Record the version before scanning, so that a failed scan is retried only
                     // when the tree's
    // schedule says so.
    digest = null;
    whole = false;
    compared = false;
    setup = setup.at(tree.set().path());
    try {
      Manifest seen = tree.scan(depth);
      shared.counters().add("scans", 1);
      shared.counters().add("scan_ms", (System.nanoTime() - began) / 1_000_000);
      if (depth == ScanDepth.ALL_FILES) {
        steps.verify();
        read = shared.contents().keep(name, "read", () -> seen);
        readMs = now;
      }
      digest = ManifestCodec.digest(seen);
      unreadable = "";
      gone = false;
    } catch (IOException | RefusedException e) {
      gone = e instanceof RefusedException no && no.reason() == RefusedException.Reason.SHRUNK;
      unreadable =
          (e instanceof IOException || gone
                  ? "the files cannot be read: "
                  : "edits cannot be published: ")
              + Shared.reason(e);
      if (depth
          == ScanDepth
              .ALL_FILES) { // Mark the full scan as finished, so that a waiting caller receives the
                            // error.
        read = null;
        readMs = now;
      }
      log.warn("File set {}: {}", name, unreadable);
    }
  }

  /**
   * Determines whether the directory matches its installed version. After a restart, that version's
   * manifest may become available only later, from the log or from other members.
   */
  private void compare() {
    Hash its = looked == 0 ? null : steps.manifestOf(looked);
    compared = looked == 0;
    if (digest != null && its != null) {
      try {
        whole = shared.fetch().manifest(name, its, "").digest().equals(digest);
        compared = true;
      } catch (IOException e) {
        log.debug(
            "File set {}: cannot fetch the file list of version {} from any member.",
            name,
            looked,
            e);
      }
    }
  }

  /** Returns the state to report while the directory's contents are unknown. */
  private MemberState blank() {
    return new MemberState(
        0,
        /* whole= */ false,
        null,
        null,
        0,
        Progress.NONE,
        steps.reloaded(),
        setup,
        Step.cut(unreadable),
        copies.report(),
        "");
  }

  private void tell() {
    state = told();
  }

  private MemberState told() {
    String text = steps.behind().isEmpty() ? unreadable : steps.behind();
    List<Withheld> withheld = tree.withheld();
    if (text.isEmpty() && edits.problem().isEmpty() && !withheld.isEmpty()) {
      text = MemberState.WITHHELD + Withheld.describe(withheld);
    }
    return new MemberState(
        tree.live(),
        whole && withheld.isEmpty(),
        digest,
        read,
        readMs,
        steps.prepared(),
        steps.reloaded(),
        setup,
        Step.cut(text.isEmpty() ? edits.problem() : text),
        copies.report(),
        Step.cut(Withheld.describe(withheld)));
  }

  /**
   * Asks the file set's thread to exit. The installation of a version that is in progress is
   * completed first.
   */
  void end() {
    ended = true;
    steps.interrupt(thread);
  }

  /** Asks the file set's thread to exit, and waits up to 10 seconds for it. */
  @Override
  public void close() {
    end();
    try {
      thread.join(END_MS);
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
  }
}
