package io.ssyncd.system.data;

import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import io.ssyncd.testkit.Member;
import java.io.IOException;
import java.nio.file.Path;
import java.util.Optional;
import org.junit.jupiter.api.Test;

/** With btrfs of the running kernel. */
class DataBtrfsTest extends DataStories {
  @Override
  Disk disk(Path dir) {
    return new BtrfsDisk(dir);
  }

  @Test
  void aSnapshotWarnsOfWhatItLeavesOut() {
    Member live = data.awaitServing();
    data.disk(live).sh("btrfs subvolume create www/nested").ok();
    data.insist(live, DataCluster.ofTheSet("data-snapshot"));
    assertThat(live.warns("data-nested")).isTrue();
    data.disk(live).sh("btrfs subvolume delete www/nested").ok();
    data.awaitNothingLost();
  }

  @Test
  void refusesASwitchThatWouldLeaveANewSubvolumeBehind() {
    Member live = data.awaitServing();
    data.disk(live).sh("btrfs subvolume create www/nested").ok();

    assertThat(data.other(live).ctl("switch", "master").exit()).isEqualTo(75);

    assertThat(live.warns("data-nested")).isTrue();
    assertThat(data.awaitServing()).isSameAs(live);
    data.disk(live).sh("btrfs subvolume delete www/nested").ok();
    data.awaitNothingLost();
  }

  @Test
  void aMountBelowTheLiveSetMakesTheStandbysNotReady() {
    Member live = data.awaitServing();
    data.disk(live).sh("mount --mkdir -t tmpfs none www/mounted").ok();
    data.insist(live, DataCluster.ofTheSet("data-snapshot"));

    assertThat(live.ctl("status").out()).contains("www/mounted");
    awaitOnEveryMember("lacks the subvolumes or mounts");

    data.disk(live).sh("umount www/mounted; rmdir www/mounted").ok();
    data.awaitNothingLost();
  }

  @Test
  void aMountAtAStandbysLivePathIsKnownBeforeTheFailover() {
    Member standby = data.other(data.awaitServing());
    data.disk(standby).sh("mount --mkdir -t tmpfs none www; echo own > www/file").ok();
    data.insist(standby, DataCluster.ofTheSet("data-pull"));

    awaitOnEveryMember("would fail to go live");
    assertThat(standby.warns("data-stray")).isTrue();

    data.disk(standby).sh("umount www; rmdir www").ok();
    data.insist(standby, DataCluster.ofTheSet("data-pull"));
    cluster.awaitThat("the warning ends", () -> !standby.warns("data-failed"));
    data.awaitNothingLost();
  }

  /** Only the first leader's snapshots have the flag, which makes its incremental receives fail. */
  @Test
  void anAppendOnlyFileDoesNotStopTheFormerLeadersCopy() throws IOException {
    Member first = data.awaitServing();
    String file = newFile();
    data.write(file, SMALL);
    data.disk(first).sh("chattr +a www/" + file).ok();
    Member second = data.other(first);
    data.lead(second);
    data.awaitNothingLost();
    long before = DataCluster.pulled(first);

    data.write(file, 2 * SMALL);

    data.awaitNothingLost();
    assertThat(DataCluster.pulled(first) - before).isGreaterThan(DataCluster.BULK);
  }

  private void awaitOnEveryMember(String reason) {
    for (Member member : cluster.members()) {
      cluster.awaitThat(
          member.name() + " reports: " + reason,
          () ->
              member
                  .status()
                  .filter(its -> its.path("warnings").toString().contains(reason))
                  .isPresent());
    }
  }

  /** The log has it as current, and the set does not change. */
  @Test
  void aCopyWhoseDiskIsGoneHasNoAge() {
    Member live = data.awaitServing();
    Member odd = data.other(live);
    String mount = data.disk(odd).host.mount().toString();
    data.disk(odd).host.run("mount", "-t", "tmpfs", "none", mount).ok();
    assertThat(DataCluster.ask(odd, DataCluster.ofTheSet("data-pull"))).isEmpty();

    JsonNode copy =
        cluster.await(
            "the leader says that it has none",
            () ->
                Optional.of(DataCluster.copy(DataCluster.status(live), odd))
                    .filter(its -> its.path("state").asText().equals("none")));
    assertThat(copy.hasNonNull("ageSeconds")).isFalse();

    data.disk(odd).host.run("umount", mount).ok();
    data.awaitNothingLost();
  }
}
