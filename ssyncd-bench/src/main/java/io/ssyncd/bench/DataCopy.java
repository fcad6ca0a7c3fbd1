package io.ssyncd.bench;

import com.fasterxml.jackson.databind.node.ObjectNode;
import io.ssyncd.testkit.Cluster;
import io.ssyncd.testkit.ClusterSpec;
import io.ssyncd.testkit.ControlCall;
import io.ssyncd.testkit.DataHost;
import io.ssyncd.testkit.Host;
import io.ssyncd.testkit.Member;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.stream.IntStream;

/**
 * Measures how long it takes to replicate a 1 GB btrfs dataset from the leader to both followers
 * over TLS, and the effect on session latency. The baseline is two plain pipes from {@code btrfs
 * send} to {@code btrfs receive}. Each copy uses new file systems and daemons, and ends when the
 * receivers have synced to disk.
 */
final class DataCopy {
  private static final String SET = "bench";
  private static final List<String> MEMBERS = List.of("lb1", "lb2", "lb3");
  private static final long DISK_BYTES = 3L << 30;
  private static final int RATE = 1_000;
  private static final int SECONDS = 5;
  private static final Duration MOST = Duration.ofMinutes(5);

  private enum Way {
    PIPE("pipe"),
    UNLIMITED("unlimited"),
    LIMITED("limited");

    private final String word;

    Way(String word) {
      this.word = word;
    }
  }

  private final Path directory;
  private final Rounds rounds = new Rounds();

  DataCopy(Path directory) {
    this.directory = directory;
  }

  void run(int count, ObjectNode out) throws IOException {
    for (int i = 1; i <= count; i++) {
      System.err.println("bench: data, round " + i + " of " + count);
      for (Way way : Way.values()) {
        Path round = Files.createDirectory(directory.resolve("data"));
        try (DataHost one = DataHost.btrfs(round.resolve("1"), DISK_BYTES);
            DataHost two = DataHost.btrfs(round.resolve("2"), DISK_BYTES);
            DataHost three = DataHost.btrfs(round.resolve("3"), DISK_BYTES);
            Cluster cluster = cluster(round, List.of(one, two, three), way)) {
          measure(cluster, List.of(one, two, three), way);
        }
        SystemBench.delete(round);
      }
    }
    rounds.write(out);
    rounds.ratio(out, "unlimitedToPipe", "unlimitedS", "pipeS");
  }

  private static Cluster cluster(Path round, List<DataHost> disks, Way way) {
    // All Raft logs and dataset replicas share one disk. The long election timeout makes a stalled
    // fsync show as latency instead of causing an election.
    ClusterSpec spec =
        SystemBench.three(round).tls().slowPounds().electionTimeout(Duration.ofSeconds(5));
    if (way == Way.UNLIMITED) {
      spec.line("data.limit = off");
    }
    List<Host> hosts = new ArrayList<>();
    for (Host host : Host.onLoopback(disks.size())) {
      DataHost disk = disks.get(hosts.size());
      spec.lineOf(
          MEMBERS.get(hosts.size()),
          "data.sets.%s { btrfs = \"%2$s/live\", copies = \"%2$s/copies\" }"
              .formatted(SET, disk.mount()));
      hosts.add(new Host(host.address(), disk.before()));
    }
    return spec.on(hosts).build();
  }

  private void measure(Cluster cluster, List<DataHost> disks, Way way) throws IOException {
    sh(
        disks.get(0),
        "btrfs subvolume create live; head -c 1GB /dev/urandom | split -b 1MB - live/; sync -f .");
    cluster.startPounds().start().awaitLeader();
    cluster.members().get(0).ctl("switch", "master").ok();
    Member leader = cluster.awaitLeader();
    EventLatency latency = new EventLatency(cluster, leader);
    latency.run("warm", RATE, SECONDS);
    add("alone", latency.run("alone", RATE, SECONDS).toAll());

    long start = System.nanoTime();
    CompletableFuture<Double> copied =
        aside(() -> copy(cluster.members(), leader, disks, way))
            .thenApply(unused -> LatencyRounds.seconds(start));
    // Measure latency one second at a time, because samples taken after the copy has finished would
    // improve the percentiles.
    Durations meanwhile = new Durations(new long[0]);
    for (int i = 0; !copied.isDone(); i++) {
      meanwhile = meanwhile.and(latency.run("copy" + i, RATE, 1).toAll());
    }
    rounds.add(way.word + "S", copied.join());
    add(way.word, meanwhile);
    disks.forEach(disk -> sh(disk, "[ $(find . -type f -size 1000000c | wc -l) -ge 1000 ]"));
  }

  private void add(String name, Durations latency) {
    rounds.add(name + "P50Ms", latency.ms(50));
    rounds.add(name + "P99Ms", latency.ms(99));
  }

  private static void copy(List<Member> members, Member leader, List<DataHost> disks, Way way) {
    int leads = members.indexOf(leader);
    DataHost from = disks.get(leads);
    if (way == Way.PIPE) {
      sh(from, "btrfs subvolume snapshot -r live sent");
    } else {
      ask(leader, "data-start");
    }
    IntStream.range(0, members.size())
        .filter(i -> i != leads)
        .mapToObj(i -> aside(() -> receive(from, members.get(i), disks.get(i), way)))
        .toList()
        .forEach(CompletableFuture::join);
  }

  private static void receive(DataHost from, Member member, DataHost to, Way way) {
    if (way == Way.PIPE) {
      sh(
          to,
          "'%s' btrfs send -q '%s/sent' | btrfs receive -q ."
              .formatted(String.join("' '", from.before()), from.mount()));
    } else {
      ask(member, "data-pull");
    }
    sh(to, "sync -f .");
  }

  private static CompletableFuture<Void> aside(Runnable work) {
    return CompletableFuture.runAsync(work, task -> new Thread(task, "bench-copy").start());
  }

  private static void sh(DataHost on, String line) {
    on.run("sh", "-ec", "cd \"$0\"; " + line, on.mount().toString()).ok();
  }

  private static void ask(Member member, String verb) {
    try {
      ControlCall.Reply reply =
          ControlCall.ask(member.control(), ControlCall.request(verb).put("set", SET), MOST);
      if (reply.exit() != 0) {
        throw new IOException(verb + ": " + reply.error() + member.describe());
      }
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }
}
