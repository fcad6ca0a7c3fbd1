package io.ssyncd.system.data;

import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import io.ssyncd.testkit.Member;
import java.io.IOException;
import java.nio.file.Files;
import java.util.HashMap;
import java.util.HashSet;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.Future;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Copies follow, whatever dies or is full. They run apart from other tests: see pom.xml. */
@Tag("datasets")
abstract class DataStories extends Stories {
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
  void aKilledLeaderIsSucceededAgesAndComesBackByDifference() throws IOException {
    Member old = data.awaitServing();
    data.kill(old);
    data.awaitNothingLost();
    data.write(newFile(), LARGE);
    data.awaitNothingLost();
    Map<Member, Long> ages = new HashMap<>();
    for (Member member : cluster.running()) {
      JsonNode away =
          cluster.await(
              member.name() + " says that it is away and behind",
              () ->
                  Optional.of(DataCluster.copy(DataCluster.status(member), old))
                      .filter(copy -> !copy.path("reachable").asBoolean())
                      .filter(copy -> copy.path("state").asText().equals("behind")));
      assertThat(away.path("bytesBehind").asLong()).isPositive();
      ages.put(member, away.path("ageSeconds").asLong());
    }
    ages.forEach(
        (member, age) ->
            cluster.awaitThat(
                "its copy grows older",
                () ->
                    DataCluster.copy(DataCluster.status(member), old).path("ageSeconds").asLong()
                        > age));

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
    Future<?> unused = data.beginSnapshot();
    cluster.awaitThat("it warns", () -> full.warns("data-full"));
    awaitTheThird(full);
    JsonNode copy = DataCluster.copy(DataCluster.status(full), full);
    assertThat(copy.path("state").asText()).isEqualTo("behind");

    // ZFS needs room for a look at the copy, and the daemon is not to use that yet.
    full.suspend();
    disk.sh(": >ballast; sync ballast; rm ballast").ok();
    disk.reclaim();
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
      Future<?> unused = data.beginSnapshot();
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
}
