package io.ssyncd.log.atomix.net;

import static io.ssyncd.log.atomix.net.EchoTransports.awaitFailure;
import static io.ssyncd.log.atomix.net.EchoTransports.echo;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.ssyncd.log.Audience;
import io.ssyncd.log.LoopbackNetwork;
import io.ssyncd.log.atomix.net.TransportIdentity.MemberEndpoint;
import io.ssyncd.log.net.OwnHostsFile;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import org.awaitility.core.ThrowingRunnable;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.io.TempDir;

class TransportRoutesTest {

  private final LoopbackNetwork network = LoopbackNetwork.findUnused();
  private final EchoTransports transports = new EchoTransports();

  @TempDir Path directory;

  @AfterEach
  void stop() {
    transports.close();
  }

  @Test
  void firstRequestFallsBackWhenTheListedAddressBelongsToAnotherMember() throws Exception {
    Map<String, MemberEndpoint> configured = Map.of("a", at(2), "b", at(1));
    Transport a = start("a", configured, null);
    Transport b = start("b", configured, null);
    a.setMembers(Map.of("a", at(1), "b", at(2)));
    b.setMembers(Map.of("a", at(1), "b", at(2)));

    assertThat(echo(a, "b")).isEqualTo("hi");
    assertThat(a.routeInUse("b")).contains(at(1).text());
    assertThat(a.membershipRejectionReason()).isNull();
  }

  @Test
  void returnsToTheListedAddressOnceTheMemberRespondsThere() throws Exception {
    Transport a = start("a", Map.of("a", at(1), "b", at(2)), null);
    start("b", Map.of("a", at(1), "b", at(2)), null);
    a.setMembers(Map.of("a", at(1), "b", at(3)));
    assertThat(echo(a, "b")).isEqualTo("hi");

    start("b", Map.of("a", at(1), "b", at(3)), null);

    awaitUntil(() -> assertThat(a.routeInUse("b")).contains(at(3).text()));
  }

  @Test
  void configuredAddressOfARemovedMemberIsNotAllowed() throws Exception {
    Map<String, MemberEndpoint> configured = Map.of("a", at(1), "b", at(2));
    Transport a = start("a", configured, null);
    start("b", configured, null).setMembers(Map.of("b", at(2)));

    awaitFailure(a, "b", "is not a member's address");
  }

  @Test
  void rejectionSurvivesAnUnreachableFallbackRoute() throws Exception {
    Transport a = start("a", Map.of("a", at(1), "b", at(3)), null);
    start("b", Map.of("b", at(2)), null);
    a.setMembers(Map.of("a", at(1), "b", at(2)));

    awaitFailure(a, "b", "at " + at(3).text());

    assertThat(a.membershipRejectionReason()).contains("is not a member's address");
  }

  @Test
  @Tag("raft")
  @Tag("short")
  @ExtendWith(OwnHostsFile.class)
  void establishedConnectionFollowsAChangedRecord() throws Exception {
    publish(network.address(2) + " b.test");
    Transport a = start("a", Map.of("a", at(1), "b", named("b.test")), null);
    start("b", Map.of("a", at(1), "b", at(2)), null);
    start("b", Map.of("a", at(1), "b", at(3)), null)
        .registerHandler(
            "echo",
            (from, bytes) ->
                CompletableFuture.completedFuture("moved".getBytes(StandardCharsets.UTF_8)));
    assertThat(echo(a, "b")).isEqualTo("hi");

    publish(network.address(3) + " b.test");

    awaitUntil(() -> assertThat(echo(a, "b")).isEqualTo("moved"));
  }

  @Test
  @Tag("raft")
  @ExtendWith(OwnHostsFile.class)
  void listenerFollowsItsOwnRecord() throws Exception {
    publish(network.address(1) + " a.test");
    Transport a = start("a", Map.of("a", named("a.test")), null);

    publish("192.0.2.1 a.test");
    awaitUntil(() -> assertThat(a.tlsAndNetworkWarnings().toString()).contains("not-listening"));
    assertThat(a.boundAddress()).isEqualTo(at(1).text());

    publish(network.address(2) + " a.test");
    awaitUntil(() -> assertThat(a.boundAddress()).isEqualTo(at(2).text()));
    awaitUntil(() -> assertThat(a.tlsAndNetworkWarnings()).isEmpty());
  }

  @Test
  @Tag("raft")
  @ExtendWith(OwnHostsFile.class)
  void memberWithAListenAddressNeedNotResolveItsOwnName() throws Exception {
    publish("");
    Transport a = start("a", Map.of("a", named("a.test"), "b", at(2)), at(1));
    Transport b = start("b", Map.of("a", at(1), "b", at(2)), null);

    assertThat(echo(a, "b")).isEqualTo("hi");
    assertThat(echo(b, "a")).isEqualTo("hi");
    assertThat(a.tlsAndNetworkWarnings()).isEmpty();
  }

  @Test
  void memberWithAListenAddressConnectsFromItsListedAddressIfThatIsLocal() throws Exception {
    Map<String, MemberEndpoint> members = Map.of("a", at(1), "b", at(2));
    Transport a = start("a", members, at(11));
    start("b", members, null);

    assertThat(echo(a, "b")).isEqualTo("hi");
  }

  private MemberEndpoint at(int host) {
    return named(network.address(host));
  }

  private static MemberEndpoint named(String host) {
    return new MemberEndpoint(host, LoopbackNetwork.PORT);
  }

  private Transport start(
      String name, Map<String, MemberEndpoint> configured, @Nullable MemberEndpoint listen)
      throws IOException {
    return transports.startWithEchoHandler(
        new Transport(
            new TransportIdentity("test", name, configured, listen, Audience.OPERATOR),
            List.of(),
            NetworkFaultInjector.ALLOW_ALL));
  }

  private void publish(String hostsLine) throws IOException {
    OwnHostsFile.publish(List.of(hostsLine));
  }

  private static void awaitUntil(ThrowingRunnable assertion) {
    await().atMost(Duration.ofSeconds(30)).untilAsserted(assertion);
  }
}
