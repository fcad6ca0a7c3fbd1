package io.ssyncd.bench;

import com.fasterxml.jackson.databind.node.ObjectNode;
import io.ssyncd.testkit.Host;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;

/**
 * Compares a replicated map with etcd. Both run as three processes with fsync and default settings,
 * and take turns in each round. The map's writer is inside a member, and etcd's is a gRPC client.
 */
final class MapBenchmark implements AutoCloseable {
  private static final int PUTS = 50_000;
  private static final int SINGLE_PUTS = 2000;

  /** The JIT compiler optimises code that runs once per commit only after about 15,000 commits. */
  private static final int WARM_UP_SINGLE_PUTS = 30_000;

  private static final List<Integer> IN_FLIGHT = List.of(64, 1024);

  private final List<Process> members = new ArrayList<>();
  private int series;
  private long written;

  interface Put {
    void run(int number) throws IOException;
  }

  static void run(Path directory, int rounds, ObjectNode out)
      throws IOException, InterruptedException {
    BenchmarkResults warmUp = new BenchmarkResults();
    BenchmarkResults results = new BenchmarkResults();
    try (MapBenchmark bench = new MapBenchmark();
        EtcdCluster etcd = new EtcdCluster(directory.resolve("etcd"))) {
      bench.startMembers(directory);
      bench.runRound(etcd, warmUp);
      bench.write(bench.leader(), WARM_UP_SINGLE_PUTS, 1);
      bench.write((bench.leader() + 1) % bench.members.size(), WARM_UP_SINGLE_PUTS, 1);
      bench.runRound(etcd, new BenchmarkResults());
      for (int round = 0; round < rounds; round++) {
        bench.runRound(etcd, results);
      }
      bench.verify();
    }
    warmUp.writeMeans(out.putObject("beforeWarmUp"));
    results.writeToJson(out);
    for (String name : List.of("PerSecondWith64", "PerSecondWith1024", "LeaderMs", "FollowerMs")) {
      results.writeRatio(out, "ratioOf" + name, "map" + name, "etcd" + name);
    }
  }

  private void startMembers(Path directory) throws IOException {
    List<Host> hosts = Host.createLoopbackHosts(3);
    for (int i = 0; i < hosts.size(); i++) {
      List<String> command = new ArrayList<>();
      command.add(Path.of(System.getProperty("java.home"), "bin", "java").toString());
      command.addAll(
          List.of(
              "-cp", System.getProperty("java.class.path"), MapBenchmarkMember.class.getName()));
      command.addAll(List.of(Integer.toString(i), directory.resolve("map" + i).toString()));
      hosts.forEach(
          host -> command.add(hosts.indexOf(host) + "=" + host.address() + ":" + Host.PORT));
      members.add(
          new ProcessBuilder(command).redirectError(ProcessBuilder.Redirect.INHERIT).start());
    }
  }

  private void runRound(EtcdCluster etcd, BenchmarkResults results) throws IOException {
    for (int inFlight : IN_FLIGHT) {
      results.add("mapPerSecondWith" + inFlight, write(leader(), PUTS, inFlight));
      long began = System.nanoTime();
      etcd.createRecords(SessionKeyGenerator.withPaddedPrefix(nextPrefix()), PUTS, inFlight);
      results.add("etcdPerSecondWith" + inFlight, PUTS * 1e9 / (System.nanoTime() - began));
    }
    for (boolean onLeader : new boolean[] {true, false}) {
      String name = onLeader ? "LeaderMs" : "FollowerMs";
      results.add(
          "map" + name, write((leader() + (onLeader ? 0 : 1)) % members.size(), SINGLE_PUTS, 1));
      SessionKeyGenerator keys = SessionKeyGenerator.withPaddedPrefix(nextPrefix());
      try (EtcdPutClient client = etcd.connect(onLeader)) {
        results.add(
            "etcd" + name,
            medianMillis(SINGLE_PUTS, i -> client.putKeyRange(keys, i, 1, i + 1, 1)));
      }
    }
  }

  static double medianMillis(int count, Put put) throws IOException {
    long[] nanos = new long[count];
    for (int i = 0; i < count; i++) {
      long began = System.nanoTime();
      put.run(i);
      nanos[i] = System.nanoTime() - began;
    }
    Arrays.sort(nanos);
    return nanos[count / 2] / 1e6;
  }

  private String nextPrefix() {
    return "series" + series++ + "x";
  }

  private int leader() throws IOException {
    return Integer.parseInt(request(0, "leader"));
  }

  private double write(int member, int count, int inFlight) throws IOException {
    written += count;
    return Double.parseDouble(request(member, nextPrefix() + " " + count + " " + inFlight));
  }

  private void verify() throws IOException {
    for (int member = 0; member < members.size(); member++) {
      if (Long.parseLong(request(member, "size")) != written) {
        throw new IOException("Member " + member + " does not have all " + written + " entries.");
      }
    }
  }

  private String request(int member, String line) throws IOException {
    Process process = members.get(member);
    process.outputWriter(StandardCharsets.UTF_8).append(line).append('\n').flush();
    String response = process.inputReader(StandardCharsets.UTF_8).readLine();
    if (response == null) {
      throw new IOException("Member " + member + " has exited.");
    }
    return response;
  }

  @Override
  public void close() {
    members.forEach(process -> process.destroyForcibly().onExit().join());
  }
}
