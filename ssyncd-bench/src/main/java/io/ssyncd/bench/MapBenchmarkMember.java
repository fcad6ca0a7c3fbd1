package io.ssyncd.bench;

import io.ssyncd.embed.ClusterMember;
import io.ssyncd.embed.Codec;
import io.ssyncd.embed.ReplicatedMap;
import io.ssyncd.log.LogRefusedException;
import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.io.PrintStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Arrays;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Semaphore;

/**
 * One member of {@link MapBenchmark}, in its own JVM. It answers each line of its standard input
 * with one line: {@code leader}, {@code size}, or {@code PREFIX COUNT IN_FLIGHT} to write that many
 * keys.
 */
public final class MapBenchmarkMember {
  /** Has the size of the value that {@link EtcdPutClient} writes. */
  private static final String VALUE = "1/0/3 10.0.0.17 17666666";

  private final ReplicatedMap<String, String> map;
  private final SessionKeyGenerator keys;

  private MapBenchmarkMember(ReplicatedMap<String, String> map, String prefix) {
    this.map = map;
    this.keys = SessionKeyGenerator.withPaddedPrefix(prefix);
  }

  /** Takes the member's name, its directory and the member list. */
  public static void main(String[] args)
      throws IOException, InterruptedException, LogRefusedException {
    PrintStream responses = System.out;
    System.setOut(System.err);
    BufferedReader requests =
        new BufferedReader(new InputStreamReader(System.in, StandardCharsets.UTF_8));
    try (ClusterMember member =
        ClusterMember.builder("bench", args[0])
            .directory(Path.of(args[1]))
            .members(Arrays.copyOfRange(args, 2, args.length))
            .plainText()
            .start()) {
      ReplicatedMap<String, String> map = member.map("bench", Codec.UTF8, Codec.UTF8);
      for (String line = requests.readLine(); line != null; line = requests.readLine()) {
        String[] words = line.split(" ", -1);
        String leader = member.awaitLeader(Duration.ofMinutes(1));
        responses.println(
            switch (words[0]) {
              case "leader" -> leader;
              case "size" -> Integer.toString(map.size());
              default ->
                  Double.toString(
                      new MapBenchmarkMember(map, words[0])
                          .measure(Integer.parseInt(words[1]), Integer.parseInt(words[2])));
            });
      }
    }
  }

  /** Returns the median latency in milliseconds for one write in flight, otherwise the rate. */
  private double measure(int count, int inFlight) throws IOException, InterruptedException {
    if (inFlight == 1) {
      return MapBenchmark.medianMillis(count, i -> map.put(keys.key(i), VALUE).join());
    }
    Semaphore window = new Semaphore(inFlight);
    CompletableFuture<?>[] writes = new CompletableFuture<?>[count];
    long began = System.nanoTime();
    for (int i = 0; i < count; i++) {
      window.acquire();
      writes[i] = map.put(keys.key(i), VALUE).whenComplete((done, error) -> window.release());
    }
    Arrays.stream(writes).forEach(CompletableFuture::join);
    return count * 1e9 / (System.nanoTime() - began);
  }
}
