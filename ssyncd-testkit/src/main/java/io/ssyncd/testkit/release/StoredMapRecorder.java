package io.ssyncd.testkit.release;

import static io.ssyncd.testkit.release.EmbeddedMapCluster.textMap;
import static io.ssyncd.testkit.release.ReleaseTestbed.RECORD_LIFETIME;
import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.ObjectMapper;
import com.fasterxml.jackson.databind.node.ObjectNode;
import io.ssyncd.embed.ClusterMember;
import io.ssyncd.embed.Lease;
import io.ssyncd.embed.ReplicatedMap;
import io.ssyncd.embed.Transaction;
import io.ssyncd.testkit.ExternalCommand;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;

/**
 * Records the replicated maps that a release's library stores, for {@code scripts/record-baseline}.
 * Every member runs every kind of write both before and after a Raft snapshot, so a later release
 * must read the maps from both the snapshot and log entries.
 *
 * <p>The output is {@code maps.tgz} with the members' data directories, and {@code maps.json} with
 * the entries of each map. {@code maps.backup} is a backup of the same state, and {@code
 * leases.json} lists the leases and the cluster identity.
 */
public final class StoredMapRecorder {
  private static final List<String> MAPS = List.of("flags", "größen");

  private StoredMapRecorder() {}

  /** The argument is the output directory. The release's jars must be on the class path. */
  public static void main(String[] args) throws Exception {
    Path output = Path.of(args[0]);
    Path stored = Files.createTempDirectory("baseline");
    Map<String, Map<String, String>> expected = new TreeMap<>();
    Path live = Files.createTempDirectory("baseline");
    ObjectNode leases = new ObjectMapper().createObjectNode();
    try (EmbeddedMapCluster cluster = EmbeddedMapCluster.start(live)) {
      writeOnAllMembers(cluster, "snapshot", leases);
      // A purge makes every member take a Raft snapshot and discard the earlier log entries.
      cluster.awaitAllMembersCaughtUp().node().purge(record -> false, /* dryRun= */ false);
      writeOnAllMembers(cluster, "log", leases);

      ClusterMember leader = cluster.awaitAllMembersCaughtUp();
      for (String name : MAPS) {
        ReplicatedMap<String, String> map = textMap(leader, name);
        // These log entries change entries of the snapshot.
        assertThat(map.remove("snapshot-n1-put").join()).isTrue();
        assertThat(map.replace("snapshot-n2-put", "välue", "changed").join()).isTrue();
        Map<String, String> entries = new TreeMap<>();
        map.forEach(entry -> entries.put(entry.getKey(), entry.getValue()));
        expected.put(name, entries);
      }
      leader.backup(output.resolve("maps.backup")).join();
      leases.put("clusterIdentity", leader.node().clusterIdentity().orElseThrow());
      cluster.awaitAllMembersCaughtUp();
      // Copy the directories of the idle members, because closing a member releases its leases.
      ExternalCommand.run(List.of("cp", "-a", "--sparse=always", live + "/.", stored.toString()))
          .assertSuccess();
    }
    Files.writeString(output.resolve("leases.json"), leases.toPrettyString() + "\n");
    String json = new ObjectMapper().valueToTree(expected).toPrettyString();
    Files.writeString(output.resolve("maps.json"), json + "\n");
    String archive = output.resolve("maps.tgz").toString();
    ExternalCommand.run(List.of("tar", "--sparse", "-czf", archive, "-C", stored.toString(), "."))
        .assertSuccess();
    ExternalCommand.run(List.of("rm", "-r", live.toString(), stored.toString())).assertSuccess();
  }

  private static void writeOnAllMembers(
      EmbeddedMapCluster cluster, String phase, ObjectNode leases) {
    for (ClusterMember member : cluster.members()) {
      String prefix = phase + "-" + member.name() + "-";
      MAPS.forEach(name -> write(textMap(member, name), prefix));
      useLeasesAndTransactions(member, prefix, leases);
    }
  }

  /** Leaves one lease held and one released. One transaction succeeds and two fail. */
  private static void useLeasesAndTransactions(
      ClusterMember member, String prefix, ObjectNode leases) {
    // The time to live is the maximum. It passes only while the cluster runs, whatever the date is.
    Duration timeToLive = Duration.ofDays(365);
    Lease held = member.tryAcquire(prefix + "held", timeToLive).join().orElseThrow();
    Lease released = member.tryAcquire(prefix + "released", timeToLive).join().orElseThrow();
    released.close();
    leases.withArrayProperty("held").add(prefix + "held");
    leases.withArrayProperty("released").add(prefix + "released");
    leases.put("lastToken", released.token());

    ReplicatedMap<String, String> first = textMap(member, MAPS.get(0));
    ReplicatedMap<String, String> second = textMap(member, MAPS.get(1));
    String key = prefix + "transaction";
    first.put(key, "old").join();
    Transaction move =
        member
            .transaction()
            .ifHeld(held)
            .ifValue(first, key, Optional.of("old"))
            .ifValue(second, key, Optional.empty());
    assertThat(move.remove(first, key).put(second, key, "moved").commit().join()).isTrue();
    for (Transaction failing :
        List.of(
            member.transaction().ifHeld(released),
            member.transaction().ifValue(second, key, Optional.empty()))) {
      assertThat(failing.put(second, key, "wrong").commit().join()).isFalse();
    }
  }

  /** Runs each operation. Each conditional operation succeeds once and fails once. */
  private static void write(ReplicatedMap<String, String> map, String prefix) {
    map.put(prefix + "expired", "gone", Duration.ofMillis(1)).join();
    map.put(prefix + "put", "välue").join();
    map.put(prefix + "empty", "").join();
    map.put(prefix + "ttl", "expires in 50 years", RECORD_LIFETIME).join();

    assertThat(map.putIfAbsent(prefix + "absent", "first").join()).isTrue();
    assertThat(map.putIfAbsent(prefix + "absent", "second").join()).isFalse();

    map.put(prefix + "replaced", "old").join();
    assertThat(map.replace(prefix + "replaced", "old", "new", RECORD_LIFETIME).join()).isTrue();
    assertThat(map.replace(prefix + "replaced", "old", "wrong").join()).isFalse();
    assertThat(map.remove(prefix + "replaced", "old").join()).isFalse();

    map.put(prefix + "removed", "gone").join();
    assertThat(map.remove(prefix + "removed").join()).isTrue();
    map.put(prefix + "removed-if-equal", "gone").join();
    assertThat(map.remove(prefix + "removed-if-equal", "gone").join()).isTrue();

    assertThat(map.getLatest(prefix + "expired").join()).isEmpty();
  }
}
