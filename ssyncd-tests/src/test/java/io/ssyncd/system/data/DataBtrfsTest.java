package io.ssyncd.system.data;

import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import io.ssyncd.testkit.Member;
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
