package io.ssyncd.system.storage;

import static io.ssyncd.testkit.release.EmbeddedMapCluster.textMap;
import static java.nio.charset.StandardCharsets.UTF_8;

import io.ssyncd.embed.ClusterMember;
import io.ssyncd.embed.Lease;
import io.ssyncd.embed.Transaction;
import io.ssyncd.testkit.release.EmbeddedMapCluster;
import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Optional;

/**
 * A member that runs on the jars of release 1.3.0. For each line of its input, it tries to acquire
 * that lease, and writes the token or 0 to the map {@code tokens}.
 */
final class ReleasedLeaseMember {
  private ReleasedLeaseMember() {}

  /** The argument is the parent of the data directory. */
  public static void main(String[] args) throws Exception {
    try (ClusterMember member = EmbeddedMapCluster.startMember(Path.of(args[0]), "n3")) {
      member.awaitLeader(Duration.ofMinutes(1));
      BufferedReader input = new BufferedReader(new InputStreamReader(System.in, UTF_8));
      for (String name = input.readLine(); name != null; name = input.readLine()) {
        Optional<Lease> lease = member.tryAcquire(name, Duration.ofSeconds(10)).join();
        Transaction write = lease.map(member.transaction()::ifHeld).orElseGet(member::transaction);
        write
            .put(textMap(member, "tokens"), name, lease.map(Lease::token).orElse(0L).toString())
            .commit()
            .join();
      }
    }
  }
}
