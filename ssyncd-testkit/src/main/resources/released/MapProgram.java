import io.ssyncd.embed.ClusterMember;
import io.ssyncd.embed.Codec;
import io.ssyncd.embed.MapChange;
import io.ssyncd.embed.ReplicatedMap;
import io.ssyncd.embed.Subscription;
import io.ssyncd.embed.TestCluster;
import java.time.Duration;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;

/** A program that uses the replicated maps of release 1.1.0. Later releases must run it unchanged. */
public final class MapProgram {
  public static void main(String[] args) throws Exception {
    try (TestCluster cluster =
        TestCluster.start(1, (name, builder) -> builder.requestTimeout(Duration.ofSeconds(60)))) {
      ClusterMember member = cluster.awaitLeader();
      check(member.leadership().isLocal(), "the only member leads");
      ReplicatedMap<String, Long> counts = member.map("counts", Codec.UTF8, Codec.LONG);

      CompletableFuture<MapChange<String, Long>> first = new CompletableFuture<>();
      try (Subscription subscription = counts.onChange(first::complete)) {
        counts.put("visits", 1L, Duration.ofHours(1)).join();
        check(
            first
                .get(60, TimeUnit.SECONDS)
                .equals(new MapChange<>("visits", Optional.empty(), Optional.of(1L))),
            "the listener receives the new entry");
      }
      check(!counts.putIfAbsent("visits", 5L).join(), "putIfAbsent keeps an existing entry");
      check(counts.replace("visits", 1L, 2L).join(), "replace accepts the current value");
      check(counts.getLatest("visits").join().equals(Optional.of(2L)), "a read sees the write");
      check(counts.remove("visits").join() && counts.size() == 0, "remove empties the map");
    }
  }

  private static void check(boolean condition, String description) {
    if (!condition) {
      throw new AssertionError("This check failed: " + description);
    }
  }
}
