package io.ssyncd.node.probe;

import static org.assertj.core.api.Assertions.assertThat;

import io.ssyncd.node.NodeConfig.Probe;
import io.ssyncd.node.NodeStatus.ProbeStatus.State;
import io.ssyncd.session.Bytes;
import java.io.IOException;
import java.net.InetAddress;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;

/** The part of {@code WireSamples} that covers probes. The samples must not change. */
public final class ProbeWireSamples {
  private static final Duration TIMEOUT = Duration.ofSeconds(2);
  private static final ProbeResult.Certificate CERTIFICATE =
      new ProbeResult.Certificate(
          "ab".repeat(32), Instant.ofEpochSecond(1), Instant.ofEpochSecond(2));

  private ProbeWireSamples() {}

  /** Returns the encodings in hexadecimal, and checks that each decodes to its sample. */
  public static Map<String, String> encodings() throws IOException {
    Map<String, String> encodings = new TreeMap<>();
    int checksum =
        ProbeCodec.checksum(
            new Probe(
                "shop",
                Probe.Type.HTTPS,
                Optional.of(InetAddress.getByName("192.0.2.1")),
                443,
                "shop.example",
                "/health",
                List.of(200, 401),
                TIMEOUT,
                /* standbys= */ true,
                Probe.ProxyProtocol.NONE));
    ProbeCodec.Request request = new ProbeCodec.Request("shop", checksum, "lb2", TIMEOUT);
    assertThat(ProbeCodec.decodeRequest(ProbeCodec.encode(request))).isEqualTo(request);
    encodings.put("probe-request", Bytes.of(ProbeCodec.encode(request)).hex());

    for (String outcome : List.of("PASSED", "FAILED", "NOT_RUN")) {
      ProbeResult result =
          new ProbeResult(
              "shop", ProbeResult.Outcome.valueOf(outcome), "cause", TIMEOUT, CERTIFICATE, 0);
      assertThat(ProbeCodec.decodeResult("shop", ProbeCodec.encode(result))).isEqualTo(result);
      encodings.put("probe-" + outcome, Bytes.of(ProbeCodec.encode(result)).hex());
    }

    List<ProbeReport> reports =
        List.of(
            new ProbeReport("a", 1, State.UNCHECKED, "", false, false, false, null),
            new ProbeReport("b", 2, State.PASSING, "", true, false, false, CERTIFICATE),
            new ProbeReport("c", 3, State.FAILING, "503", false, true, false, null),
            new ProbeReport("d", 4, State.NOT_READY, "refused", false, false, true, null));
    assertThat(ProbeCodec.decodeReports(ProbeCodec.encodeReports(reports, List.of())))
        .isEqualTo(reports);
    encodings.put("probe-reports", ProbeCodec.encodeReports(reports, List.of()).hex());
    return encodings;
  }

  /** Returns the same for PROXY headers, a proxy's own redirect, and ports without a probe. */
  public static Map<String, String> coverageEncodings() {
    Map<String, String> encodings = new TreeMap<>();
    for (String version : List.of("V1", "V2")) {
      Probe probe =
          new Probe(
              "shop",
              Probe.Type.HTTP,
              Optional.empty(),
              80,
              "shop.example",
              "/health",
              List.of(200),
              TIMEOUT,
              /* standbys= */ true,
              Probe.ProxyProtocol.valueOf(version));
      encodings.put("probe-checksum-" + version, Integer.toHexString(ProbeCodec.checksum(probe)));
    }

    ProbeResult redirect =
        new ProbeResult("shop", ProbeResult.Outcome.PASSED, "", TIMEOUT, null, 443);
    assertThat(ProbeCodec.decodeResult("shop", ProbeCodec.encode(redirect))).isEqualTo(redirect);
    encodings.put("probe-redirect", Bytes.of(ProbeCodec.encode(redirect)).hex());

    List<String> gaps = List.of("first gap", "second gap");
    Bytes reports =
        ProbeCodec.encodeReports(
            List.of(new ProbeReport("a", 1, State.PASSING, "", true, false, false, null)), gaps);
    assertThat(ProbeCodec.decodeGaps(reports)).isEqualTo(gaps);
    encodings.put("probe-gaps", reports.hex());
    return encodings;
  }
}
