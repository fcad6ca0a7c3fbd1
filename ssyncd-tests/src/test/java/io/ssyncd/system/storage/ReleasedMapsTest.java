package io.ssyncd.system.storage;

import static io.ssyncd.testkit.release.EmbeddedMapCluster.textMap;
import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.core.type.TypeReference;
import com.fasterxml.jackson.databind.ObjectMapper;
import io.ssyncd.embed.ClusterMember;
import io.ssyncd.testkit.release.EmbeddedMapCluster;
import java.nio.file.Path;
import java.util.Map;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;

/** Starts this build's library on the replicated maps that an earlier release stored. */
@Tag("long")
class ReleasedMapsTest {
  @TempDir Path dir;

  @ParameterizedTest
  @MethodSource("io.ssyncd.testkit.release.EarlierReleases#releasesWithStickTablesAndMaps")
  void readsAndChangesMapsStoredByAnEarlierRelease(String release) throws Exception {
    ReleasedDataArchive.extract(release, "maps.tgz", dir);
    Map<String, Map<String, String>> expected =
        new ObjectMapper()
            .readValue(
                ReleasedDataArchive.resource(release, "maps.json").toFile(),
                new TypeReference<>() {});
    try (EmbeddedMapCluster cluster = EmbeddedMapCluster.start(dir)) {
      assertAllMembersHold(cluster, expected);

      ClusterMember writer = cluster.members().get(0);
      assertThat(textMap(writer, "flags").replace("snapshot-n1-absent", "first", "upgraded").join())
          .isTrue();
      expected.get("flags").put("snapshot-n1-absent", "upgraded");
      cluster.awaitAllMembersCaughtUp();
      assertAllMembersHold(cluster, expected);
    }
  }

  private static void assertAllMembersHold(
      EmbeddedMapCluster cluster, Map<String, Map<String, String>> expected) {
    for (ClusterMember member : cluster.members()) {
      expected.forEach(
          (name, entries) ->
              assertThat(textMap(member, name))
                  .as("the map %s on %s", name, member.name())
                  .containsExactlyInAnyOrderElementsOf(entries.entrySet()));
    }
  }
}
