package io.ssyncd.haproxy.override;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import io.ssyncd.testkit.HaproxyProcess;
import io.ssyncd.testkit.NetworkNamespace;
import java.io.IOException;
import java.net.UnixDomainSocketAddress;
import java.nio.channels.Channels;
import java.nio.channels.SocketChannel;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.List;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** The cluster socket's protocol. A plain HAProxy's own socket is the oracle. */
@Tag("haproxy")
class ClusterSocketTest extends SocketFixture {
  private Path map;
  private String sections;
  private Balancer one;
  private Balancer two;

  @BeforeEach
  void startTwo() throws IOException {
    map = write("routes.map", "a 1\n");
    sections =
        ServerOverridesTest.FARM
            + "  http-request set-var(txn.route) path,map(%s)\n  acl inline path /x\n"
                .formatted(map);
    one = start(sections);
    two = start(sections);
  }

  private static String exchange(HaproxyProcess haproxy, String input) throws IOException {
    return haproxy.command(input.substring(0, input.length() - 1));
  }

  @Test
  void respondsAsHaproxyDoes() throws IOException {
    HaproxyProcess plain = startPlain(sections);
    for (String input :
        List.of(
            "get weight shop/web1\n",
            "set weight shop/web1 7; get weight shop/web1;get weight shop/none\n",
            "set server shop/web1 state sleepy\n",
            "set server shop/none state maint\n",
            "set server shop/web1 addr 127.0.0.9 port 81\n",
            "set severity-output number;del map " + map + " none;get weight none/a\n",
            "experimental-mode on;experimental-mode\n",
            "operator;disable server shop/web1;show cli level\n",
            "add map " + map + " <<\nb 2\nc 3 4\n\n",
            "add map " + map + " d\\;e f\\ g;get map " + map + " d\\;e\n",
            "add map /no/such.map a b\n",
            "prompt\nset weight shop/web2 2;get weight shop/web2\nget weight shop/web1\nquit\n")) {
      assertThat(one.exchange(input)).as(input).isEqualTo(exchange(plain, input));
    }
    assertThat(one.exchange("get weight shop/web1\r\n")).isEqualTo("7 (initial 1)\n\n");
    assertThat(servers(two.haproxy)).isEqualTo(servers(plain));
    assertThat(entries(two.haproxy, "map", map)).isEqualTo(entries(plain, "map", map));
  }

  @Test
  void everyRefusalNamesHaproxysOwnSocket() throws IOException {
    one.hasQuorum = false;
    assertThat(one.send("disable server shop/web1"))
        .contains("no quorum", one.haproxy.adminSocket().toString());
    assertThat(one.send("get weight shop/web1")).isEqualTo("1 (initial 1)\n\n");
    one.hasQuorum = true;
    for (String command :
        List.of(
            "disable frontend clients",
            "set server shop/web1 ssl on",
            "dump ssl cert any.pem",
            "add acl #1 /y",
            "set table unshared key a",
            "show\0info")) {
      assertThat(one.send(command))
          .as(command)
          .startsWith("ssyncd: The command is refused")
          .contains(one.haproxy.adminSocket().toString());
    }
    assertThat(log).isEmpty();
    assertThat(servers(one.haproxy).get("web1")).contains("ready");
  }

  @Test
  void aPayloadCannotSmuggleACommand() throws IOException {
    one.send("add map " + map + " <<END\nb 2\n\ndisable server shop/web1\nEND");
    assertThat(servers(one.haproxy).get("web1")).contains("ready");
    assertThat(entries(two.haproxy, "map", map))
        .containsExactly("a 1", "b 2", "disable server shop/web1");
  }

  @Test
  void commandsRunAlthoughTheClientHasGone() throws IOException {
    try (SocketChannel channel = SocketChannel.open(UnixDomainSocketAddress.of(one.socket))) {
      channel.write(
          StandardCharsets.US_ASCII.encode(
              "get weight shop/web1;disable server shop/web1;disable server shop/web2\n"));
    }
    eventually(() -> assertThat(servers(two.haproxy).get("web2")).contains("maint"));
  }

  @Test
  void anUnknownOutcomeIsReportedAndUndone() throws IOException {
    one.commitsArrive = false;
    try (SocketChannel channel = SocketChannel.open(UnixDomainSocketAddress.of(one.socket))) {
      channel.write(StandardCharsets.US_ASCII.encode("disable server shop/web1\n"));
      channel.shutdownOutput();
      assertThat(
              new String(Channels.newInputStream(channel).readAllBytes(), StandardCharsets.UTF_8))
          .containsSubsequence("The commit is slow", "The outcome is unknown");
    }
    eventually(() -> assertThat(servers(one.haproxy).get("web1")).contains("ready"));
  }

  @Test
  void socatGetsOutputBeforeItExitsIfHaproxyIsDown() throws IOException {
    one.haproxy.close();
    try (SocketChannel channel = SocketChannel.open(UnixDomainSocketAddress.of(one.socket))) {
      channel.write(StandardCharsets.US_ASCII.encode("disable server shop/web1\n"));
      channel.shutdownOutput();
      assertThat(
              new String(Channels.newInputStream(channel).readAllBytes(), StandardCharsets.UTF_8))
          .containsSubsequence("The commit is slow", "nothing was committed");
    }
  }

  @Test
  void theResponseNamesABalancerThatMustRetry() throws IOException {
    two.haproxy.close();
    assertThat(one.send("disable server shop/web1"))
        .contains("committed, but lb2 has not applied it");
    two.stopDaemon();
    assertThat(one.send("disable server shop/web2")).contains("lb2", "does not respond");
    two.haproxy.start();
    two.startDaemon();
    assertThat(servers(two.haproxy)).isEqualTo(servers(one.haproxy));
  }

  @Test
  void momentaryCommandsRunEverywhereAndAreNotStored() throws IOException {
    one.run("shutdown sessions server shop/web1; set server shop/#1 health down");
    assertThat(two.haproxy.command("show stat")).containsPattern("shop,web1,.*,DOWN");
    assertThat(log).isEmpty();
  }

  @Test
  void followsTheAccessRightsOfHaproxysSocket() throws IOException {
    assumeTrue(NetworkNamespace.isRunningAsRoot(), "changing an owner needs root");
    Path own = one.haproxy.adminSocket();
    Files.setAttribute(own, "unix:uid", 1);
    Files.setAttribute(own, "unix:gid", 2);
    Files.setPosixFilePermissions(own, PosixFilePermissions.fromString("rw-rw----"));
    eventually(
        () ->
            assertThat(Files.readAttributes(one.socket, "unix:uid,gid,mode"))
                .isEqualTo(Files.readAttributes(own, "unix:uid,gid,mode")));
  }

  @Test
  void neverReplacesAnotherFile() throws IOException {
    Files.move(write("other", "text"), one.socket, StandardCopyOption.ATOMIC_MOVE);
    eventually(() -> assertThat(one.warnings()).contains("haproxy-cluster-socket"));
    assertThat(one.socket).hasContent("text");
    Files.delete(one.socket);
    eventually(() -> assertThat(one.warnings()).doesNotContain("haproxy-cluster-socket"));
    one.run("disable server shop/web1");
  }
}
