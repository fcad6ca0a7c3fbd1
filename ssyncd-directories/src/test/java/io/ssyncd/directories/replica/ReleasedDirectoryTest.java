package io.ssyncd.directories.replica;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIOException;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import io.ssyncd.directories.index.DirectoryIndex;
import io.ssyncd.directories.replica.LocalCluster.Member;
import io.ssyncd.session.Bytes;
import io.ssyncd.testkit.ExternalCommand;
import io.ssyncd.testkit.NetworkNamespace;
import io.ssyncd.testkit.release.EarlierReleases;
import io.ssyncd.testkit.release.RecordedBytes;
import java.io.ByteArrayInputStream;
import java.io.DataInputStream;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import java.util.Random;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;

/**
 * Runs this build on the shared directory that {@link DirectoryRecorder} recorded from an earlier
 * release.
 */
@Tag("compatibility")
class ReleasedDirectoryTest extends ClusterFixture {
  private void unpack(String release) {
    assumeTrue(NetworkNamespace.isRunningAsRoot(), "the recorded files belong to root");
    Path archive = Path.of("src/test/resources/released", release, DirectoryRecorder.ARCHIVE);
    ExternalCommand.run(List.of("tar", "--acls", "-xzf", archive.toString(), "-C", base.toString()))
        .assertSuccess();
    cluster.trash = Duration.ofDays(50 * 365);
  }

  /**
   * Clears the evidence by which a member would take the unpacked files for a restored backup: the
   * time of its stop, and the creation time of its marker. Release 1.2.0 records neither.
   */
  private void startAfterUpgradeFrom(String release) throws Exception {
    if (!release.equals("1.2.0")) {
      for (Member member : cluster.members) {
        if (Files.exists(member.data)) {
          try (DirectoryIndex index = new DirectoryIndex(member.data.resolve("uploads.db"))) {
            index.set(DirectoryIndex.Variable.STOPPED_IDLE, System.currentTimeMillis());
            index.set(DirectoryIndex.Variable.MARKER_CREATED, 0);
            index.commit();
          }
        }
      }
    }
    cluster.start();
  }

  @ParameterizedTest
  @MethodSource(EarlierReleases.SINCE_1_2_0)
  void continuesFromTheStoredIndexes(String release) throws Exception {
    unpack(release);
    // Only its index tells a member that these are new changes.
    Files.delete(b.root.resolve("renamed"));
    b.write("conflict", "edited", 2_000_001);
    startAfterUpgradeFrom(release);

    for (Member member : cluster.members) {
      assertThat(member.tree())
          .containsOnlyKeys("conflict", "empty/", "img/", "img/kept", "img/replaced", "link");
      assertThat(member.read("link")).isEqualTo("first kept");
      assertThat(member.read("img/replaced")).isEqualTo("second");
      assertThat(member.read("conflict")).isEqualTo("edited");
    }
    assertThat(kept(true)).containsOnly("loser");
  }

  @ParameterizedTest
  @MethodSource("io.ssyncd.testkit.release.EarlierReleases#releasesSince130")
  void installsTheAclsOfTheStoredIndexes(String release) throws Exception {
    unpack(release);
    ExternalCommand.run(List.of("rm", "-r", c.root.toString(), c.data.toString())).assertSuccess();
    Files.createDirectory(c.root);
    startAfterUpgradeFrom(release);
    cluster.awaitEqual();

    assertThat(
            ExternalCommand.run(List.of("getfacl", "-R", c.root.toString()))
                .assertSuccess()
                .stdout())
        .contains("user:daemon:r--", "default:group:54321:r-x");
  }

  @Test
  void continuesAfterACrashBetweenTheConversionAndTheFirstScan() throws Exception {
    unpack("1.2.0");
    for (Member member : cluster.members) {
      try (DirectoryIndex index = new DirectoryIndex(member.data.resolve("uploads.db"))) {
        index.skipSequenceNumbers(new Random(1));
        index.commit();
      }
    }
    // A member that took its unpacked files for a backup would rejoin, and fetch this file again.
    Files.delete(b.root.resolve("renamed"));
    b.shell("setfacl -m u:daemon:r img/kept; setfacl -d -m g:54321:rx empty");
    cluster.start();

    LocalCluster.until(() -> a.acls().equals(b.acls()) && c.acls().equals(b.acls()));
    assertThat(a.acls()).contains("user:daemon:r--", "default:group:54321:r-x");
    assertThat(cluster.members).noneMatch(member -> member.has("renamed"));
  }

  @ParameterizedTest
  @MethodSource(EarlierReleases.SINCE_1_2_0)
  void restoresFromTheStoredTrash(String release) throws Exception {
    unpack(release);
    startAfterUpgradeFrom(release);
    assertRestoresKeptFiles();
  }

  @ParameterizedTest
  @MethodSource(EarlierReleases.SINCE_1_2_0)
  void readsTheCataloguesOfTheTrashIfTheIndexesAreLost(String release) throws Exception {
    unpack(release);
    for (Member member : cluster.members) {
      Files.move(member.data, member.data.resolveSibling("lost"));
    }
    startAfterUpgradeFrom(release);
    assertRestoresKeptFiles();
  }

  @Test
  void rejectsAPollOrAPageThatEndsEarlyAndKeepsReplicating() throws Exception {
    cluster.start();
    byte[] poll = Protocol.request(Protocol.POLL, out -> out.write(new byte[6 * Long.BYTES]));
    byte[] page = DirectoryRecorder.respond(a, Bytes.of(poll));
    int trailerBytes = 2 + 3 * Long.BYTES;

    assertThatIOException()
        .isThrownBy(() -> DirectoryRecorder.respond(a, Bytes.of(poll, 0, 1 + 4 * Long.BYTES)));
    assertThatIOException()
        .isThrownBy(
            () ->
                Feed.Page.readFrom(
                    new DataInputStream(
                        new ByteArrayInputStream(page, 0, page.length - trailerBytes))));
    a.write("later", "x");
    LocalCluster.until(() -> b.has("later"));
  }

  private void assertRestoresKeptFiles() throws IOException {
    LocalCluster.until(
        () ->
            kept(true).contains("loser")
                && kept(false)
                    .containsAll(List.of("first deleted", "first replaced", "first missed")));
    assertThat(c.directory.restore("img/deleted", "", Instant.EPOCH).count()).isEqualTo(1);
    cluster.awaitEqual();
    assertThat(a.read("img/deleted")).isEqualTo("first deleted");
  }

  @ParameterizedTest
  @MethodSource("io.ssyncd.testkit.release.EarlierReleases#releasesSince130")
  void answersEachRequestAsTheReleaseDid(String release) throws Exception {
    unpack(release);
    // The responses list tombstones that a sweep would remove within a second. The first cleanup,
    // which expires old ones, is a minute away.
    try (DirectoryIndex index = new DirectoryIndex(a.data.resolve("uploads.db"))) {
      index.set(DirectoryIndex.Variable.SWEPT, Long.MAX_VALUE);
      index.commit();
    }
    startAfterUpgradeFrom(release);
    Map<String, Bytes> recorded = RecordedBytes.read(release, DirectoryRecorder.PROTOCOL);
    List<String> requests =
        recorded.keySet().stream()
            .filter(name -> !name.endsWith(DirectoryRecorder.RESPONSE))
            .toList();
    assertThat(requests).isNotEmpty();
    for (String name : requests) {
      byte[] response = DirectoryRecorder.respond(a, recorded.get(name));
      assertThat(DirectoryRecorder.toComparable(name, response).hex())
          .as(name)
          .isEqualTo(recorded.get(name + DirectoryRecorder.RESPONSE).hex());
    }
  }
}
