package io.ssyncd.system.soak;

import com.fasterxml.jackson.databind.JsonNode;
import io.ssyncd.testkit.ControlSocketClient;
import io.ssyncd.testkit.DaemonCluster;
import io.ssyncd.testkit.TestClusterMember;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.StringJoiner;
import java.util.concurrent.Executors;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.ScheduledFuture;
import java.util.concurrent.TimeUnit;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Polls each member's status several times a second, and records the longest periods without a
 * commit and without an ingesting leader. There is one thread for each member, so a suspended
 * member does not delay the other polls. Thread-safe.
 *
 * <p>No gap is excused. Instead, each long gap is logged with the {@link SoakTimeline} and the ends
 * of the daemons' logs, which include their GC pauses.
 */
final class SoakMonitor implements AutoCloseable {
  private static final Logger log = LoggerFactory.getLogger(SoakMonitor.class);
  private static final Duration MIN_LOGGED_GAP = Duration.ofMillis(750);
  private static final Duration LOGGED_BEFORE_GAP = Duration.ofSeconds(1);
  private static final int LOGGED_DAEMON_LINES = 25;
  private static final Duration POLL_INTERVAL = Duration.ofMillis(100);
  private static final Duration TIMEOUT = Duration.ofSeconds(1);

  /** A period without a commit or without an ingesting leader, and the fault that preceded it. */
  record Gap(Duration length, String after) {
    static final Gap NONE = new Gap(Duration.ZERO, "nothing");

    Gap longer(Gap other) {
      return other.length.compareTo(length) > 0 ? other : this;
    }

    @Override
    public String toString() {
      return length.toMillis() + " ms (after " + after + ")";
    }
  }

  private final ScheduledExecutorService threads;
  private final List<ScheduledFuture<?>> polls;
  private final Map<String, JsonNode> statuses = new HashMap<>();
  private final Map<String, Long> events = new HashMap<>();
  private final List<TestClusterMember> members;
  private final SoakTimeline timeline;
  private final List<Gap> loggedStalls = new ArrayList<>();
  private final String farm;
  private CommitGaps gaps = new CommitGaps();
  private String phase = "the start";
  private long commitIndex;
  private long committedAt;
  private long term;
  private boolean changedSinceCommit = true;
  private long ingestingAtNanos;
  private boolean ingesting;
  private long ingestedEvents;
  private int changes;
  private Gap stall = Gap.NONE;
  private Gap stallOfChange = Gap.NONE;
  private Gap outage = Gap.NONE;
  private Duration outages = Duration.ZERO;

  private SoakMonitor(DaemonCluster cluster, String farm, SoakTimeline timeline) {
    this.farm = farm;
    this.timeline = timeline;
    this.committedAt = System.nanoTime();
    this.ingestingAtNanos = committedAt;
    this.members = cluster.members();
    this.threads = Executors.newScheduledThreadPool(members.size());
    this.polls =
        members.stream()
            .<ScheduledFuture<?>>map(
                member ->
                    threads.scheduleWithFixedDelay(
                        () -> poll(member), 0, POLL_INTERVAL.toMillis(), TimeUnit.MILLISECONDS))
            .toList();
  }

  /** Starts monitoring the cluster. Session events are counted only for the given farm. */
  static SoakMonitor start(DaemonCluster cluster, String farm, SoakTimeline timeline) {
    return new SoakMonitor(cluster, farm, timeline);
  }

  private void poll(TestClusterMember member) {
    long began = System.nanoTime();
    try {
      JsonNode status =
          ControlSocketClient.send(
                  member.controlSocket(), ControlSocketClient.newRequest("status"), TIMEOUT)
              .result();
      timeline.add(
          "%s: responded in %d ms, %s"
              .formatted(member.name(), SoakTimeline.millisSince(began), summarize(status)));
      observe(member.name(), status);
    } catch (IOException unreachable) {
      timeline.add(
          member.name() + ": no response after " + SoakTimeline.millisSince(began) + " ms");
      observe(member.name(), null);
    }
  }

  /**
   * Shows whether a quorum runs, whether Pound's events arrive, and whether changes are pending.
   */
  private static String summarize(JsonNode status) {
    StringJoiner text = new StringJoiner(" ").add(status.path("state").asText());
    for (String field : List.of("term", "quorum", "commitIndex", "appliedIndex")) {
      text.add(field + "=" + status.path(field));
    }
    for (int i = 0; i < status.path("sources").size(); i++) {
      JsonNode source = status.path("sources").path(i);
      text.add(
          "%s(events=%s %s)"
              .formatted(
                  source.path("scope").asText(),
                  source.path("events"),
                  status.path("sinks").path(i).path("state").asText()));
    }
    for (JsonNode queue : status.path("queues")) {
      if (queue.path("name").asText().matches("(intake|forward) .*")
          && queue.path("depth").asLong() > 0) {
        text.add(queue.path("name") + "=" + queue.path("depth"));
      }
    }
    status.path("warnings").forEach(warning -> text.add(warning.path("code").asText()));
    return text.toString();
  }

  private void recordStall(Gap gap) {
    stall = stall.longer(gap);
    if (gap.length.compareTo(MIN_LOGGED_GAP) >= 0) {
      loggedStalls.add(gap);
      log.info(
          "No commit under one leader for {}.\n{}{}",
          gap,
          timeline.since(committedAt - LOGGED_BEFORE_GAP.toNanos()),
          members.stream()
              .map(member -> member.daemonProcess().readLogTail(LOGGED_DAEMON_LINES))
              .collect(Collectors.joining()));
    }
  }

  private synchronized void observe(String member, @Nullable JsonNode status) {
    long now = System.nanoTime();
    if (status == null || !status.has("term")) {
      statuses.remove(member);
    } else {
      statuses.put(member, status);
      countEvents(member, status);
      Duration ended =
          gaps.observe(
              status.path("term").asLong(),
              status.path("commitIndex").asLong(),
              status.path("state").asText().equals("INGESTING"),
              now);
      recordStall(new Gap(ended, phase));
      if (status.path("term").asLong() > term) {
        term = status.path("term").asLong();
        changedSinceCommit = true;
        changes++;
        log.info("Term {} began after {}.", term, phase);
      }
    }
    observeLeader(now);
    if (status != null && status.path("commitIndex").asLong() > commitIndex) {
      if (changedSinceCommit) {
        stallOfChange = stallOfChange.longer(new Gap(Duration.ofNanos(now - committedAt), phase));
      }
      commitIndex = status.path("commitIndex").asLong();
      committedAt = now;
      changedSinceCommit = leader().isEmpty();
    }
  }

  private void observeLeader(long now) {
    if (leader().isEmpty()) {
      ingesting = false;
      changedSinceCommit = true;
      return;
    }
    if (!ingesting) {
      Gap gap = new Gap(Duration.ofNanos(now - ingestingAtNanos), phase);
      outage = outage.longer(gap);
      outages = outages.plus(gap.length);
    }
    ingesting = true;
    ingestingAtNanos = now;
  }

  /**
   * Adds the member's new session events to the total. A daemon's counter restarts at zero when the
   * daemon restarts.
   */
  private void countEvents(String member, JsonNode status) {
    for (JsonNode source : status.path("sources")) {
      if (source.path("scope").asText().equals(farm)) {
        long now = source.path("events").asLong();
        Long before = events.put(member, now);
        ingestedEvents += before == null || now < before ? now : now - before;
      }
    }
  }

  /** Clears the statistics, so that the cluster's startup does not count as an outage. */
  synchronized void reset() {
    committedAt = System.nanoTime();
    gaps = new CommitGaps();
    loggedStalls.clear();
    stall = Gap.NONE;
    stallOfChange = Gap.NONE;
    outage = Gap.NONE;
    outages = Duration.ZERO;
    changes = 0;
    ingestedEvents = 0;
  }

  /** Sets the description of the latest fault, which labels the stalls and outages that follow. */
  synchronized void setPhase(String what) {
    phase = what;
    timeline.add("fault: " + what);
  }

  /** Returns the name of the ingesting leader in the highest term that any member has reported. */
  synchronized Optional<String> leader() {
    return statuses.entrySet().stream()
        .filter(entry -> entry.getValue().path("term").asLong() == term)
        .filter(entry -> entry.getValue().path("state").asText().equals("INGESTING"))
        .map(Map.Entry::getKey)
        .findFirst();
  }

  /**
   * Returns whether there is an ingesting leader, and every member responds and names that leader.
   */
  synchronized boolean allMembersFollowLeader() {
    String leader = leader().orElse("");
    return statuses.size() == members.size()
        && statuses.values().stream().allMatch(s -> s.path("leader").asText().equals(leader));
  }

  /** Returns the member's latest status, or empty if it did not respond to the latest poll. */
  synchronized Optional<JsonNode> status(String member) {
    return Optional.ofNullable(statuses.get(member));
  }

  /**
   * Returns the longest period without a commit under one ingesting leader, including a stall that
   * is still in progress.
   */
  synchronized Gap longestCommitStall() {
    return stall.longer(new Gap(gaps.current(), phase));
  }

  /** Returns the commit and outage statistics as text for the test's log. */
  synchronized String report() {
    return """
    commits %d, terms begun %d, events collected %d
    longest without a commit under one leader    %s
    all logged gaps under one leader             %s
    longest without a commit, change of leader   %s
    longest without anybody who collects         %s
    all the time without anybody who collects    %d ms
    """
        .formatted(
            commitIndex,
            changes,
            ingestedEvents,
            stall,
            loggedStalls,
            stallOfChange,
            outage,
            outages.toMillis());
  }

  @Override
  public void close() {
    polls.forEach(poll -> poll.cancel(false));
    threads.shutdownNow();
  }
}
