package io.ssyncd.system.data;

import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import io.ssyncd.system.ShowsLogsOnFailure;
import io.ssyncd.testkit.Cluster;
import io.ssyncd.testkit.ControlCall;
import io.ssyncd.testkit.DataHost;
import io.ssyncd.testkit.Member;
import java.io.IOException;
import java.nio.channels.FileChannel;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.HashSet;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.Assumptions;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.extension.AfterEachCallback;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/**
 * What befalls a set, on either file system. The stories share a cluster, and each leaves it with
 * all members running and equal; after one that failed, the next has a new cluster.
 */
@Tag("long")
@ExtendWith(ShowsLogsOnFailure.class)
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
@Timeout(value = 6, unit = TimeUnit.MINUTES)
abstract class DataStories {
  private static final int SMALL = 10_000;

  /** More than a command that is held amid its stream lets through. */
  private static final int LARGE = 400_000;

  @RegisterExtension
  final AfterEachCallback afterAFailure =
      context -> {
        if (context.getExecutionException().isPresent()) {
          end();
        }
      };

  private Path dir;
  DataCluster data;
  Cluster cluster;
  private int files;

  abstract Disk disk(Path dir);

  @BeforeAll
  void where(@TempDir Path shared) {
    DataHost.missing().ifPresent(Assumptions::abort);
    dir = shared;
  }

  @BeforeEach
  void aSetIsCopiedInFull() throws IOException {
    if (data == null) {
      data = new DataCluster(Files.createTempDirectory(dir, ""), this::disk, "lb1", "lb2", "lb3");
      cluster = data.cluster;
      data.begin();
      data.awaitNothingLost();
      assertThat(DataCluster.pulled(cluster.member("lb2"))).isGreaterThan(DataCluster.BULK);
    }
  }

  @AfterAll
  void end() throws IOException {
    if (data != null) {
      data.close();
      data = null;
    }
  }

  private String newFile() {
    return Disk.CHILD + "/" + ++files;
  }

  private long pulledByAll() throws IOException {
    long sum = 0;
    for (Member member : cluster.members()) {
      sum += DataCluster.pulled(member);
    }
    return sum;
  }

  /** A member that does not lead until its maintenance is over. */
  private Member standby() {
    Member member = data.other(data.awaitServing());
    data.maintenance(member, "on");
    data.awaitNothingLost();
    return member;
  }

  @Test
  void changesTravelUnaskedAndAsDifferences() throws IOException {
    long before = pulledByAll();
    data.write("index", SMALL);
    data.write(newFile(), LARGE);
    cluster.awaitThat(
        "a copy has them",
        () -> {
          Member other = data.other(data.awaitServing());
          String newest = DataCluster.status(other).path("generation").asText();
          return data.disk(other).copy(newest).equals(data.written());
        });
    data.write("index", SMALL);
    data.awaitNothingLost();
    assertThat(pulledByAll() - before).isBetween(2L * LARGE, (long) DataCluster.BULK);
  }

  @Test
  void unchangedDataMakesNoGeneration() {
    Member asked = data.other(data.awaitServing());
    Set<String> names = new HashSet<>();
    for (int i = 0; i < 3; i++) {
      names.add(
          data.insist(asked, DataCluster.ofTheSet("data-snapshot")).path("generation").asText());
    }
    assertThat(names.stream().map(name -> name.substring(0, name.indexOf('-'))))
        .as("epochs of %s", names)
        .doesNotHaveDuplicates();
  }

  @Test
  void theToolTakesPullsAndShowsAGeneration() throws IOException {
    Member standby = standby();
    data.write(newFile(), SMALL);
    tool(standby, "data", "snapshot", Disk.SET);
    JsonNode pulled =
        new ObjectMapper().readTree(tool(standby, "-o", "json", "data", "pull", Disk.SET));
    assertThat(data.disk(standby).copy(pulled.path("generation").asText()))
        .isEqualTo(data.written());
    assertThat(standby.ctl("data").out()).contains(Disk.SET, "lb1", "lb2", "lb3");
    assertThat(standby.ctl("data", "start", Disk.SET).exit()).isNotZero();
    data.maintenance(standby, "off");
    data.awaitNothingLost();
  }

  /** What it prints; asked again for as long as it says that this may help. */
  private String tool(Member on, String... words) {
    return cluster
        .await(
            "an answer to " + List.of(words),
            () -> Optional.of(on.ctl(words)).filter(result -> result.exit() != 75))
        .ok()
        .out();
  }

  @Test
  void aKilledLeaderIsSucceededAgesAndComesBackByDifference() throws IOException {
    Member old = data.awaitServing();
    data.kill(old);
    data.awaitNothingLost();
    data.write(newFile(), LARGE);
    data.awaitNothingLost();
    for (Member member : cluster.running()) {
      JsonNode away =
          cluster.await(
              member.name() + " says that it is away and behind",
              () ->
                  Optional.of(DataCluster.copy(DataCluster.status(member), old))
                      .filter(copy -> !copy.path("reachable").asBoolean())
                      .filter(copy -> copy.path("state").asText().equals("behind")));
      assertThat(away.path("bytesBehind").asLong()).isPositive();
      cluster.awaitThat(
          "its copy grows older",
          () ->
              DataCluster.copy(DataCluster.status(member), old).path("ageSeconds").asLong()
                  > away.path("ageSeconds").asLong());
    }

    old.start();
    data.awaitNothingLost();
    assertThat(DataCluster.pulled(old)).isBetween((long) LARGE, (long) DataCluster.BULK);
    // A snapshot that the kill left uncommitted is set aside, be it the same as the one before.
    assertThat(data.dropAside()).isSubsetOf(data.written());
  }

  @Test
  void ofBothSidesWrittenBothAreKept() throws IOException {
    Member old = killTheLiveOne();
    data.disk(old)
        .sh("echo alone | tee www/index >www/child/alone; sync www/index www/child/alone")
        .ok();
    Set<String> alone = data.disk(old).live();
    data.write("index", SMALL);

    old.start();
    data.awaitNothingLost();
    cluster.awaitThat("it warns", () -> old.warns("data-aside"));
    assertThat(DataCluster.pulled(old)).isLessThan(DataCluster.BULK);
    assertThat(DataCluster.aside(old)).singleElement().asString().startsWith("www.lost-");
    String name = DataCluster.aside(old).get(0);
    assertThat(tool(old, "data", "drop", name, "--dry-run")).contains(name);
    assertThat(data.disk(old).aside(name)).isEqualTo(alone);
    tool(old, "data", "drop", name);
    cluster.awaitThat("it warns no more", () -> !old.warns("data-aside"));
    data.awaitNothingLost();
  }

  /** Again if it had just stepped down. */
  private Member killTheLiveOne() throws IOException {
    while (true) {
      Member live = data.awaitServing();
      data.kill(live);
      if (data.disk(live).live().equals(data.written())) {
        return live;
      }
      live.start();
    }
  }

  @Test
  void aFullDiskKeepsItsCopyAndHoldsNobodyUp() {
    Member full = standby();
    Disk disk = data.disk(full);
    Set<String> before = data.written();
    disk.sh("for i in 1 2 3; do cat /dev/zero >>ballast || sync ballast; done");
    data.write("large", 3 * DataCluster.BULK);
    cluster.awaitThat("it warns", () -> full.warns("data-full"));
    awaitTheThird(full);
    JsonNode copy = DataCluster.copy(DataCluster.status(full), full);
    assertThat(copy.path("state").asText()).isEqualTo("behind");

    // ZFS needs room for a look at the copy, and the daemon is not to use that yet.
    full.suspend();
    disk.sh(": >ballast; sync ballast; rm ballast").ok();
    cluster.awaitThat(
        "its copy is whole", () -> disk.copy(copy.path("holds").asText()).equals(before));
    full.resume();
    data.insist(full, DataCluster.ofTheSet("data-pull"));
    data.awaitNothingLost();
    cluster.awaitThat("it warns no more", () -> !full.warns("data-full"));
    data.maintenance(full, "off");
    data.write("large", 0);
    data.awaitNothingLost();
  }

  @ParameterizedTest
  @CsvSource({"AFTER,SNAPSHOT", "AMID,SEND", "AMID,RECEIVE", "AFTER,GO_LIVE", "AFTER,STEP_DOWN"})
  void aKillLosesNothing(String moment, Disk.Step step) throws IOException {
    Set<String> copied = data.written();
    Member heir = data.other(data.awaitServing());
    Files.writeString(data.flag("trap"), moment + " " + data.disk(heir).pattern(step) + "\n");
    if (step == Disk.Step.GO_LIVE || step == Disk.Step.STEP_DOWN) {
      Files.writeString(data.flag("last-words"), newFile());
      while (Files.exists(data.flag("trap"))) {
        Future<?> switched = DataCluster.beginSwitch(heir);
        cluster.awaitThat(
            "leadership moves", () -> switched.isDone() || !Files.exists(data.flag("trap")));
      }
      Files.delete(data.flag("last-words"));
    } else {
      data.write(newFile(), LARGE);
    }
    Member victim = cluster.await("a daemon is " + moment + " " + step, data::held);
    data.kill(victim);
    data.write(newFile(), SMALL);
    victim.start();

    Set<String> live = data.awaitEqual();
    assertThat(live).containsAll(copied);
    Set<String> missing = new HashSet<>(data.written());
    missing.removeAll(live);
    assertThat(missing).as("what is not live is set aside").isSubsetOf(data.dropAside());
    for (String line : missing) {
      data.forget(line);
    }
    assertThat(live).isEqualTo(data.written());
    cluster.awaitThat(
        "no step fails",
        () -> cluster.members().stream().noneMatch(each -> each.warns("data-failed")));
  }

  @Tag("soak")
  @ParameterizedTest
  @CsvSource({
    "BEFORE,SNAPSHOT",
    "AFTER,SEND",
    "BEFORE,RECEIVE",
    "AFTER,RECEIVE",
    "BEFORE,GO_LIVE",
    "BEFORE,STEP_DOWN"
  })
  void norDoesAKillAtOtherMoments(String moment, Disk.Step step) throws IOException {
    aKillLosesNothing(moment, step);
  }

  @Test
  void aSwitchLosesNothing() throws IOException {
    long before = pulledByAll();
    handOver(old -> data.lead(data.other(old)));
    assertThat(pulledByAll() - before).isLessThan(DataCluster.BULK);
  }

  @Test
  void aDrainLosesNothing() throws IOException {
    handOver(
        old -> {
          data.insist(old, ControlCall.request("drain"));
          assertThat(old.daemon().awaitExit()).isZero();
        });
  }

  @Test
  void aDaemonThatIsToldToEndLosesNothing() throws IOException {
    handOver(Member::stop);
  }

  /** The program writes once more while the hook stops it. */
  private void handOver(Consumer<Member> how) throws IOException {
    String last = newFile();
    Files.writeString(data.flag("last-words"), last);
    data.write(newFile(), SMALL);
    how.accept(data.awaitServing());
    cluster.awaitThat(
        "the program has ended", () -> Files.exists(data.flag("written").resolve(last)));
    Files.delete(data.flag("last-words"));
    data.awaitServing();
    cluster.start();
    data.awaitNothingLost();
    assertThat(data.dropAside()).isEmpty();
  }

  @Test
  void whatAProgramWritesThatWasNotStoppedIsKept() throws IOException {
    data.write("open", SMALL);
    Member old = data.awaitServing();
    Disk disk = data.disk(old);
    try (FileChannel open =
        FileChannel.open(disk.host.seen(disk.place().resolve("open")), StandardOpenOption.APPEND)) {
      data.maintenance(old, "on");
      assertThat(data.awaitServing()).isNotSameAs(old);
      cluster.awaitThat("it warns", () -> old.warns("data-busy"));
      open.write(StandardCharsets.UTF_8.encode("too late"));
      open.force(true);
    }
    data.awaitNothingLost();
    cluster.awaitThat("it is set aside", () -> old.warns("data-aside") && !old.warns("data-busy"));
    Set<String> late = data.dropAside();
    late.removeAll(data.written());
    assertThat(late).singleElement().asString().endsWith("./open");
    data.maintenance(old, "off");
  }

  @Test
  void aWipedMemberDoesNotServeBeforeItHasACopy() throws IOException {
    Member wiped = standby();
    data.kill(wiped);
    wiped.wipe();
    data.disk(wiped).wipe();
    data.disk(wiped).create();
    Files.createFile(data.flag(wiped, "broken"));
    wiped.start();
    cluster.awaitThat("it cannot pull", () -> wiped.warns("data-failed"));

    Member third = leaveTheLeadTo(wiped);
    data.maintenance(third, "off");
    assertThat(data.awaitServing()).isSameAs(third);
    assertThat(data.disk(third).live()).isEqualTo(data.written());

    Files.delete(data.flag(wiped, "broken"));
    cluster.start();
    data.insist(wiped, DataCluster.ofTheSet("data-pull"));
    data.awaitNothingLost();
    assertThat(data.dropAside()).isSubsetOf(data.written());
  }

  /** A switch would be refused: so the live member dies. Returns the third, in maintenance. */
  private Member leaveTheLeadTo(Member heir) throws IOException {
    Member live = data.awaitServing();
    Member third =
        cluster.members().stream()
            .filter(each -> each != live && each != heir)
            .findFirst()
            .orElseThrow();
    data.maintenance(third, "on");
    data.kill(live);
    data.maintenance(heir, "off");
    cluster.awaitThat("it leads", () -> leads(heir));
    return third;
  }

  private static boolean leads(Member member) {
    return member.status().filter(s -> s.path("role").asText().equals("leader")).isPresent();
  }

  /** Until the member that is neither this one nor live has all that was written. */
  private void awaitTheThird(Member behind) {
    String newest =
        data.insist(behind, DataCluster.ofTheSet("data-snapshot")).path("generation").asText();
    cluster.awaitThat(
        "the third has " + newest,
        () -> DataCluster.status(behind).findValuesAsText("holds").contains(newest));
  }

  @Tag("soak")
  @Test
  void aLeaderThatIsBehindPullsFromACopy() throws IOException {
    Member behind = standby();
    Files.createFile(data.flag(behind, "broken"));
    data.write(newFile(), LARGE);
    awaitTheThird(behind);
    Member third = leaveTheLeadTo(behind);
    Files.delete(data.flag(behind, "broken"));
    data.awaitNothingLost();
    data.maintenance(third, "off");
    cluster.start();
    data.awaitNothingLost();
    assertThat(data.dropAside()).isSubsetOf(data.written());
  }

  @Tag("soak")
  @Test
  void aLeaderThatCannotCatchUpLeavesItToOneThatHas() throws IOException {
    Member behind = standby();
    Files.createFile(data.flag(behind, "broken"));
    data.write(newFile(), LARGE);
    awaitTheThird(behind);
    data.maintenance(leaveTheLeadTo(behind), "off");
    assertThat(data.disk(data.awaitServing()).live()).isEqualTo(data.written());
    Files.delete(data.flag(behind, "broken"));
    cluster.start();
    data.awaitNothingLost();
    assertThat(data.dropAside()).isSubsetOf(data.written());
  }

  @Tag("soak")
  @Test
  void aMemberThatMissedMoreThanIsKeptPullsADifference() throws IOException {
    Member away = data.other(data.awaitServing());
    data.kill(away);
    for (int i = 0; i < 5; i++) {
      data.write(newFile(), SMALL);
      data.awaitNothingLost();
    }
    data.lead(data.other(data.awaitServing()));
    data.write(newFile(), SMALL);
    data.lead(away.start());
    data.awaitNothingLost();
    assertThat(DataCluster.pulled(away)).isLessThan(DataCluster.BULK);
    assertThat(data.dropAside()).isEmpty();
  }

  @Tag("soak")
  @Test
  void allAreKilledAndGoOn() throws IOException {
    for (Member member : cluster.members()) {
      data.kill(member);
    }
    cluster.start();
    data.write(newFile(), SMALL);
    data.awaitNothingLost();
    assertThat(pulledByAll()).isLessThan(DataCluster.BULK);
    assertThat(data.dropAside()).isSubsetOf(data.written());
  }

  @Tag("soak")
  @Test
  void aLeaderThatHungOverwritesNobody() {
    Member old = data.awaitServing();
    old.suspend();
    data.write("index", SMALL);
    data.disk(old).sh("echo alone >www/index; sync www/index");
    Set<String> alone = data.disk(old).live();
    old.resume();
    data.awaitNothingLost();
    assertThat(data.dropAside()).isEqualTo(alone);
  }

  @Tag("soak")
  @Test
  void leadershipThatMovesFasterThanTheSetLosesNothing() {
    for (int i = 0; i < 12; i++) {
      if (i % 4 == 0) {
        data.write(newFile(), LARGE);
      }
      Member heir = cluster.members().get(i % 3);
      Future<?> switched = DataCluster.beginSwitch(heir);
      cluster.awaitThat("it leads", () -> switched.isDone() || leads(heir));
    }
    data.awaitNothingLost();
    assertThat(data.dropAside()).isEmpty();
  }
}
