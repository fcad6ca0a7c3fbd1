package io.ssyncd.daemon.hooks;

import io.ssyncd.log.concurrent.Threads;
import io.ssyncd.node.NodeState;
import io.ssyncd.node.NodeStatus;
import io.ssyncd.node.Warning;
import io.ssyncd.node.internal.NodeChange;
import io.ssyncd.node.internal.NodeChangeListener;
import io.ssyncd.node.internal.StatusPart;
import io.ssyncd.node.warning.ClientDataRedactor;
import io.ssyncd.node.warning.HostWarning;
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
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Runs the operator's hook programs one at a time, in event order. They run on a dedicated thread,
 * so that a hook never blocks the member. At most {@value #MAX_QUEUED_RUNS} runs are queued. On
 * overflow the oldest run is dropped with a warning, because the newest state matters most.
 * Thread-safe.
 */
public final class HookRunner implements NodeChangeListener, StatusPart, AutoCloseable {
  static final int MAX_QUEUED_RUNS = 64;

  /**
   * How long {@code ssyncdctl status} shows a warning after a queued hook was dropped because the
   * queue was full.
   */
  private static final Duration SKIP_WARNING_DURATION = Duration.ofHours(1);

  /** How long queued hooks may continue to run when the daemon shuts down. */
  private static final Duration SHUTDOWN_GRACE_PERIOD = Duration.ofSeconds(5);

  /**
   * The value of the metric label {@code result} for hooks that were dropped because the queue was
   * full.
   */
  private static final String SKIPPED = "skipped";

  private static final Logger log = LoggerFactory.getLogger(HookRunner.class);

  private volatile HookConfig config;
  private final String node;
  private final String cluster;
  // The monitor of this object guards the queue, the counters and the state below.
  private final Deque<QueuedHook> queue = new ArrayDeque<>();
  private final SortedMap<HookEvent, String> failures = new TreeMap<>();
  private final SortedMap<HookEventAndResult, Long> counts = new TreeMap<>();
  private final Thread thread = Threads.newDaemon("ssyncd-hooks", this::runQueuedHooksUntilClosed);
  private long skipped;
  private @Nullable Long skippedNanos;
  private boolean closing;
  private boolean running;
  private @Nullable NodeChange lastChange;

  private record QueuedHook(HookEvent event, List<String> command, Map<String, String> variables) {}

  /**
   * Identifies a counter of hook runs.
   *
   * @param event the configuration key of the event
   * @param result {@code ok}, {@code failed}, {@code timeout}, {@code not-started} or {@code
   *     skipped}
   */
  public record HookEventAndResult(String event, String result)
      implements Comparable<HookEventAndResult> {
    @Override
    public int compareTo(HookEventAndResult other) {
      int events = event.compareTo(other.event);
      return events != 0 ? events : result.compareTo(other.result);
    }
  }

  /**
   * Creates the runner without starting its thread.
   *
   * @param node this member's name
   */
  public HookRunner(HookConfig config, String node, String cluster) {
    this.config = config;
    this.node = node;
    this.cluster = cluster;
  }

  public HookRunner start() {
    thread.start();
    return this;
  }

  /** Runs that are already queued keep their old commands. */
  public synchronized void reconfigure(HookConfig next) {
    config = next;
    failures.keySet().retainAll(next.commands().keySet());
  }

  @Override
  public synchronized void changed(NodeChange change) {
    HookEvent event = HookEvent.forNodeChange(change);
    lastChange = change;
    Map<String, String> variables = buildEnvironment(event, change);
    enqueueHook(event, variables);
    enqueueHook(HookEvent.ANY, variables);
    notifyAll();
  }

  /**
   * Queues the {@code data-live} hook, which starts the applications that use a newly writable
   * dataset. Does nothing if this member has stepped down as leader, because the applications must
   * then stay stopped.
   */
  public synchronized void onDatasetBecameWritable(String datasetName) {
    if (lastChange != null && isLeaderAfterChange(lastChange)) {
      Map<String, String> variables = buildEnvironment(HookEvent.DATA_LIVE, lastChange);
      variables.put("SET", datasetName);
      enqueueHook(HookEvent.DATA_LIVE, variables);
      notifyAll();
    }
  }

  /**
   * Returns true if all hooks have finished and this member is not the leader. The member's role is
   * taken from the last state change reported to this runner.
   */
  public synchronized boolean isIdleAndNotLeader() {
    return (lastChange == null || !isLeaderAfterChange(lastChange)) && queue.isEmpty() && !running;
  }

  private static boolean isLeaderAfterChange(NodeChange change) {
    return change.state() != NodeState.FOLLOWER && change.state() != NodeState.DRAINING;
  }

  private void enqueueHook(HookEvent hook, Map<String, String> variables) {
    List<String> command = config.commands().get(hook);
    if (command == null || closing && !thread.isAlive()) {
      return;
    }
    if (queue.size() == MAX_QUEUED_RUNS) {
      QueuedHook oldest = queue.removeFirst();
      skipped++;
      skippedNanos = System.nanoTime();
      incrementHookRunCount(oldest.event(), SKIPPED);
      log.warn(
          "Skipped a run of hook {}, because {} runs are already queued.",
          oldest.event().configKey(),
          MAX_QUEUED_RUNS);
    }
    queue.addLast(new QueuedHook(hook, command, variables));
  }

  private Map<String, String> buildEnvironment(HookEvent event, NodeChange change) {
    Map<String, String> all = new LinkedHashMap<>();
    all.put("EVENT", event.configKey());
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

  // The hook thread runs this loop, which executes the queued hooks one at a time.

  private void runQueuedHooksUntilClosed() {
    try {
      for (QueuedHook next = awaitNextQueuedHook(); next != null; next = awaitNextQueuedHook()) {
        logAndCountHookResult(next, runHook(next));
      }
    } catch (InterruptedException e) {
      log.info("The daemon is stopping, so the queued hooks will not run.");
    }
  }

  private ProgramRun.End runHook(QueuedHook hook) throws InterruptedException {
    try {
      return new ProgramRun(hook.command(), hook.variables(), config.timeout()).run();
    } catch (RuntimeException e) {
      // Catch the exception so that the remaining hooks still run.
      log.error("Hook {} failed because of an internal error.", hook.event().configKey(), e);
      return new ProgramRun.End(
          ProgramRun.Result.FAILED, "an internal error occurred; see the daemon's log", List.of());
    }
  }

  /**
   * Blocks until a hook run is queued. Returns null when the runner is closing and the queue is
   * empty.
   */
  private synchronized @Nullable QueuedHook awaitNextQueuedHook() throws InterruptedException {
    if (Thread.interrupted()) {
      // The grace period has ended, so no further hook may start.
      throw new InterruptedException();
    }
    while (queue.isEmpty()) {
      if (closing) {
        return null;
      }
      wait();
    }
    running = true;
    return queue.removeFirst();
  }

  private void logAndCountHookResult(QueuedHook hook, ProgramRun.End outcome) {
    String name = hook.event().configKey();
    boolean succeeded = outcome.result() == ProgramRun.Result.OK;
    outcome
        .output()
        .forEach(
            line ->
                log.debug(
                    "Output of hook {}: {}", name, ClientDataRedactor.markAsPrivateText(line)));
    if (succeeded) {
      log.info("Hook {} completed for event {}.", name, hook.variables().get("EVENT"));
    } else {
      log.warn("Hook {} ({}) failed: {}", name, hook.command().get(0), outcome.text());
    }
    synchronized (this) {
      running = false;
      incrementHookRunCount(
          hook.event(), outcome.result().name().toLowerCase(Locale.ROOT).replace('_', '-'));
      if (succeeded) {
        failures.remove(hook.event());
      } else if (config.commands().containsKey(hook.event())) {
        failures.put(
            hook.event(),
            "hooks." + name + " (" + hook.command().get(0) + "): " + outcome.describeFailure());
      }
    }
  }

  private void incrementHookRunCount(HookEvent event, String result) {
    counts.merge(new HookEventAndResult(event.configKey(), result), 1L, Long::sum);
  }

  /** Returns the number of hook runs since the daemon started, by event and result. */
  public synchronized SortedMap<HookEventAndResult, Long> runCountsByEventAndResult() {
    return new TreeMap<>(counts);
  }

  @Override
  public synchronized List<Warning> warnings() {
    List<Warning> all = new ArrayList<>();
    failures.values().forEach(text -> all.add(HostWarning.HOOK_FAILED.createWarning(text)));
    Long last = skippedNanos;
    if (last != null && System.nanoTime() - last < SKIP_WARNING_DURATION.toNanos()) {
      all.add(
          HostWarning.HOOK_SKIPPED.createWarning(
              skipped
                  + " hook runs were skipped, because the queue already held "
                  + MAX_QUEUED_RUNS
                  + " runs. Make the hooks faster, or lower hooks.timeout."));
    }
    return all;
  }

  @Override
  public synchronized List<NodeStatus.QueueStatus> queues() {
    return config.commands().isEmpty()
        ? List.of()
        : List.of(new NodeStatus.QueueStatus("hooks", queue.size(), MAX_QUEUED_RUNS, skipped));
  }

  /**
   * Lets queued hooks run for a short grace period, then kills the running hook. Blocks briefly
   * until the hook thread exits.
   */
  @Override
  public void close() {
    synchronized (this) {
      closing = true;
      notifyAll();
    }
    try {
      thread.join(SHUTDOWN_GRACE_PERIOD.toMillis());
      thread.interrupt();
      thread.join(TimeUnit.SECONDS.toMillis(2));
    } catch (InterruptedException e) {
      thread.interrupt();
      Thread.currentThread().interrupt();
    }
  }
}
