package io.ssyncd.bench;

import io.ssyncd.testkit.DelayingProxy;
import io.ssyncd.testkit.Host;
import io.ssyncd.testkit.UnpackedDistribution;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.StringJoiner;
import java.util.concurrent.TimeUnit;

/** Three {@link MapBenchmarkMember} processes with default JVM flags, numbered from 0. */
final class MapCluster implements AutoCloseable {
  static final int SIZE = 3;

  private static final int PROXIED_PORT = Host.PORT + 1;

  private final Path directory;
  private final List<Host> hosts = Host.createLoopbackHosts(SIZE);
  private final List<Process> members = new ArrayList<>();
  private final List<DelayingProxy> proxies = new ArrayList<>();
  private final String classPath;

  MapCluster(Path directory) throws IOException {
    this(directory, Optional.empty(), /* proxied= */ false);
  }

  MapCluster(Path directory, UnpackedDistribution release) throws IOException {
    this(directory, Optional.of(release), /* proxied= */ false);
  }

  /** Starts members that support {@link #setRoundTrip}, optionally on an earlier release's jars. */
  static MapCluster behindProxies(Path directory, Optional<UnpackedDistribution> release)
      throws IOException {
    return new MapCluster(directory, release, /* proxied= */ true);
  }

  private MapCluster(Path directory, Optional<UnpackedDistribution> release, boolean proxied)
      throws IOException {
    this.directory = directory;
    this.classPath =
        release.map(earlier -> earlier.home() + "/lib/*:").orElse("")
            + System.getProperty("java.class.path");
    if (proxied) {
      for (Host host : hosts) {
        proxies.add(
            new DelayingProxy(
                new InetSocketAddress(host.address(), Host.PORT),
                new InetSocketAddress(host.address(), PROXIED_PORT)));
      }
    }
    for (int member = 0; member < SIZE; member++) {
      members.add(start(member));
    }
  }

  private Process start(int member) throws IOException {
    List<String> command = new ArrayList<>();
    command.add(Path.of(System.getProperty("java.home"), "bin", "java").toString());
    command.addAll(List.of("-cp", classPath, MapBenchmarkMember.class.getName()));
    command.addAll(List.of(Integer.toString(member), directory.resolve("m" + member).toString()));
    command.add(hosts.get(member).address() + ":" + (proxies.isEmpty() ? Host.PORT : PROXIED_PORT));
    for (int i = 0; i < SIZE; i++) {
      command.add(i + "=" + hosts.get(i).address() + ":" + Host.PORT);
    }
    return new ProcessBuilder(command).redirectError(ProcessBuilder.Redirect.INHERIT).start();
  }

  /** Waits until all members have caught up with a leader, and returns the leader. */
  int leader() throws IOException {
    String leader = "";
    for (int member = 0; member < SIZE; member++) {
      leader = request(member, "leader");
    }
    return Integer.parseInt(leader);
  }

  int follower() throws IOException {
    return (leader() + 1) % SIZE;
  }

  long pid(int member) {
    return members.get(member).pid();
  }

  /** Sends a command with its arguments, and waits for the response. */
  String request(int member, Object... words) throws IOException {
    StringJoiner line = new StringJoiner(" ", "", "\n");
    for (Object word : words) {
      line.add(word.toString());
    }
    Process process = members.get(member);
    process.outputWriter(StandardCharsets.UTF_8).append(line.toString()).flush();
    String response = process.inputReader(StandardCharsets.UTF_8).readLine();
    if (response == null) {
      throw new IOException("Member " + member + " has exited.");
    }
    return response;
  }

  void requireEntries(long count) throws IOException {
    for (int member = 0; member < SIZE; member++) {
      if (Long.parseLong(request(member, "size")) != count) {
        throw new IOException("Member " + member + " does not have all " + count + " entries.");
      }
    }
  }

  /** Sends SIGKILL. Unlike {@link Process#destroyForcibly}, this leaves standard input open. */
  void kill(int member) {
    members.get(member).toHandle().destroyForcibly();
  }

  void killAndErase(int member) throws IOException {
    members.get(member).destroyForcibly().onExit().join();
    SystemBench.deleteRecursively(directory.resolve("m" + member));
  }

  void setRoundTrip(Duration roundTrip) {
    proxies.forEach(proxy -> proxy.setRoundTrip(roundTrip));
  }

  /** Makes the member call {@code close()} and exit, without waiting for either. */
  void beginShutdown(int member) throws IOException {
    members.get(member).getOutputStream().close();
  }

  /** Waits until a member has exited, and starts it again with its data. */
  void restart(int member) throws IOException, InterruptedException {
    if (!members.get(member).waitFor(1, TimeUnit.MINUTES)) {
      throw new IOException("Member " + member + " has not exited after a minute.");
    }
    members.set(member, start(member));
  }

  @Override
  public void close() throws IOException {
    members.forEach(process -> process.destroyForcibly().onExit().join());
    for (DelayingProxy proxy : proxies) {
      proxy.close();
    }
  }
}
