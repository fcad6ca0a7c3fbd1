package io.ssyncd.system.data;

import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import io.ssyncd.testkit.ControlCall;
import io.ssyncd.testkit.Member;
import java.io.IOException;
import java.nio.channels.FileChannel;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.StandardOpenOption;
import java.util.HashSet;
import java.util.Set;
import java.util.concurrent.Future;
import java.util.function.Consumer;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** What operators do, and leaders that are to hand a set on. */
abstract class HandOverStories extends Stories {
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
