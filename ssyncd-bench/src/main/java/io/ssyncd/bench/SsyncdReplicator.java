package io.ssyncd.bench;

import com.fasterxml.jackson.databind.JsonNode;
import io.ssyncd.testkit.ClusterSpec;
import io.ssyncd.testkit.ControlSocketClient;
import io.ssyncd.testkit.DaemonCluster;
import io.ssyncd.testkit.Host;
import io.ssyncd.testkit.SystemdSocket;
import io.ssyncd.testkit.TestClusterMember;
import io.ssyncd.testkit.UnpackedDistribution;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.UUID;
import java.util.stream.Stream;

/**
 * Three daemons with TLS, one shared directory and the default settings. A member is ready when it
 * sends {@code READY=1}, as it does to systemd. Later notifications are not read, so the daemon may
 * log once that it cannot send them.
 */
final class SsyncdReplicator implements DirectoryReplicator {
  private final DaemonCluster cluster;
  private final String socketPrefix = "@ssyncd-bench-" + UUID.randomUUID() + "-";
  private final Map<Integer, SystemdSocket> notifications = new HashMap<>();

  /**
   * @param directory holds the daemons' files. It may be that of an earlier run.
   * @param withFarm whether each member has a farm with a simulated Pound
   */
  SsyncdReplicator(Path directory, DirectoryTrees trees, boolean withFarm) throws IOException {
    ClusterSpec spec = SystemBench.baseClusterSpec(directory).enableTls();
    if (withFarm) {
      spec.addFarm(SystemBench.FARM, "4x86400").simulateRealPoundWriteLatency();
    }
    for (int member = 0; member < writers(); member++) {
      String name = "lb" + (member + 1);
      spec.addMemberConfigLine(
          name, "directories.sets.bench.path = \"" + trees.root(member) + "\"");
      spec.setMemberEnvironmentVariable(name, "NOTIFY_SOCKET", socketPrefix + member);
    }
    SsyncdCluster.addConfiguredSettings(spec);
    if (Files.exists(directory.resolve("tls"))) {
      SystemBench.deleteRecursively(directory.resolve("tls"));
    }
    cluster = spec.onHosts(hosts(Files.createDirectories(directory))).build();
    for (TestClusterMember member : cluster.members()) {
      SsyncdCluster.restoreDefaults(member);
    }
  }

  /** Reuses the addresses of an earlier run, because the Raft log holds them. */
  private List<Host> hosts(Path directory) throws IOException {
    Path file = directory.resolve("addresses");
    if (!Files.exists(file)) {
      Files.write(file, Host.createLoopbackHosts(writers()).stream().map(Host::address).toList());
    }
    return Files.readAllLines(file).stream().map(address -> new Host(address, List.of())).toList();
  }

  SsyncdReplicator running(UnpackedDistribution release) {
    cluster.members().forEach(member -> member.setInstalledDistribution(release));
    return this;
  }

  DaemonCluster cluster() {
    return cluster;
  }

  private TestClusterMember member(int member) {
    return cluster.members().get(member);
  }

  @Override
  public void start(int member) throws IOException {
    notifications.put(member, new SystemdSocket(socketPrefix + member));
    member(member).start();
  }

  @Override
  public void awaitReady(int member) throws IOException {
    SystemdSocket socket = Objects.requireNonNull(notifications.get(member));
    while (!socket.receive().contains("READY=1")) {
      long unused = pid(member);
    }
  }

  @Override
  public void stop(int member) throws IOException {
    member(member).stop();
    Objects.requireNonNull(notifications.remove(member)).close();
  }

  @Override
  public long pid(int member) throws IOException {
    if (!member(member).isAlive()) {
      throw new IOException(member(member).describeStatusAndLogTail());
    }
    return member(member).daemonProcess().pid();
  }

  @Override
  public boolean isBusy() throws IOException {
    for (TestClusterMember member : cluster.members()) {
      JsonNode status = readStatus(member);
      if (!status.required("state").asText().equalsIgnoreCase("current")
          || status.required("scanning").asBoolean()
          || status.required("unpublished").asLong() > 0
          || status.required("toFetch").asLong() > 0) {
        return true;
      }
    }
    return false;
  }

  @Override
  public String describe() throws IOException {
    StringBuilder text = new StringBuilder();
    for (TestClusterMember member : cluster.members()) {
      JsonNode status = readStatus(member);
      text.append("\n  ").append(member.name());
      for (String field :
          List.of("state", "reason", "files", "scanning", "unpublished", "toFetch", "failed")) {
        text.append(' ').append(field).append('=').append(status.path(field).asText());
      }
    }
    return text.toString();
  }

  private static JsonNode readStatus(TestClusterMember member) throws IOException {
    return member
        .sendRequest(ControlSocketClient.newRequest("directories-status"))
        .result()
        .requiredAt("/sets/0");
  }

  /** Returns the size of a member's index, including its write-ahead log. */
  long indexBytes(int member) throws IOException {
    try (Stream<Path> files = Files.walk(member(member).dataDirectory().resolve("directories"))) {
      return files.filter(Files::isRegularFile).mapToLong(file -> file.toFile().length()).sum();
    }
  }

  @Override
  public void close() throws IOException {
    cluster.close();
    for (SystemdSocket socket : notifications.values()) {
      socket.close();
    }
  }
}
