package io.ssyncd.system;

import static org.assertj.core.api.Assertions.assertThat;

import io.ssyncd.testkit.Cluster;
import io.ssyncd.testkit.ClusterSpec;
import io.ssyncd.testkit.Command;
import io.ssyncd.testkit.DaemonProcess;
import io.ssyncd.testkit.Distribution;
import io.ssyncd.testkit.Member;
import java.io.IOException;
import java.net.StandardProtocolFamily;
import java.net.UnixDomainSocketAddress;
import java.nio.channels.ServerSocketChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** What a daemon does not start with: exit code 78 (75 if it may pass), and a message. */
@ExtendWith(ShowsLogsOnFailure.class)
@Tag("long")
class RefusedStartTest {
  private static final int CONFIGURATION = 78;
  private static final int TRY_AGAIN = 75;

  @TempDir Path dir;

  @Test
  void anUnknownKeyIsNamedWithFileAndLine() throws IOException {
    Member member = one(spec().line("http.soket-dir = /tmp"));

    assertThat(exitOf(member)).isEqualTo(CONFIGURATION);
    assertThat(member.output())
        .contains(member.config() + ":" + lineOf(member, "soket-dir"))
        .containsPattern("ssyncd\\.http\\.soket-dir .*unknown.* socket-dir");
  }

  @Test
  void checkNamesTheSameAndStartsNothing() throws IOException {
    Member member =
        one(
            spec()
                .line("nodes = lb1")
                .line("cluster.heartbeat = soon")
                .line("nft { enabled = true, maps = [clients] }"));

    Command.Result check =
        Command.run(
            List.of(
                Distribution.built().ssyncd().toString(),
                "--check",
                "--config",
                member.config().toString()));

    assertThat(check.exit()).isEqualTo(CONFIGURATION);
    assertThat(check.err())
        .contains(member.config() + ":" + lineOf(member, "nodes ") + ": ssyncd.nodes is unknown")
        .contains(member.config() + ":" + lineOf(member, "= soon") + ": ssyncd.cluster.heartbeat")
        .contains(member.config() + ":" + lineOf(member, "[clients]") + ": ssyncd.nft.maps ")
        .contains("\"inet shop clients\"");
    assertThat(member.data()).doesNotExist();
  }

  @Test
  void anAddressBeyondLoopbackWithoutAWordOnTlsIsRefused() {
    Member member = one(spec());
    member.reconfigure("tls { enabled = false }", "");
    member.reconfigure(member.host().address(), "192.0.2.1");

    assertThat(exitOf(member)).isEqualTo(CONFIGURATION);
    assertThat(member.output()).contains("ssyncd.cluster.tls is missing");
  }

  @Test
  void anAddressThatThisHostDoesNotHaveYetIsNoFaultOfTheConfiguration() {
    for (String host : List.of("192.0.2.1", "no-such-host.invalid")) {
      Member member = one(spec());
      member.reconfigure(member.host().address(), host);

      assertThat(exitOf(member)).isEqualTo(TRY_AGAIN);
      assertThat(member.output()).contains("Cannot listen on " + host);
    }
  }

  @Test
  void aControlSocketThatIsADirectoryIsNamed() throws IOException {
    Member member = one(spec());
    Files.createDirectories(member.control());

    assertThat(exitOf(member)).isEqualTo(CONFIGURATION);
    assertThat(member.output()).contains(member.control() + " is a directory");
  }

  @Test
  void aDataDirectoryThatIsAFileIsNamed() throws IOException {
    Member member = one(spec());
    Files.writeString(member.data(), "not a directory");

    assertThat(exitOf(member)).isEqualTo(CONFIGURATION);
    assertThat(member.output()).contains(member.data().toString());
    assertThat(member.data()).hasContent("not a directory");
  }

  @Test
  void aDiskThatFailsWhileItIsReadIsTriedAgain() throws IOException {
    Member member = one(spec());
    Files.createDirectories(member.data());
    // Whoever reads its own memory from the beginning is told of an input/output error.
    Path unused =
        Files.createSymbolicLink(member.data().resolve("identity"), Path.of("/proc/self/mem"));

    assertThat(exitOf(member)).isEqualTo(TRY_AGAIN);
    assertThat(member.output()).contains("Input/output error");
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "cluster { include \"%s\" }",
        "cluster.key-file = \"%s\"",
        "cluster.tls { enabled = true, certificate = \"%1$s\", key = \"%1$s\", ca = \"%1$s\" }"
      })
  void aReadErrorInAFileThatTheConfigurationNamesIsTriedAgain(String line) throws IOException {
    Path file = Files.createSymbolicLink(dir.resolve("unreadable.conf"), Path.of("/proc/self/mem"));
    Member member = one(spec().line(line.formatted(file)));

    assertThat(exitOf(member)).isEqualTo(TRY_AGAIN);
    assertThat(member.output()).contains("unreadable.conf", "Input/output error");
  }

  @Test
  void aReadErrorInTheConfigurationIsTriedAgain() throws IOException {
    Path config = Files.createSymbolicLink(dir.resolve("ssyncd.conf"), Path.of("/proc/self/mem"));

    assertThat(exitOf(config, dir.resolve("output"))).isEqualTo(TRY_AGAIN);
    assertThat(dir.resolve("output")).content().contains("Input/output error");
  }

  @Test
  void aSecondDaemonOnADataDirectoryIsRefusedAndTheFirstGoesOn() throws IOException {
    try (Cluster cluster = spec().build()) {
      Member first = cluster.start().awaitLeader();
      Path copy = dir.resolve("second.conf");
      Files.writeString(
          copy,
          Files.readString(first.config())
              .replace(first.control().toString(), dir.resolve("second.sock").toString()));

      int exit = exitOf(copy, dir.resolve("second.log"));

      assertThat(exit).as("may pass: the first may end").isEqualTo(TRY_AGAIN);
      assertThat(dir.resolve("second.log")).content().contains(first.data().toString());
      assertThat(first.ctl("status").exit()).isZero();
    }
  }

  @Test
  void aControlSocketThatAnotherDaemonServesMayPass() throws IOException {
    Member member = one(spec());
    Files.createDirectories(member.control().getParent());
    try (ServerSocketChannel other = ServerSocketChannel.open(StandardProtocolFamily.UNIX)) {
      other.bind(UnixDomainSocketAddress.of(member.control()));

      assertThat(exitOf(member)).isEqualTo(TRY_AGAIN);
    }
    assertThat(member.output()).contains(member.control() + " is in use");
  }

  @Test
  void defect10_aFarmNameThatOverrunsPoundsMemoryIsRefused() {
    Member member = one(spec().line("http.farms." + "f".repeat(200) + " {}"));

    assertThat(exitOf(member)).isEqualTo(CONFIGURATION);
    assertThat(member.output()).containsPattern("1 to 26 .* 200");
  }

  private ClusterSpec spec() {
    return ClusterSpec.in(dir).members("lb1");
  }

  private static Member one(ClusterSpec spec) {
    try (Cluster cluster = spec.build()) {
      return cluster.members().get(0);
    }
  }

  private static int exitOf(Member member) {
    try (member) {
      return member.start().daemon().awaitExit();
    }
  }

  private static int exitOf(Path config, Path log) {
    try (DaemonProcess daemon = DaemonProcess.start(List.of(), config, Map.of(), log)) {
      return daemon.awaitExit();
    }
  }

  private static int lineOf(Member member, String text) throws IOException {
    List<String> lines = Files.readAllLines(member.config());
    for (int i = 0; i < lines.size(); i++) {
      if (lines.get(i).contains(text)) {
        return i + 1;
      }
    }
    throw new AssertionError(text);
  }
}
