package io.ssyncd.bench;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.MissingNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import io.ssyncd.testkit.Cluster;
import io.ssyncd.testkit.ClusterSpec;
import io.ssyncd.testkit.Command;
import io.ssyncd.testkit.ControlCall;
import io.ssyncd.testkit.DataHost;
import io.ssyncd.testkit.Host;
import io.ssyncd.testkit.Member;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;

/**
 * Times the life of a btrfs dataset of many small files with default settings: the start, the first
 * copy, a small change, a planned handover, a failover, and the return of the killed member. The
 * contents are verified between the timed phases.
 */
final class LargeDataset {
  private static final String SET = "bench";
  private static final List<String> MEMBERS = List.of("lb1", "lb2", "lb3");
  private static final int FILE_BYTES = 10_000;
  private static final int FILES_PER_DIRECTORY = 1_000;
  private static final int CHANGED_FILES = 100;
  private static final Duration TIMEOUT = Duration.ofMinutes(10);

  /** The unit of the CPU times in /proc/PID/stat. */
  private static final double TICKS_PER_SECOND = 100;

  private final Cluster cluster;
  private final List<DataHost> disks;
  private final Rounds rounds;

  /** CPU seconds of all daemons, and of their child processes that have ended. */
  private record CpuTime(double daemons, double children) {}

  private LargeDataset(Cluster cluster, List<DataHost> disks, Rounds rounds) {
    this.cluster = cluster;
    this.disks = disks;
    this.rounds = rounds;
  }

  /** Runs {@code count} rounds. The number of files is rounded up to whole directories. */
  static void run(Path directory, int files, int count, ObjectNode out) throws IOException {
    int directories = (files + FILES_PER_DIRECTORY - 1) / FILES_PER_DIRECTORY;
    long diskBytes = (1L << 30) + 3L * files * FILE_BYTES;
    Rounds rounds = new Rounds();
    for (int i = 1; i <= count; i++) {
      System.err.println("bench: large dataset, round " + i + " of " + count);
      Path round = Files.createDirectory(directory.resolve("large"));
      try (DataHost one = DataHost.btrfs(round.resolve("1"), diskBytes);
          DataHost two = DataHost.btrfs(round.resolve("2"), diskBytes);
          DataHost three = DataHost.btrfs(round.resolve("3"), diskBytes);
          Cluster cluster = cluster(round, List.of(one, two, three))) {
        new LargeDataset(cluster, List.of(one, two, three), rounds).measure(directories);
      }
      SystemBench.delete(round);
    }
    out.put("files", directories * FILES_PER_DIRECTORY);
    out.put("bytes", (long) directories * FILES_PER_DIRECTORY * FILE_BYTES);
    rounds.write(out);
  }

  private static Cluster cluster(Path round, List<DataHost> disks) {
    ClusterSpec spec = SystemBench.spec(round).defaultElectionTimeout().tls();
    List<Host> hosts = new ArrayList<>();
    for (Host host : Host.onLoopback(disks.size())) {
      DataHost disk = disks.get(hosts.size());
      // Otherwise each verification would change the access time of every file.
      sh(disk, "mount -o remount,noatime \"$PWD\"");
      spec.lineOf(
          MEMBERS.get(hosts.size()),
          "data.sets.%s { btrfs = \"%2$s/live\", copies = \"%2$s/copies\" }"
              .formatted(SET, disk.mount()));
      hosts.add(new Host(host.address(), disk.before()));
    }
    return spec.on(hosts).build();
  }

  private void measure(int directories) throws IOException {
    Member first = cluster.members().get(0);
    sh(disk(first), "btrfs subvolume create live");
    for (int i = 0; i < directories; i++) {
      writeFiles(first, "d" + i, FILES_PER_DIRECTORY);
    }
    sh(disk(first), "sync -f .");
    String checksum = checksum(first, "live");
    cluster.start().awaitLeader();
    request(first, switchToMaster());
    firstCopy(first);
    verifyCopies(checksum);

    Member leader = awaitServing();
    checksum = change(leader);
    time("changeS", () -> replicate(leader));
    verifyCopies(checksum);

    Member old = awaitServing();
    Member successor = cluster.members().stream().filter(m -> m != old).findFirst().orElseThrow();
    checksum = change(old);
    time("handoverS", () -> request(successor, switchToMaster()));
    verify(awaitServing(), "live", checksum);
    awaitCopies();

    Member victim = awaitServing();
    time(
        "failoverS",
        () -> {
          victim.kill();
          awaitServing();
        });
    verify(awaitServing(), "live", checksum);

    checksum = change(awaitServing());
    request(awaitServing(), datasetRequest("data-snapshot"));
    time(
        "rejoinS",
        () -> {
          victim.start();
          awaitCopies();
        });
    verifyCopies(checksum);
  }

  private void firstCopy(Member leader) throws IOException {
    time("startS", () -> request(leader, datasetRequest("data-start")));
    long term = term();
    CpuTime before = cpuTime();
    time("firstCopyS", this::awaitCopies);
    CpuTime after = cpuTime();
    rounds.add("firstCopyDaemonCpuS", after.daemons() - before.daemons());
    rounds.add("firstCopyBtrfsCpuS", after.children() - before.children());
    rounds.add("firstCopyElections", (double) (term() - term));
  }

  /** Overwrites some files of the live dataset and returns its new checksum. */
  private String change(Member live) {
    writeFiles(live, "d0", CHANGED_FILES);
    return checksum(live, "live");
  }

  private void writeFiles(Member member, String directory, int count) {
    sh(
        disk(member),
        "mkdir -p live/%s; head -c %d /dev/urandom | split -d -a 4 -b %d - live/%1$s/"
            .formatted(directory, count * FILE_BYTES, FILE_BYTES));
  }

  private void replicate(Member leader) {
    request(leader, datasetRequest("data-snapshot"));
    awaitCopies();
  }

  private Member awaitServing() {
    return cluster.await("the dataset is live on the leader", this::serving);
  }

  private Optional<Member> serving() {
    return cluster.running().stream()
        .filter(
            member -> {
              JsonNode status = status(member);
              JsonNode set = status.path("data").path(0);
              return status.path("state").asText().equals("INGESTING")
                  && set.path("live").asText().equals(member.name())
                  && set.path("serving").asBoolean();
            })
        .findFirst();
  }

  private void awaitCopies() {
    cluster.awaitThat(
        "both standbys have the newest generation",
        () ->
            serving()
                .map(leader -> status(leader).path("data").path(0).path("copies"))
                .filter(copies -> copies.findValuesAsText("state").equals(List.of("same", "same")))
                .isPresent());
  }

  private void verifyCopies(String expected) {
    Member leader = awaitServing();
    String generation = status(leader).path("data").path(0).path("generation").asText();
    for (Member member : cluster.members()) {
      if (member != leader) {
        verify(member, "copies/" + SET + "@ssyncd-" + generation, expected);
      }
    }
  }

  private void verify(Member member, String directory, String expected) {
    if (!checksum(member, directory).equals(expected)) {
      throw new IllegalStateException(
          directory + " on " + member.name() + " differs from the files that were written");
    }
  }

  /** Returns a checksum over the name, size and CRC of every file in the directory. */
  private String checksum(Member member, String directory) {
    return sh(
        disk(member), "cd " + directory + "; find . -type f -exec cksum {} + | sort | sha256sum");
  }

  private long term() {
    return cluster.statuses().stream().mapToLong(s -> s.path("term").asLong()).max().orElseThrow();
  }

  private CpuTime cpuTime() throws IOException {
    long own = 0;
    long children = 0;
    for (Member member : cluster.members()) {
      String stat = Files.readString(Path.of("/proc/" + member.daemon().pid() + "/stat"));
      // After the command name, index 11 is utime, followed by stime, cutime and cstime.
      String[] fields = stat.substring(stat.lastIndexOf(')') + 2).split(" ", -1);
      own += Long.parseLong(fields[11]) + Long.parseLong(fields[12]);
      children += Long.parseLong(fields[13]) + Long.parseLong(fields[14]);
    }
    return new CpuTime(own / TICKS_PER_SECOND, children / TICKS_PER_SECOND);
  }

  private void time(String name, Runnable phase) {
    long start = System.nanoTime();
    phase.run();
    rounds.add(name, LatencyRounds.seconds(start));
  }

  private DataHost disk(Member member) {
    return disks.get(cluster.members().indexOf(member));
  }

  private static JsonNode status(Member member) {
    return member.status().orElse(MissingNode.getInstance());
  }

  private static ObjectNode switchToMaster() {
    return ControlCall.request("switch").put("to", "master");
  }

  private static ObjectNode datasetRequest(String verb) {
    return ControlCall.request(verb).put("set", SET);
  }

  private void request(Member member, ObjectNode request) {
    try {
      ControlCall.Reply reply = ControlCall.ask(member.control(), request, TIMEOUT);
      if (reply.exit() != 0) {
        throw new IllegalStateException(request + ": " + reply.error() + cluster.describe());
      }
    } catch (IOException e) {
      throw new IllegalStateException(request + " got no response" + cluster.describe(), e);
    }
  }

  private static String sh(DataHost host, String script) {
    List<String> command = new ArrayList<>(host.before());
    command.addAll(List.of("sh", "-ec", "cd \"$0\"; " + script, host.mount().toString()));
    return Command.run(Path.of("."), command, TIMEOUT).ok().out();
  }
}
