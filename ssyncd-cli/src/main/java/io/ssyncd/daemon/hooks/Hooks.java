package io.ssyncd.daemon.hooks;

import io.ssyncd.log.concurrent.Threads;
import io.ssyncd.node.NodeChange;
import io.ssyncd.node.NodeState;
import io.ssyncd.node.NodeStatus;
import io.ssyncd.node.StatusPart;
import io.ssyncd.node.Warning;
import io.ssyncd.node.warning.Redaction;
import io.ssyncd.node.warning.WarningCatalogue;
import io.ssyncd.source.program.ProgramRun;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.Condition;
import java.util.concurrent.locks.ReentrantLock;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Runs hooks: one at a time, in the order of the changes, on a thread of its own, so that none ever
 * holds the node. {@value #MAX_WAITING} may wait; when more would, the oldest is left out, for the
 * newest state is what counts, and that is said. Thread-safe.
 */
public final class Hooks implements NodeChange.Listener, StatusPart, AutoCloseable {
  /** How many runs may wait. */
  static final int MAX_WAITING = 64;

  /** How long a run that was left out is shown. */
  private static final Duration SKIP_SHOWN = Duration.ofHours(1);

  /** What the end of the daemon leaves to the runs that wait. */
  private static final Duration LAST = Duration.ofSeconds(5);

  /** In the counts, beside the results of runs. */
  private static final String SKIPPED = "skipped";

  private static final Logger log = LoggerFactory.getLogger(Hooks.class);

  private volatile HookConfig config;
  private final String node;
  private final String cluster;
  private final ReentrantLock lock = new ReentrantLock();
  private final Condition news = lock.newCondition();
  private final Deque<Run> waiting = new ArrayDeque<>();
  private final SortedMap<HookEvent, String> failures = new TreeMap<>();
  private final SortedMap<Count, Long> counts = new TreeMap<>();
  private final Thread thread = Threads.newDaemon("ssyncd-hooks", this::work);
  private long skipped;
  private @Nullable Long skippedNanos;
  private boolean closing;
  private boolean running;
  private @Nullable NodeChange heard;

  private record Run(HookEvent event, List<String> command, Map<String, String> variables) {}

  /**
   * What was counted.
   *
   * @param event the event's word
   * @param result {@code ok}, {@code failed}, {@code timeout}, {@code not-started} or {@code
   *     skipped}
   */
  public record Count(String event, String result) implements Comparable<Count> {
    @Override
    public int compareTo(Count other) {
      int events = event.compareTo(other.event);
      return events != 0 ? events : result.compareTo(other.result);
    }
  }

  /**
   * Hooks of a node.
   *
   * @param node its name
   * @param cluster its cluster's
   */
  public Hooks(HookConfig config, String node, String cluster) {
    this.config = config;
    this.node = node;
    this.cluster = cluster;
  }

  /** Begins to run what waits. */
  public Hooks begin() {
    thread.start();
    return this;
  }

  /** Others are run from now on; those that wait are run as they were. */
  public void exchange(HookConfig next) {
    lock.lock();
    try {
      config = next;
      failures.keySet().retainAll(next.commands().keySet());
    } finally {
      lock.unlock();
    }
  }

  @Override
  public void changed(NodeChange change) {
    HookEvent event = HookEvent.of(change);
    lock.lock();
    try {
      heard = change;
      Map<String, String> variables = variables(event, change);
      submit(event, variables);
      submit(HookEvent.ANY, variables);
      news.signalAll();
    } finally {
      lock.unlock();
    }
  }

  /**
   * A dataset is live here. Passed over once the node leads no more: behind {@code draining} it
   * would start writers that nothing stops.
   */
  public void dataLive(String set) {
    lock.lock();
    try {
      if (heard != null && leads(heard)) {
        Map<String, String> variables = variables(HookEvent.DATA_LIVE, heard);
        variables.put("SET", set);
        submit(HookEvent.DATA_LIVE, variables);
        news.signalAll();
      }
    } finally {
      lock.unlock();
    }
  }

  /** Whether the node does not lead, as far as was heard, and no hook waits or runs. */
  public boolean haveSteppedDown() {
    lock.lock();
    try {
      return (heard == null || !leads(heard)) && waiting.isEmpty() && !running;
    } finally {
      lock.unlock();
    }
  }

  private static boolean leads(NodeChange change) {
    return change.state() != NodeState.FOLLOWER && change.state() != NodeState.DRAINING;
  }

  private void submit(HookEvent hook, Map<String, String> variables) {
    List<String> command = config.commands().get(hook);
    if (command == null || closing && !thread.isAlive()) {
      return;
    }
    if (waiting.size() == MAX_WAITING) {
      Run oldest = waiting.removeFirst();
      skipped++;
      skippedNanos = System.nanoTime();
      count(oldest.event(), SKIPPED);
      log.warn(
          "Skipped a run of hook {}, because {} runs are already queued.",
          oldest.event().word(),
          MAX_WAITING);
    }
    waiting.addLast(new Run(hook, command, variables));
  }

  private Map<String, String> variables(HookEvent event, NodeChange change) {
    Map<String, String> all = new LinkedHashMap<>();
    all.put("EVENT", event.word());
    all.put("NODE", node);
    all.put("CLUSTER", cluster);
    all.put("STATE", change.state().name());
    all.put("PREVIOUS_STATE", change.previous() == null ? "" : change.previous().name());
    all.put("SINCE", change.since().toString());
    all.put("TERM", Long.toString(change.term()));
    all.put("EPOCH", Long.toString(change.epoch()));
    all.put("LEADER", change.leader() == null ? "" : change.leader());
    all.put("QUORUM", Boolean.toString(change.quorum()));
    return all;
  }

  // ---- the thread ----

  private void work() {
    try {
      for (Run next = next(); next != null; next = next()) {
        ended(next, run(next));
      }
    } catch (InterruptedException e) {
      log.info("The daemon is stopping, so the queued hooks will not run.");
    }
  }

  private ProgramRun.End run(Run next) throws InterruptedException {
    try {
      return new ProgramRun(next.command(), next.variables(), config.timeout()).run();
    } catch (RuntimeException e) {
      // The others are to be run all the same.
      log.error("Hook {} failed because of an internal error.", next.event().word(), e);
      return new ProgramRun.End(
          ProgramRun.Result.FAILED, "an internal error occurred; see the daemon's log", List.of());
    }
  }

  /** Waits for one; null at the end. */
  private @Nullable Run next() throws InterruptedException {
    lock.lockInterruptibly();
    try {
      while (waiting.isEmpty()) {
        if (closing) {
          return null;
        }
        news.await();
      }
      running = true;
      return waiting.removeFirst();
    } finally {
      lock.unlock();
    }
  }

  private void ended(Run run, ProgramRun.End end) {
    String name = run.event().word();
    boolean good = end.result() == ProgramRun.Result.OK;
    end.output().forEach(line -> log.info("Output of hook {}: {}", name, Redaction.quote(line)));
    if (good) {
      log.info("Hook {} completed for event {}.", name, run.variables().get("EVENT"));
    } else {
      log.warn("Hook {} ({}) failed: {}", name, run.command().get(0), end.text());
    }
    lock.lock();
    try {
      running = false;
      count(run.event(), end.result().name().toLowerCase(Locale.ROOT).replace('_', '-'));
      if (good) {
        failures.remove(run.event());
      } else if (config.commands().containsKey(run.event())) {
        failures.put(
            run.event(), "hooks." + name + " (" + run.command().get(0) + "): " + end.text());
      }
    } finally {
      lock.unlock();
    }
  }

  private void count(HookEvent event, String result) {
    counts.merge(new Count(event.word(), result), 1L, Long::sum);
  }

  // ---- anybody ----

  /** How often each hook ended how, since the daemon's start. */
  public SortedMap<Count, Long> counts() {
    lock.lock();
    try {
      return new TreeMap<>(counts);
    } finally {
      lock.unlock();
    }
  }

  @Override
  public List<Warning> warnings() {
    lock.lock();
    try {
      List<Warning> all = new ArrayList<>();
      failures.values().forEach(text -> all.add(WarningCatalogue.HOOK_FAILED.with(text)));
      Long last = skippedNanos;
      if (last != null && System.nanoTime() - last < SKIP_SHOWN.toNanos()) {
        all.add(
            WarningCatalogue.HOOK_SKIPPED.with(
                skipped
                    + " hook runs were skipped, because the queue already held "
                    + MAX_WAITING
                    + " runs. Make the hooks faster, or lower hooks.timeout."));
      }
      return all;
    } finally {
      lock.unlock();
    }
  }

  @Override
  public List<NodeStatus.QueueStatus> queues() {
    lock.lock();
    try {
      return config.commands().isEmpty()
          ? List.of()
          : List.of(new NodeStatus.QueueStatus("hooks", waiting.size(), MAX_WAITING, skipped));
    } finally {
      lock.unlock();
    }
  }

  /** Runs what waits for some seconds more, then kills what runs. Waits for that. */
  @Override
  public void close() {
    lock.lock();
    try {
      closing = true;
      news.signalAll();
    } finally {
      lock.unlock();
    }
    try {
      thread.join(LAST.toMillis());
      thread.interrupt();
      thread.join(TimeUnit.SECONDS.toMillis(2));
    } catch (InterruptedException e) {
      thread.interrupt();
      Thread.currentThread().interrupt();
    }
  }
}
