package io.ssyncd.bench;

import io.ssyncd.pound.standin.Farm;
import io.ssyncd.pound.standin.PoundCfgWriter;
import io.ssyncd.testkit.FarmConfigChangeTestCase;
import io.ssyncd.testkit.TestClusterMember;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import org.awaitility.Awaitility;
import org.jspecify.annotations.Nullable;

/**
 * Runs the real Pound for one farm on one balancer. Each balancer has a private /tmp for Pound's
 * sockets.
 */
final class RealPoundProcess implements AutoCloseable {
  private static final Duration TIMEOUT = Duration.ofSeconds(30);

  private final Path binary;
  private final TestClusterMember member;
  private final FarmConfigChangeTestCase change;
  private @Nullable Process process;

  RealPoundProcess(Path binary, TestClusterMember member, FarmConfigChangeTestCase change) {
    this.binary = binary;
    this.member = member;
    this.change = change;
  }

  TestClusterMember member() {
    return member;
  }

  FarmConfigChangeTestCase testCase() {
    return change;
  }

  /** Writes the configuration file that Pound reads at its next start. */
  void writeConfigFile(Farm farm) throws IOException {
    Files.writeString(
        member.poundConfig(change.name()),
        PoundCfgWriter.write(
            farm,
            "Daemon 0",
            "LogFacility -",
            "Alive 1",
            "Grace 1",
            "ThreadModel dynamic",
            "Control \"/tmp/" + change.name() + ".ctl\""));
  }

  /**
   * Restarts Pound without any sessions. Call {@link #awaitAcceptingConnections} before sending
   * requests.
   */
  void restart() throws IOException {
    close();
    String config = member.poundConfig(change.name()).toString();
    process =
        new ProcessBuilder(
                member
                    .host()
                    .buildCommandLineToRunOnHost(
                        binary.toString(),
                        "-s",
                        "-f",
                        config,
                        "-p",
                        "/tmp/" + change.name() + ".pid"))
            .redirectErrorStream(true)
            .redirectOutput(
                ProcessBuilder.Redirect.appendTo(
                    member.directory().resolve(change.name() + ".log").toFile()))
            .start();
  }

  /** Waits until Pound accepts client connections, which takes a few seconds after its start. */
  void awaitAcceptingConnections() {
    int port = change.before().listeners().get(0).port();
    InetSocketAddress listener = new InetSocketAddress(member.host().address(), port);
    Awaitility.await(change.name() + " is served by " + member.name())
        .atMost(TIMEOUT)
        .pollDelay(Duration.ZERO)
        .pollInterval(Duration.ofMillis(5))
        .ignoreExceptionsInstanceOf(IOException.class)
        .until(
            () -> {
              try (Socket socket = new Socket()) {
                socket.connect(listener);
                return true;
              }
            });
  }

  /**
   * Sends SIGKILL to Pound's monitor process and then to its worker, and waits for both to exit.
   */
  @Override
  public void close() {
    if (process == null) {
      return;
    }
    List<ProcessHandle> all = new ArrayList<>(List.of(process.toHandle()));
    all.addAll(process.descendants().toList());
    all.forEach(ProcessHandle::destroyForcibly);
    Awaitility.await(change.name() + " ends")
        .atMost(TIMEOUT)
        .pollDelay(Duration.ZERO)
        .pollInterval(Duration.ofMillis(5))
        .until(() -> all.stream().noneMatch(ProcessHandle::isAlive));
    process = null;
  }
}
