package io.ssyncd.system.data;

import static org.assertj.core.api.Assertions.assertThat;

import io.ssyncd.system.data.DatasetApplication.OpenFile;
import io.ssyncd.testkit.ControlSocketClient;
import io.ssyncd.testkit.TestClusterMember;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Random;
import java.util.concurrent.Future;
import java.util.function.Consumer;

/** The faults and operator actions of {@link RandomDatasetFaultsTest}. */
final class DatasetFaults {
  /**
   * The faults that a round can inject. Faults that restart a daemon have lower weights because
   * they take longer.
   */
  enum Kind {
    SNAPSHOTS(4, true),
    SWITCH(10, true),
    MAINTENANCE(4, true),
    STOP_LEADER(2, true),
    OPEN_FILE(6, false),
    KILL_LEADER(3, false),
    KILL_STANDBY(1, false),
    KILL_ALL(1, false),
    SPLIT_LEADER(6, false),
    SPLIT_STANDBY(3, false),
    KILL_IN_PULL(3, false),
    KILL_IN_HANDOVER(5, false),
    KILL_IN_FAILOVER(2, false),
    SPLIT_IN_HANDOVER(2, false);

    private static final List<Kind> WEIGHTED =
        Arrays.stream(values()).flatMap(k -> Collections.nCopies(k.weight, k).stream()).toList();

    /**
     * Whether this is a planned operation, after which the manual guarantees that the live dataset
     * contains every write.
     */
    final boolean planned;

    private final int weight;

    Kind(int weight, boolean planned) {
      this.weight = weight;
      this.planned = planned;
    }

    static Kind draw(Random random) {
      return WEIGHTED.get(random.nextInt(WEIGHTED.size()));
    }
  }

  private static final int EXIT_ON_SIGTERM = 143;
  private static final List<DatasetTestDisk.Step> PULL_STEPS =
      List.of(
          DatasetTestDisk.Step.SNAPSHOT, DatasetTestDisk.Step.SEND, DatasetTestDisk.Step.RECEIVE);

  private static final List<DatasetTestDisk.Step> HANDOVER_STEPS =
      List.of(DatasetTestDisk.Step.values());

  private final DatasetTestbed testbed;
  private final DatasetApplication application;
  private final Random random;
  private final Consumer<String> history;
  private final Map<String, Integer> counts;

  DatasetFaults(
      DatasetTestbed testbed,
      DatasetApplication application,
      Random random,
      Consumer<String> history,
      Map<String, Integer> counts) {
    this.testbed = testbed;
    this.application = application;
    this.random = random;
    this.history = history;
    this.counts = counts;
  }

  /** Applies one fault and undoes it. The next fault may hit members that are still recovering. */
  void apply(Kind kind) throws IOException, InterruptedException {
    writeAndMaybeSnapshot();
    TestClusterMember leader = testbed.awaitServing();
    TestClusterMember standby = pick(testbed.others(leader));
    history.accept(kind + " with leader " + leader.name() + " and standby " + standby.name());
    counts.merge(kind.name(), 1, Integer::sum);
    switch (kind) {
      case SNAPSHOTS -> takeGenerations();
      case SWITCH -> testbed.retryUntilSuccess(standby, DatasetTestbed.switchToMasterRequest());
      case MAINTENANCE -> maintenance(leader);
      case STOP_LEADER -> stop(leader);
      case OPEN_FILE -> switchWithOpenFile(leader, standby);
      case KILL_LEADER -> {
        kill(leader);
        continueWithout(leader, random.nextInt(4) > 0);
      }
      case KILL_STANDBY -> {
        kill(standby);
        takeGenerations();
      }
      case KILL_ALL -> {
        testbed.cluster().members().forEach(this::kill);
        maybeWriteOn(leader);
      }
      case SPLIT_LEADER -> {
        isolate(leader);
        writeOn(leader);
        if (random.nextBoolean()) {
          history.accept("request a snapshot from the isolated leader");
          Future<?> unused =
              DatasetTestbed.sendAsync(leader, DatasetTestCluster.datasetRequest("data-snapshot"));
        }
        continueWithout(leader, true);
      }
      case SPLIT_STANDBY -> {
        isolate(standby);
        takeGenerations();
      }
      case KILL_IN_FAILOVER -> interruptFailover(leader);
      case KILL_IN_PULL, KILL_IN_HANDOVER, SPLIT_IN_HANDOVER ->
          interruptReplicationStep(leader, standby, kind);
    }
    history.accept("reconnect and start all members");
    testbed.reconnectAndStartAll();
  }

  private void writeAndMaybeSnapshot() {
    if (random.nextBoolean()) {
      application.write();
    }
    if (random.nextInt(3) == 0) {
      snapshot();
    }
    if (random.nextBoolean()) {
      application.write();
    }
  }

  private void takeGenerations() {
    for (int i = 0; i < 2; i++) {
      application.write();
      snapshot();
    }
  }

  private void snapshot() {
    String generation =
        testbed
            .cluster()
            .await(
                "a snapshot",
                () ->
                    testbed
                        .findServingLeader()
                        .flatMap(
                            on ->
                                DatasetTestCluster.tryRequest(
                                    on, DatasetTestCluster.datasetRequest("data-snapshot"))))
            .path("generation")
            .asText();
    history.accept("snapshot " + generation);
  }

  private void maintenance(TestClusterMember leader) {
    testbed.retryUntilSuccess(
        leader, ControlSocketClient.newRequest("maintenance").put("to", "on"));
    testbed
        .cluster()
        .await("a new leader", () -> testbed.findServingLeader().filter(on -> on != leader));
    testbed.retryUntilSuccess(
        leader, ControlSocketClient.newRequest("maintenance").put("to", "off"));
  }

  private void stop(TestClusterMember leader) {
    if (random.nextBoolean()) {
      history.accept("drain " + leader.name());
      testbed.retryUntilSuccess(leader, ControlSocketClient.newRequest("drain"));
    } else {
      history.accept("SIGTERM to " + leader.name());
      leader.stop();
    }
    assertThat(leader.daemonProcess().awaitExit())
        .as("exit code of %s", leader.name())
        .isIn(0, EXIT_ON_SIGTERM);
    testbed.awaitServing();
  }

  private void switchWithOpenFile(TestClusterMember leader, TestClusterMember standby)
      throws IOException {
    boolean writeAfterwards = random.nextInt(4) > 0;
    Optional<OpenFile> opened = application.open(leader);
    if (opened.isEmpty()) {
      history.accept(leader.name() + " has already stepped down");
      return;
    }
    try (OpenFile file = opened.get()) {
      file.append(0);
      testbed.retryUntilSuccess(standby, DatasetTestbed.switchToMasterRequest());
      application.write();
      if (writeAfterwards) {
        history.accept("write to the open file on " + leader.name());
        file.append(0);
      }
    }
  }

  /**
   * Blocks a btrfs command, then kills or isolates either the member that runs it or that member's
   * peer.
   */
  private void interruptReplicationStep(
      TestClusterMember leader, TestClusterMember standby, Kind kind)
      throws IOException, InterruptedException {
    boolean handover = kind != Kind.KILL_IN_PULL;
    DatasetTestDisk.Step step = pick(handover ? HANDOVER_STEPS : PULL_STEPS);
    boolean stream = step == DatasetTestDisk.Step.SEND || step == DatasetTestDisk.Step.RECEIVE;
    String moment = pick(stream ? List.of("BEFORE", "AMID", "AFTER") : List.of("BEFORE", "AFTER"));
    boolean hitPeer = random.nextInt(3) == 0;
    String trap = moment + " " + testbed.disk(leader).commandPattern(step);
    Optional<TestClusterMember> blocked =
        handover ? blockHandover(trap, leader, standby) : blockPull(trap, standby);
    recordBlockedCommand(blocked, moment, step);

    TestClusterMember target = blocked.orElse(standby);
    TestClusterMember victim = !hitPeer ? target : target == leader ? standby : leader;
    if (kind == Kind.SPLIT_IN_HANDOVER) {
      isolate(victim);
    } else {
      kill(victim);
    }
    testbed.releaseBlockedCommand();
    continueWithout(victim, random.nextBoolean() || kind == Kind.SPLIT_IN_HANDOVER);
  }

  /**
   * Isolates the leader, then kills its successor while the successor is making the dataset live.
   */
  private void interruptFailover(TestClusterMember leader)
      throws IOException, InterruptedException {
    String moment = pick(List.of("BEFORE", "AFTER"));
    testbed.blockNextCommand(
        moment + " " + testbed.disk(leader).commandPattern(DatasetTestDisk.Step.GO_LIVE));
    isolate(leader);
    maybeWriteOn(leader);
    // If the leader had just handed over, isolating it causes no failover and no command is
    // blocked.
    Optional<TestClusterMember> blocked =
        testbed.awaitBlockedCommand(() -> testbed.findServingLeader().isPresent());
    recordBlockedCommand(blocked, moment, DatasetTestDisk.Step.GO_LIVE);
    blocked.ifPresent(this::kill);
    testbed.releaseBlockedCommand();
    maybeWriteOn(leader);
  }

  private void recordBlockedCommand(
      Optional<TestClusterMember> blocked, String moment, DatasetTestDisk.Step step) {
    history.accept(
        blocked.map(TestClusterMember::name).orElse("no member")
            + " is blocked "
            + moment
            + " "
            + step);
    counts.merge(blocked.isPresent() ? "blocked in " + step : "trap missed", 1, Integer::sum);
  }

  private Optional<TestClusterMember> blockPull(String trap, TestClusterMember standby)
      throws IOException {
    testbed.awaitCopy(standby);
    application.writeLarge();
    testbed.blockNextCommand(trap);
    Future<?> pulled =
        DatasetTestbed.sendAsync(standby, DatasetTestCluster.datasetRequest("data-snapshot"))
            .thenRun(
                () ->
                    DatasetTestCluster.tryRequest(
                        standby, DatasetTestCluster.datasetRequest("data-pull")));
    return testbed.awaitBlockedCommand(pulled::isDone);
  }

  /**
   * Starts a handover and blocks one of its file system commands. The trap is set while the stop
   * hook runs, so that it blocks the old leader's final snapshot rather than the one replicated
   * before the handover.
   */
  private Optional<TestClusterMember> blockHandover(
      String trap, TestClusterMember leader, TestClusterMember standby) throws IOException {
    testbed.awaitCopy(standby);
    Future<?> switched;
    Path delay = Files.createFile(testbed.flagFile(leader, "slow-stop"));
    try {
      switched = DatasetTestbed.sendAsync(standby, DatasetTestbed.switchToMasterRequest());
      testbed
          .cluster()
          .awaitThat(
              "the stop hook runs",
              () -> switched.isDone() || !Files.exists(testbed.flagFile(leader, "running")));
      application.writeIgnoringHooks(leader, DatasetApplication.LARGE_BYTES);
      testbed.blockNextCommand(trap);
    } finally {
      Files.delete(delay);
    }
    return testbed.awaitBlockedCommand(switched::isDone);
  }

  /**
   * Randomly writes on the killed or isolated member and, if {@code awaitFailover} is set, on the
   * new leader.
   */
  private void continueWithout(TestClusterMember lost, boolean awaitFailover) throws IOException {
    maybeWriteOn(lost);
    if (awaitFailover) {
      history.accept("the dataset is live on " + testbed.awaitServing().name());
      writeAndMaybeSnapshot();
      maybeWriteOn(lost);
    }
  }

  private void maybeWriteOn(TestClusterMember member) throws IOException {
    if (random.nextBoolean()) {
      writeOn(member);
    }
  }

  private void writeOn(TestClusterMember member) throws IOException {
    if (application.writeIgnoringHooks(member, 0)) {
      history.accept("write on " + member.name());
    }
  }

  private void kill(TestClusterMember member) {
    history.accept("kill -9 " + member.name());
    member.kill();
  }

  private void isolate(TestClusterMember member) throws IOException, InterruptedException {
    history.accept("isolate " + member.name());
    testbed.isolate(member);
  }

  private <T> T pick(List<T> choices) {
    return choices.get(random.nextInt(choices.size()));
  }
}
