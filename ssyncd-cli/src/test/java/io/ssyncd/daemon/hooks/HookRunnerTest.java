package io.ssyncd.daemon.hooks;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.ssyncd.node.NodeState;
import io.ssyncd.node.Warning;
import io.ssyncd.node.internal.NodeChange;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import java.util.SortedMap;
import java.util.TreeMap;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/**
 * Runs real hook scripts and checks their environment, and the handling of hooks that fail, hang or
 * print excessive output.
 */
@Tag("commands")
@Tag("short")
class HookRunnerTest {
  private static final Duration WAIT_TIMEOUT = Duration.ofSeconds(60);
  private static final Instant SINCE = Instant.parse("2026-01-02T03:04:05Z");

  @TempDir Path dir;
  private final SortedMap<HookEvent, List<String>> commands = new TreeMap<>();
  private Duration timeout = Duration.ofSeconds(30);
  private HookRunner hooks;

  @AfterEach
  void closeRunner() {
    if (hooks != null) {
      hooks.close();
    }
  }

  private HookRunner startRunner() {
    hooks = new HookRunner(new HookConfig(commands, timeout), "lb1", "prod").start();
    return hooks;
  }

  private String script(String name, String... lines) throws IOException {
    Path file = dir.resolve(name);
    Files.writeString(file, "#!/bin/sh\n" + String.join("\n", lines) + "\n");
    Files.setPosixFilePermissions(file, PosixFilePermissions.fromString("rwxr-xr-x"));
    return file.toString();
  }

  private static NodeChange state(NodeState state, NodeState previous) {
    return new NodeChange(NodeChange.What.STATE, state, previous, SINCE, 7, 88, "lb2", true);
  }

  private List<String> hookOutput() throws IOException {
    Path out = dir.resolve("out");
    return Files.exists(out) ? Files.readAllLines(out) : List.of();
  }

  private long count(String event, String result) {
    return hooks
        .runCountsByEventAndResult()
        .getOrDefault(new HookRunner.HookEventAndResult(event, result), 0L);
  }

  private void awaitCount(String event, String result, long count) {
    await().atMost(WAIT_TIMEOUT).until(() -> count(event, result), counted -> counted >= count);
  }

  private static boolean isProcessAlive(long pid) {
    return ProcessHandle.of(pid).map(ProcessHandle::isAlive).orElse(false);
  }

  @Test
  void reloadRunsNewHooksAndClearsWarningsOfRemovedHooks() throws Exception {
    commands.put(HookEvent.INGESTING, List.of(script("bad", "exit 3")));
    startRunner().changed(state(NodeState.INGESTING, NodeState.VERIFIED));
    awaitCount("ingesting", "failed", 1);
    assertThat(hooks.warnings()).hasSize(1);

    String program = script("good", "echo \"$SSYNCD_EVENT\" >> " + dir + "/out");
    hooks.reconfigure(
        new HookConfig(new TreeMap<>(Map.of(HookEvent.FOLLOWER, List.of(program))), timeout));
    assertThat(hooks.warnings()).isEmpty();
    hooks.changed(state(NodeState.FOLLOWER, NodeState.DRAINING));
    awaitCount("follower", "ok", 1);
    assertThat(hookOutput()).containsExactly("follower");
  }

  @Test
  void stepDownCompletesOnlyAfterDrainingHookFinishes() throws Exception {
    String program =
        script(
            "stop",
            "echo runs >> " + dir + "/out",
            "until [ -e " + dir + "/go ]; do sleep 0.05; done");
    commands.put(HookEvent.DRAINING, List.of(program));
    assertThat(startRunner().isIdleAndNotLeader()).as("before any state").isTrue();
    hooks.changed(state(NodeState.ELECTED, NodeState.FOLLOWER));
    assertThat(hooks.isIdleAndNotLeader()).isFalse();

    hooks.changed(state(NodeState.DRAINING, NodeState.ELECTED));
    assertThat(hooks.isIdleAndNotLeader()).isFalse();
    await().atMost(WAIT_TIMEOUT).until(() -> !hookOutput().isEmpty());
    assertThat(hooks.isIdleAndNotLeader()).isFalse();

    Files.createFile(dir.resolve("go"));
    await().atMost(WAIT_TIMEOUT).until(hooks::isIdleAndNotLeader);
  }

  @Test
  void datasetActivationHookRunsOnlyWhileNodeIsLeader() throws Exception {
    String program = script("tell", "echo $1 $SSYNCD_EVENT $SSYNCD_SET >> " + dir + "/out");
    commands.put(HookEvent.DATA_LIVE, List.of(program, "own"));
    commands.put(HookEvent.ANY, List.of(program, "any"));
    startRunner().changed(state(NodeState.WRITING, NodeState.CAUGHT_UP));
    hooks.onDatasetBecameWritable("www");
    hooks.changed(state(NodeState.DRAINING, NodeState.WRITING));
    hooks.onDatasetBecameWritable("late");

    await().atMost(WAIT_TIMEOUT).until(hooks::isIdleAndNotLeader);
    assertThat(hookOutput()).containsExactly("any writing", "own data-live www", "any draining");
  }

  /** A removed hook never runs again, so a warning about its failure would never be cleared. */
  @Test
  void doesNotWarnWhenHookFailsAfterRemovalFromConfiguration() throws Exception {
    String program =
        script(
            "slow",
            "echo runs >> " + dir + "/out",
            "until [ -e " + dir + "/go ]; do sleep 0.05; done",
            "exit 3");
    commands.put(HookEvent.INGESTING, List.of(program));
    startRunner().changed(state(NodeState.INGESTING, NodeState.VERIFIED));
    await().atMost(WAIT_TIMEOUT).until(() -> !hookOutput().isEmpty());

    hooks.reconfigure(new HookConfig(new TreeMap<>(), timeout));
    Files.createFile(dir.resolve("go"));
    awaitCount("ingesting", "failed", 1);
    assertThat(hooks.warnings()).isEmpty();
  }

  @Test
  void hookReceivesStateVariablesAndUnexpandedArguments() throws Exception {
    String program =
        script("tell", "{ echo \"$1|$2|$#\"; env | grep ^SSYNCD_ | sort; } >> " + dir + "/out");
    commands.put(HookEvent.INGESTING, List.of(program, "a b; touch /tmp/x", "$HOME"));
    startRunner().changed(state(NodeState.INGESTING, NodeState.VERIFIED));
    awaitCount("ingesting", "ok", 1);

    assertThat(hookOutput())
        .contains(
            "a b; touch /tmp/x|$HOME|2",
            "SSYNCD_CLUSTER=prod",
            "SSYNCD_EPOCH=88",
            "SSYNCD_EVENT=ingesting",
            "SSYNCD_LEADER=lb2",
            "SSYNCD_NODE=lb1",
            "SSYNCD_PREVIOUS_STATE=VERIFIED",
            "SSYNCD_QUORUM=true",
            "SSYNCD_SINCE=2026-01-02T03:04:05Z",
            "SSYNCD_STATE=INGESTING",
            "SSYNCD_TERM=7");
    assertThat(hooks.warnings()).isEmpty();
  }

  @Test
  void runsHooksInEventOrder() throws Exception {
    commands.put(HookEvent.ANY, List.of(script("any", "echo $SSYNCD_EVENT >> " + dir + "/out")));
    commands.put(
        HookEvent.ELECTED, List.of(script("elected", "sleep 0.2; echo slow >> " + dir + "/out")));
    startRunner();
    hooks.changed(state(NodeState.ELECTED, NodeState.FOLLOWER));
    hooks.changed(state(NodeState.CAUGHT_UP, NodeState.ELECTED));
    hooks.changed(
        new NodeChange(
            NodeChange.What.QUORUM_LOST,
            NodeState.CAUGHT_UP,
            NodeState.CAUGHT_UP,
            SINCE,
            7,
            88,
            null,
            false));
    awaitCount("any", "ok", 3);
    assertThat(hookOutput()).containsExactly("slow", "elected", "caught-up", "quorum-lost");
  }

  @Test
  void hookFailureWarningClearsAfterSuccessfulRun() throws Exception {
    Path broken = Path.of(script("flaky", "echo about to fail; test -e " + dir + "/cured"));
    commands.put(HookEvent.VERIFIED, List.of(broken.toString()));
    startRunner().changed(state(NodeState.VERIFIED, NodeState.WRITING));
    awaitCount("verified", "failed", 1);
    assertThat(hooks.warnings())
        .singleElement()
        .satisfies(
            warning -> {
              assertThat(warning.code()).isEqualTo("hook-failed");
              assertThat(warning.text()).contains("hooks.verified", broken.toString(), "code 1");
            });

    Files.createFile(dir.resolve("cured"));
    hooks.changed(state(NodeState.VERIFIED, NodeState.INGESTING));
    awaitCount("verified", "ok", 1);
    assertThat(hooks.warnings()).isEmpty();
  }

  @Test
  void hookThatFailsToStartDoesNotBlockLaterHooks() throws Exception {
    commands.put(HookEvent.ANY, List.of(script("any", "echo $SSYNCD_LEADER >> " + dir + "/out")));
    startRunner();
    // The NUL in the leader's name is invalid in an environment variable, so the hook cannot start.
    hooks.changed(
        new NodeChange(NodeChange.What.STATE, NodeState.ELECTED, null, SINCE, 7, 88, "lb\0", true));
    hooks.changed(state(NodeState.CAUGHT_UP, NodeState.ELECTED));
    awaitCount("any", "ok", 1);
    assertThat(count("any", "failed")).isEqualTo(1);
    assertThat(hookOutput()).containsExactly("lb2");
  }

  @Test
  void reportsDeathBySignalInsteadOfExitCode() throws Exception {
    commands.put(HookEvent.VERIFIED, List.of(script("dies", "kill -9 $$")));
    startRunner().changed(state(NodeState.VERIFIED, NodeState.WRITING));
    awaitCount("verified", "failed", 1);
    assertThat(hooks.warnings()).extracting(Warning::text).allMatch(t -> t.contains("signal"));
  }

  @Test
  void timeoutKillsHookAndAllDescendantsIncludingOrphans() throws Exception {
    timeout = Duration.ofSeconds(1);
    commands.put(
        HookEvent.ELECTED,
        List.of(
            script(
                "hangs",
                "echo $$ >> " + dir + "/out",
                "sleep 600 & echo $! >> " + dir + "/out",
                // Starts an orphaned process in its own Unix session.
                "(setsid sh -c 'echo $$ >> " + dir + "/out; sleep 600' &)",
                "sleep 600")));
    commands.put(HookEvent.WRITING, List.of(script("next", "true")));
    startRunner().changed(state(NodeState.ELECTED, NodeState.FOLLOWER));
    hooks.changed(state(NodeState.WRITING, NodeState.CAUGHT_UP));
    awaitCount("elected", "timeout", 1);

    List<Long> pids = hookOutput().stream().map(Long::valueOf).toList();
    assertThat(pids).hasSize(3);
    await()
        .atMost(WAIT_TIMEOUT)
        .until(() -> pids.stream().noneMatch(HookRunnerTest::isProcessAlive));
    assertThat(hooks.warnings()).extracting(Warning::text).allMatch(t -> t.contains("1000 ms"));
    awaitCount("writing", "ok", 1);
  }

  @Test
  void queueOverflowSkipsOldestEventsAndCountsThem() throws Exception {
    Path go = dir.resolve("go");
    commands.put(
        HookEvent.ELECTED,
        List.of(script("waits", "while ! test -e " + go + "; do sleep 0.05; done")));
    commands.put(HookEvent.FOLLOWER, List.of(script("f", "echo $SSYNCD_EPOCH >> " + dir + "/out")));
    startRunner().changed(state(NodeState.ELECTED, NodeState.FOLLOWER));
    await().atMost(WAIT_TIMEOUT).until(() -> hooks.queues().get(0).depth() == 0);
    int more = 10;
    for (int i = 0; i < HookRunner.MAX_QUEUED_RUNS + more; i++) {
      hooks.changed(
          new NodeChange(
              NodeChange.What.STATE,
              NodeState.FOLLOWER,
              NodeState.DRAINING,
              SINCE,
              7,
              i,
              null,
              true));
    }
    assertThat(hooks.queues().get(0).depth()).isEqualTo(HookRunner.MAX_QUEUED_RUNS);
    assertThat(hooks.queues().get(0).overflows()).isEqualTo(more);
    assertThat(hooks.warnings()).extracting(Warning::code).containsExactly("hook-skipped");

    Files.createFile(go);
    awaitCount("follower", "ok", HookRunner.MAX_QUEUED_RUNS);
    assertThat(count("follower", "skipped")).isEqualTo(more);
    assertThat(hookOutput()).hasSize(HookRunner.MAX_QUEUED_RUNS).first().isEqualTo("" + more);
    assertThat(hookOutput()).last().isEqualTo("" + (HookRunner.MAX_QUEUED_RUNS + more - 1));
  }

  /**
   * Regression test: hook output was read one pipe buffer at a time, so a few megabytes made the
   * hook time out.
   */
  @Test
  void largeOutputDoesNotBlockHook() throws Exception {
    timeout = Duration.ofSeconds(10);
    commands.put(
        HookEvent.FOLLOWER, List.of(script("flood", "head -c 64000000 /dev/zero | tr '\\0' x")));
    startRunner().changed(state(NodeState.FOLLOWER, null));
    awaitCount("follower", "ok", 1);
  }

  @Test
  void doesNotWaitForBackgroundProcessStartedByHook() throws Exception {
    commands.put(
        HookEvent.VERIFIED,
        List.of(script("leaves", "sleep 600 & echo $! >> " + dir + "/out; exit 0")));
    startRunner().changed(state(NodeState.VERIFIED, NodeState.WRITING));
    awaitCount("verified", "ok", 1);
    long pid = Long.parseLong(hookOutput().get(0));
    assertThat(isProcessAlive(pid)).isTrue();
    ProcessHandle.of(pid).ifPresent(ProcessHandle::destroyForcibly);
  }

  @Test
  void refusesToRunWorldWritableHook() throws Exception {
    String program = script("open", "echo ran >> " + dir + "/out");
    Files.setPosixFilePermissions(Path.of(program), PosixFilePermissions.fromString("rwxrwxrwx"));
    commands.put(HookEvent.VERIFIED, List.of(program));
    startRunner().changed(state(NodeState.VERIFIED, NodeState.WRITING));
    awaitCount("verified", "not-started", 1);
    assertThat(hookOutput()).isEmpty();
    assertThat(hooks.warnings()).extracting(Warning::text).allMatch(t -> t.contains("chmod o-w"));
  }

  @Test
  void warnsAboutHookThatIsNotAValidExecutable() throws Exception {
    Path text = Files.writeString(dir.resolve("text"), "\u007fno program\n");
    Files.setPosixFilePermissions(text, PosixFilePermissions.fromString("rwxr-xr-x"));
    commands.put(HookEvent.VERIFIED, List.of(text.toString()));
    startRunner().changed(state(NodeState.VERIFIED, NodeState.WRITING));
    await().atMost(WAIT_TIMEOUT).until(() -> !hooks.warnings().isEmpty());
    assertThat(hooks.warnings()).extracting(Warning::text).allMatch(t -> t.contains("text"));
  }

  @Test
  void closeKillsRunningHook() throws Exception {
    commands.put(
        HookEvent.FOLLOWER, List.of(script("hangs", "echo $$ >> " + dir + "/out; exec sleep 600")));
    startRunner().changed(state(NodeState.FOLLOWER, NodeState.DRAINING));
    await().atMost(WAIT_TIMEOUT).until(() -> hookOutput().size() == 1);
    hooks.close();
    long pid = Long.parseLong(hookOutput().get(0));
    await().atMost(WAIT_TIMEOUT).until(() -> !isProcessAlive(pid));
  }
}
