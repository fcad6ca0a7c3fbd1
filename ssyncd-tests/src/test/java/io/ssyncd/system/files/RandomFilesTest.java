package io.ssyncd.system.files;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import io.ssyncd.system.ShowsLogsOnFailure;
import io.ssyncd.system.files.RoundPlan.Crash;
import io.ssyncd.system.files.RoundPlan.Objection;
import io.ssyncd.testkit.ControlSocketClient;
import io.ssyncd.testkit.DaemonCluster;
import io.ssyncd.testkit.NetworkNamespace;
import io.ssyncd.testkit.TestClusterMember;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardWatchEventKinds;
import java.nio.file.WatchKey;
import java.nio.file.WatchService;
import java.time.Duration;
import java.time.LocalTime;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Random;
import java.util.TreeMap;
import java.util.concurrent.Callable;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.io.TempDir;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Users edit a file set on three daemons at random, while daemons crash, reloads fail and the check
 * refuses combinations of files. After each round, the last content that a user wrote to a path on
 * each member must be in a version, or be preserved and reported.
 *
 * <p>{@code -Dssyncd.rounds} and {@code -Dssyncd.seed} select the run. A seed repeats the edits and
 * the faults, but not the timing of the daemons. The set has default settings, except that {@code
 * settle} is 200 ms.
 *
 * <p>The test needs root, and runs with an election timeout of 1 s. It checks:
 *
 * <ol>
 *   <li>No user's last edit of a file is lost. The test accepts three outcomes for an edit: it is
 *       replicated, {@code files-unpublished} reports it, or {@code files-displaced} reports its
 *       conflict copy.
 *   <li>An edit without a conflict reaches all members, unless the service failed to reload or the
 *       {@code check} command rejected the files on the member where the edit was made.
 *   <li>The service was never reloaded with files that the {@code check} command refuses.
 *   <li>{@code status} exits with 0 on all members. After a conflict, a failed {@code check} or a
 *       failed reload, the test first clears the warning with {@code files dismiss}.
 * </ol>
 */
@Tag("files")
@ExtendWith(ShowsLogsOnFailure.class)
class RandomFilesTest {
  private static final Logger log = LoggerFactory.getLogger(RandomFilesTest.class);
  private static final long SEED = Long.getLong("ssyncd.seed", System.nanoTime());
  private static final int ROUNDS = Integer.getInteger("ssyncd.rounds", 6);
  private static final Duration POLL = Duration.ofMillis(100);

  /**
   * How long a planned kill waits for the member to start installing a version. A rejected edit can
   * prevent the installation, and the member is then killed anyway.
   */
  private static final Duration SWITCH_TIMEOUT = Duration.ofSeconds(5);

  private static final String CHECK =
      """
      #!/bin/sh
      read -r left _ < %1$s/frontends/left
      read -r right _ < %1$s/frontends/right
      if [ "$left" = "$right" ]; then echo "%2$s $left"; exit 1; fi
      """;

  /**
   * A reload script that logs each injected failure, and each invalid set of files that the check
   * should have rejected.
   */
  private static final String RELOAD =
      """
      #!/bin/sh
      read -r name < %1$s/name
      %2$s/check || echo "invalid tree on $name" >> %2$s/reloads
      if [ -e %1$s/fails ]; then
        rm %1$s/fails
        echo "failure on $name" >> %2$s/reloads
        exit 1
      fi
      """;

  @TempDir Path dir;
  private FileSetTestCluster sets;
  private EditOracle oracle;
  private final List<String> history = new ArrayList<>();
  private final Map<String, Long> counts = new TreeMap<>();

  @BeforeEach
  void publishTheFirstVersion() throws Exception {
    assumeTrue(NetworkNamespace.isRunningAsRoot(), "network namespaces need root");
    sets = FileSetTestCluster.startWithoutVip(dir);
    Files.writeString(dir.resolve("check"), CHECK.formatted(sets.path(), EditOracle.REFUSAL));
    Files.writeString(
        dir.resolve("reload"), RELOAD.formatted(CheckAndReloadControl.controlMountPoint(dir), dir));
    oracle = new EditOracle(sets);

    // The constant files keep deletes below half of the set, where publishing needs --force.
    TestClusterMember author = sets.cluster.members().get(0);
    List<String> paths = new ArrayList<>(RoundPlan.FRONTENDS);
    for (String path : RoundPlan.FILES) {
      paths.addAll(List.of(path, "constant/" + paths.size(), "constant/" + (paths.size() + 1)));
    }
    for (String path : paths) {
      new UserEdit(author.name(), UserEdit.Kind.WRITE_IN_PLACE, path, path)
          .applyTo(sets.fileSetDirectory(author));
    }
    sets.publish(author).assertSuccess();
    eventually(() -> assertQuiescent(List.of()));
    eventually(this::assertHealthy);
  }

  @AfterEach
  void stop() throws Exception {
    if (sets != null) {
      sets.close();
    }
  }

  @Test
  // The overall timeout is generous because each wait in this test has its own timeout.
  @Timeout(value = 1, unit = TimeUnit.DAYS)
  void randomFileEditsAreNeverLostSilently() throws Exception {
    log.info("-Dssyncd.seed={} -Dssyncd.rounds={}", SEED, ROUNDS);
    Random random = new Random(SEED);
    List<String> names = sets.cluster.members().stream().map(TestClusterMember::name).toList();
    long start = System.nanoTime();
    for (int round = 1; round <= ROUNDS; round++) {
      RoundPlan plan = new RoundPlan(round, names, random);
      history.clear();
      oracle = new EditOracle(sets);
      try {
        applyPlan(plan);
        verify(plan);
      } catch (AssertionError | Exception e) {
        throw new AssertionError(
            "Round %d of seed %d failed: %s%n%s%nVersions: %s"
                .formatted(round, SEED, e, String.join("\n", history), describeVersions()),
            e);
      }
      count("rounds", 1);
      if (round % 50 == 0 || round == ROUNDS) {
        long seconds = Duration.ofNanos(System.nanoTime() - start).toSeconds();
        log.info("Seed {}, after {} s: {}", SEED, seconds, counts);
      }
    }
  }

  private void applyPlan(RoundPlan plan) throws Exception {
    TestClusterMember victim = sets.cluster.member(plan.victim);
    TestClusterMember survivor = sets.cluster.member(plan.survivor);
    logEvent("crash " + plan.crash + ", objection " + plan.objection);
    if (plan.objection == Objection.FAILING_RELOAD) {
      logEvent("the next reload on " + survivor.name() + " will fail");
      sets.scriptControl(survivor).setFlag("fails");
    }
    if (plan.crash == Crash.KILL_IN_SWITCH) {
      editAndKillDuringInstall(plan.beforeCrash, victim);
    } else {
      edit(plan.beforeCrash);
      if (plan.crash != Crash.NONE) {
        Thread.sleep(plan.pauseBeforeCrashMs);
        crash(victim, plan.crash);
      }
    }
    edit(plan.afterCrash);
    if (plan.crash == Crash.OUTAGE) {
      eventually(() -> assertDecidedWithoutVictim(survivor));
    }
    if (plan.crash != Crash.NONE) {
      logEvent(victim.name() + " starts");
      victim.start();
    }
  }

  private void edit(List<RoundPlan.Step> steps) throws Exception {
    for (RoundPlan.Step step : steps) {
      Thread.sleep(step.pauseMs());
      edit(step.edit());
    }
  }

  private void edit(UserEdit edit) throws IOException {
    TestClusterMember member = sets.cluster.member(edit.member());
    edit.applyTo(sets.fileSetDirectory(member));
    oracle.record(edit);
    logEvent(edit.toString());
    count("edits", 1);
    count("edits without a daemon", member.isAlive() ? 0 : 1);
  }

  /**
   * Applies the edits and kills the victim while it installs a version. The file {@code
   * .ssyncd/journal} exists for the duration of an installation.
   */
  private void editAndKillDuringInstall(List<RoundPlan.Step> steps, TestClusterMember victim)
      throws Exception {
    Path journal = sets.fileSetDirectory(victim).resolve(".ssyncd/journal");
    try (WatchService watcher = journal.getFileSystem().newWatchService()) {
      journal.getParent().register(watcher, StandardWatchEventKinds.ENTRY_CREATE);
      edit(steps);
      long deadline = System.nanoTime() + SWITCH_TIMEOUT.toNanos();
      while (!Files.exists(journal)) {
        WatchKey key = watcher.poll(deadline - System.nanoTime(), TimeUnit.NANOSECONDS);
        if (key == null) {
          break;
        }
        key.pollEvents();
        key.reset();
      }
      crash(victim, Crash.KILL_IN_SWITCH);
    }
    if (Files.exists(journal)) {
      logEvent("the switch on " + victim.name() + " is unfinished");
      count("kills in a switch", 1);
    }
  }

  private void crash(TestClusterMember victim, Crash crash) {
    if (crash == Crash.STOP) {
      logEvent(victim.name() + " stops");
      victim.stop();
      count("stops", 1);
    } else {
      victim.kill();
      logEvent(victim.name() + " was killed");
      count("kills", 1);
    }
  }

  private boolean assertDecidedWithoutVictim(TestClusterMember survivor) throws IOException {
    if (oracle.membersWithRefusedEdits().isEmpty()) {
      assertThat(oracle.newVersions(survivor))
          .extracting(version -> version.path("state").asText())
          .containsAnyOf("proven", "back", "dropped");
    }
    return true;
  }

  private void verify(RoundPlan plan) throws Exception {
    List<String> exempt = new ArrayList<>();
    if (plan.objection.isPortClash()) {
      count("port clashes", 1);
      exempt.addAll(frontendEdits().stream().map(UserEdit::member).toList());
      repairFrontends();
    }
    List<EditOracle.Outcome> outcomes = eventually(() -> assertQuiescent(List.of()));
    logEvent("the members have converged, and the last writes are " + outcomes);
    outcomes.forEach(outcome -> count("writes " + outcome.name().toLowerCase(Locale.ROOT), 1));
    count("conflicts", oracle.contestedPaths());

    sets.scriptControl(sets.cluster.member(plan.survivor)).clearFlag("fails");
    List<String> reloads = sets.readReloadLog();
    Files.deleteIfExists(dir.resolve("reloads"));
    reloads.forEach(line -> logEvent("reload log: " + line));
    assertThat(reloads).as("the reload log").noneMatch(line -> line.startsWith("invalid"));
    count("failed reloads", reloads.size());
    if (reloads.isEmpty()) {
      oracle.assertUncontestedEditsAreLive(exempt);
    }

    if (reloads.isEmpty() && exempt.isEmpty() && oracle.contestedPaths() == 0) {
      logEvent("no edit was contested or rejected, so the cluster must become healthy by itself");
      eventually(this::assertHealthy);
    } else {
      dismissAndAwaitHealthy();
    }
  }

  /**
   * Verifies the cluster's state after two edits configured the same port, then corrects the edits
   * that the check still rejects.
   */
  private void repairFrontends() throws Exception {
    List<TestClusterMember> refused =
        eventually(
            () -> {
              List<TestClusterMember> members = oracle.membersWithRefusedEdits();
              assertQuiescent(members);
              return members;
            });
    count("members with refused edits", refused.size());
    for (UserEdit clash : frontendEdits()) {
      if (refused.contains(sets.cluster.member(clash.member()))) {
        String content = clash.path() + ":" + clash.content();
        edit(new UserEdit(clash.member(), UserEdit.Kind.RENAME_INTO_PLACE, clash.path(), content));
      }
    }
  }

  private List<UserEdit> frontendEdits() {
    return oracle.lastEdits().stream()
        .filter(edit -> RoundPlan.FRONTENDS.contains(edit.path()))
        .toList();
  }

  private List<EditOracle.Outcome> assertQuiescent(List<TestClusterMember> refused)
      throws IOException {
    oracle.assertConverged(refused);
    return oracle.assertNoWriteIsLost(refused);
  }

  /** Runs {@code files dismiss} once, on each member in turn from round to round. */
  private void dismissAndAwaitHealthy() throws Exception {
    List<TestClusterMember> members = sets.cluster.members();
    TestClusterMember member =
        members.get((int) (counts.getOrDefault("rounds", 0L) % members.size()));
    logEvent("files dismiss on " + member.name());
    ControlSocketClient.Reply reply = member.sendRequest(EditOracle.request("files-dismiss"));
    assertThat(reply.exitCode()).as("files dismiss: %s", reply).isZero();
    eventually(this::assertHealthy);
  }

  private boolean assertHealthy() throws IOException {
    oracle.assertHealthy();
    return true;
  }

  /** Retries assertions until they hold. A starting daemon causes an {@link IOException}. */
  private static <T> T eventually(Callable<T> assertions) throws Exception {
    long deadline = System.nanoTime() + DaemonCluster.TIMEOUT.toNanos();
    while (true) {
      try {
        return assertions.call();
      } catch (AssertionError | IOException e) {
        if (System.nanoTime() - deadline > 0) {
          throw e;
        }
      }
      Thread.sleep(POLL.toMillis());
    }
  }

  private String describeVersions() {
    try {
      return oracle.newVersions(sets.cluster.members().get(0)).toString();
    } catch (AssertionError | IOException e) {
      return "unknown: " + e;
    }
  }

  private void logEvent(String event) {
    history.add(LocalTime.now() + " " + event);
  }

  private void count(String name, long amount) {
    counts.merge(name, amount, Long::sum);
  }
}
