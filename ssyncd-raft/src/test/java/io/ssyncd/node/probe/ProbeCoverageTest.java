package io.ssyncd.node.probe;

import static org.assertj.core.api.Assertions.assertThat;

import io.ssyncd.node.NodeConfig.Probe;
import io.ssyncd.node.NodeConfig.Probes;
import io.ssyncd.node.NodeStatus.ProbeStatus.State;
import io.ssyncd.node.peer.ClientPorts;
import java.net.InetAddress;
import java.time.Instant;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import org.junit.jupiter.api.Test;

class ProbeCoverageTest {
  private static final Probe SITE = probe("site", Probe.Type.HTTP, 80);
  private static final Probe SECURE = probe("secure", Probe.Type.HTTPS, 443);
  private static final String REDIRECT = "the probe site receives only the proxy's own redirect";

  private static Probe probe(String name, Probe.Type type, int port) {
    return new Probe(
        name,
        type,
        Optional.empty(),
        port,
        "",
        "/",
        List.of(),
        Probe.TIMEOUT,
        /* standbys= */ true,
        Probe.ProxyProtocol.NONE);
  }

  @Test
  void secondVipNeedsAProbeOnlyIfItHasItsOwnFrontend() throws Exception {
    var vip = Optional.of(InetAddress.getByName("fd00::100"));
    var probe =
        new Probe(
            "site",
            Probe.Type.HTTP,
            vip,
            80,
            "",
            "/",
            List.of(),
            Probe.TIMEOUT,
            /* standbys= */ true,
            Probe.ProxyProtocol.NONE);
    var ports =
        ClientPorts.parseFrontends(
            List.of(
                List.of("10.0.0.100:80", "fd00::100:80"),
                List.of("10.0.0.1:80"),
                List.of("10.0.0.101:80")));
    assertThat(
            ProbeCoverage.findGaps(
                Map.of(probe, 0), List.of(ports), List.of(InetAddress.getByName("10.0.0.1"))))
        .containsExactly("no probe covers port 80 of 10.0.0.101");
  }

  @Test
  void namesEachPortWithoutAProbeOnce() {
    var ports = ClientPorts.parse(List.of(":443", "[::]:443", ":70-90", ":25", "127.0.0.1:1"));
    assertThat(
            ProbeCoverage.findGaps(
                Map.of(SITE, 0), List.of(ports, ClientPorts.unknown("why")), List.of()))
        .containsExactly(
            "no probe covers ports 25, 443", "the proxy's ports are unknown, because why");
  }

  @Test
  void redirectIsCoveredOnlyByARequestToItsOtherPortThatIsNotRedirected() {
    assertThat(gaps(Map.of(SITE, 443, SECURE, 0))).isEmpty();
    assertThat(gaps(Map.of(SITE, 443))).containsExactly(REDIRECT);
    assertThat(gaps(Map.of(SITE, 80, probe("api", Probe.Type.HTTP, 80), 0)))
        .containsExactly(REDIRECT);
    assertThat(gaps(Map.of(SITE, 443, probe("tls", Probe.Type.TCP, 443), 0)))
        .containsExactly(REDIRECT);
    assertThat(gaps(Map.of(SITE, 443, SECURE, 443)))
        .singleElement()
        .asString()
        .contains("secure, site");
  }

  @Test
  void gapsFitBehindTheLargestReports() {
    var certificate = new ProbeResult.Certificate("ab".repeat(32), Instant.EPOCH, Instant.EPOCH);
    var report =
        new ProbeReport(
            "n".repeat(32), 1, State.FAILING, "d".repeat(999), true, true, true, certificate);
    var field =
        ProbeCodec.encodeReports(
            Collections.nCopies(Probes.MAX_PROBES, report),
            Collections.nCopies(3, "g".repeat(999)));
    assertThat(ProbeCodec.decodeReports(field)).hasSize(Probes.MAX_PROBES);
    assertThat(ProbeCodec.decodeGaps(field)).hasSize(3);
  }

  private static List<String> gaps(Map<Probe, Integer> redirects) {
    return ProbeCoverage.findGaps(redirects, List.of(), List.of());
  }
}
