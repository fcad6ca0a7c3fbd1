package io.ssyncd.system.storage;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.ssyncd.embed.ClusterMember;
import io.ssyncd.embed.ReplicatedMap;
import io.ssyncd.testkit.release.EmbeddedMapCluster;
import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Arrays;
import java.util.HexFormat;
import java.util.Optional;
import java.util.SplittableRandom;
import java.util.concurrent.CompletableFuture;
import java.util.stream.IntStream;

/**
 * A member that runs on the jars of this build or of release 1.3.0. An input line is {@code write
 * BATCH FILE}, which adds 2.5 MB, or {@code check BATCHES FILE}, which compares the local map with
 * the first batches. The member creates the file after a success, and exits after a failure.
 */
final class ReleasedCatchUpMember {
  private static final int BATCH_ENTRIES = 250;
  private static final int VALUE_BYTES = 10_000;

  private ReleasedCatchUpMember() {}

  /** The arguments are the parent of the data directory, the member's name and the member list. */
  public static void main(String[] args) throws Exception {
    System.setProperty("ssyncd.log.segment-bytes", Integer.toString(1 << 20));
    System.setProperty("ssyncd.log.compact-bytes", Integer.toString(16 << 20));
    Path directory = Path.of(args[0]);
    Duration timeout = Duration.ofSeconds(60);
    try (ClusterMember member =
        ClusterMember.builder("catch-up", args[1])
            .members(Arrays.copyOfRange(args, 2, args.length))
            .directory(directory.resolve(args[1]))
            .plainText()
            .requestTimeout(timeout)
            .start()) {
      ReplicatedMap<String, String> map = EmbeddedMapCluster.textMap(member, "state");
      BufferedReader input = new BufferedReader(new InputStreamReader(System.in, UTF_8));
      for (String line = input.readLine(); line != null; line = input.readLine()) {
        String[] words = line.split(" ", -1);
        int entries = Integer.parseInt(words[1]) * BATCH_ENTRIES;
        member.awaitLeader(timeout);
        if (words[0].equals("write")) {
          IntStream.range(entries, entries + BATCH_ENTRIES)
              .mapToObj(i -> map.put("key" + i, value(i)))
              .toList()
              .forEach(CompletableFuture::join);
        } else if (map.size() != entries
            || !IntStream.range(0, entries)
                .allMatch(i -> map.get("key" + i).equals(Optional.of(value(i))))) {
          throw new AssertionError(
              "The map's " + map.size() + " entries differ from the " + entries + " written ones.");
        }
        Files.createFile(directory.resolve(words[2]));
      }
    }
  }

  private static String value(int number) {
    byte[] bytes = new byte[VALUE_BYTES / 2];
    new SplittableRandom(number).nextBytes(bytes);
    return HexFormat.of().formatHex(bytes);
  }
}
