package io.ssyncd.embed;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.ssyncd.log.ReplicaState;
import io.ssyncd.log.atomix.AtomixLog;
import io.ssyncd.log.atomix.disk.CommitIndexFile;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.Callable;
import java.util.concurrent.CopyOnWriteArrayList;
import org.awaitility.Awaitility;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Tests what local reads return after a restart without a quorum, and after a removal. */
@Tag("library")
class LocalReadsTest {
  private static final List<String> NAMES = List.of("n1", "n2", "n3");

  @TempDir Path directory;

  private TestCluster startCluster() {
    return TestCluster.start(3, (name, builder) -> builder.directory(directory.resolve(name)));
  }

  private Path logFile(String member, String name) {
    return directory.resolve(member).resolve("log").resolve(name);
  }

  private static ReplicatedMap<String, String> flags(ClusterMember member) {
    return member.map("flags", Codec.UTF8, Codec.UTF8);
  }

  private static void await(Callable<Boolean> condition) {
    Awaitility.await().atMost(Duration.ofSeconds(60)).ignoreExceptions().until(condition);
  }

  private static void assertReadsFailAsRemoved(ClusterMember member) {
    ReplicatedMap<String, String> flags = flags(member);
    Awaitility.await()
        .atMost(Duration.ofSeconds(60))
        .untilAsserted(
            () ->
                assertThatThrownBy(() -> flags.get("mode"))
                    .isInstanceOf(IllegalStateException.class)
                    .hasMessageContaining("no longer part of the cluster"));
    assertThatThrownBy(flags::size).isInstanceOf(IllegalStateException.class);
    assertThatThrownBy(flags::stream).isInstanceOf(IllegalStateException.class);
  }

  @Test
  void everyMemberThatRestartsAloneReadsItsOwnLastWrite() {
    try (TestCluster cluster = startCluster()) {
      for (String name : NAMES) {
        flags(cluster.member(name)).put(name, "written").join();
      }
      NAMES.forEach(cluster::crash);

      for (String name : NAMES) {
        ReplicatedMap<String, String> alone = flags(cluster.restart(name));
        assertThat(alone.get(name)).contains("written");
        assertThat(alone.get("other")).isEmpty();
        assertThat(alone.size()).isGreaterThan(NAMES.indexOf(name));
        cluster.crash(name);
      }

      List<MapChange<String, String>> changes = new CopyOnWriteArrayList<>();
      flags(cluster.restart("n3")).onChange(changes::add);
      cluster.restart("n2");
      flags(cluster.awaitLeader()).put("later", "written").join();
      await(() -> !changes.isEmpty());
      assertThat(changes).extracting(MapChange::key).containsExactly("later");
    }
  }

  @Test
  void memberWithoutCommitIndexServesItsSnapshotButReportsNoKeyAsAbsent() throws IOException {
    try (TestCluster cluster = startCluster()) {
      flags(cluster.member("n1")).put("early", "1").join();
      cluster.member("n1").raft.snapshot().join();
      flags(cluster.member("n1")).put("late", "2").join();
      NAMES.forEach(cluster::crash);
      Files.delete(logFile("n1", CommitIndexFile.FILE));
      Files.delete(logFile("n3", CommitIndexFile.FILE));

      ReplicatedMap<String, String> flags = flags(cluster.restart("n1"));
      assertThat(flags.get("early")).contains("1");
      assertThatThrownBy(() -> flags.get("late"))
          .isInstanceOf(ClusterUnavailableException.class)
          .hasMessageContaining("awaitLeader");
      assertThatThrownBy(flags::size).isInstanceOf(ClusterUnavailableException.class);

      cluster.restart("n2");
      cluster.awaitLeader();
      assertThat(flags.get("late")).contains("2");
      assertThat(flags.get("other")).isEmpty();

      ReplicatedMap<String, String> upgraded = flags(cluster.restart("n3"));
      await(() -> upgraded.size() == 2);
    }
  }

  @Test
  void removedMemberRefusesReadsAlsoAfterARestart() {
    try (TestCluster cluster = startCluster()) {
      flags(cluster.member("n3")).put("mode", "old").join();
      cluster.member("n1").node().removeMember("n3", false).join();
      assertReadsFailAsRemoved(cluster.member("n3"));
      assertReadsFailAsRemoved(cluster.restart("n3"));
    }
  }

  @Test
  void memberRemovedWhileDownRefusesReadsUntilItIsAddedAgain() throws InterruptedException {
    try (TestCluster cluster = startCluster()) {
      flags(cluster.member("n3")).put("mode", "old").join();
      var address = AtomixLog.knownMembers(logFile("n3", "")).get("n3");
      cluster.stop("n3");
      cluster.awaitLeader().node().removeMember("n3", false).join();
      flags(cluster.member("n1")).put("mode", "new").join();

      assertReadsFailAsRemoved(cluster.restart("n3"));
      await(() -> Files.exists(logFile("n3", "rejected-by")));
      NAMES.forEach(cluster::crash);
      ClusterMember removed = cluster.restart("n3");
      assertThatThrownBy(() -> flags(removed).get("mode"))
          .isInstanceOf(IllegalStateException.class);

      cluster.restart("n1");
      cluster.restart("n2").awaitLeader(Duration.ofSeconds(60));
      cluster.member("n2").node().addMember("n3", address).join();
      await(() -> flags(removed).get("mode").orElseThrow().equals("new"));
      await(() -> Files.notExists(logFile("n3", "rejected-by")));
      assertThat(removed.node().replicaState()).isNotEqualTo(ReplicaState.REMOVED);
    }
  }
}
