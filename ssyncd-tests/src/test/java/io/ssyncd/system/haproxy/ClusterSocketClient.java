package io.ssyncd.system.haproxy;

import static org.assertj.core.api.Assertions.assertThat;

import io.ssyncd.testkit.DaemonCluster;
import io.ssyncd.testkit.TestClusterMember;
import java.io.IOException;
import java.net.UnixDomainSocketAddress;
import java.nio.channels.Channels;
import java.nio.channels.SocketChannel;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import org.awaitility.Awaitility;

/** Sends HAProxy's commands to a member's cluster socket. */
final class ClusterSocketClient {
  private ClusterSocketClient() {}

  static Path pathOf(TestClusterMember member) {
    return Path.of(member.controlSocket() + ".haproxy");
  }

  static String send(TestClusterMember member, String command) throws IOException {
    try (SocketChannel socket = SocketChannel.open(UnixDomainSocketAddress.of(pathOf(member)))) {
      socket.write(StandardCharsets.ISO_8859_1.encode(command + "\n"));
      return new String(
          Channels.newInputStream(socket).readAllBytes(), StandardCharsets.ISO_8859_1);
    }
  }

  /** Sends a command that has no output, and asserts that every balancer has applied it. */
  static void apply(TestClusterMember member, String command) throws IOException {
    assertThat(send(member, command)).as("%s on %s", command, member.name()).isBlank();
  }

  /** Waits until the member accepts stored commands, and changes nothing. */
  static void awaitReady(TestClusterMember member) {
    Awaitility.await("the cluster socket of " + member.name())
        .atMost(DaemonCluster.TIMEOUT)
        .ignoreExceptionsInstanceOf(IOException.class)
        .untilAsserted(
            () ->
                assertThat(send(member, "enable server absent/absent"))
                    .startsWith("No such backend"));
  }
}
