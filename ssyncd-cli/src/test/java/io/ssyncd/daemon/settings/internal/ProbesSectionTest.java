package io.ssyncd.daemon.settings.internal;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatExceptionOfType;

import io.ssyncd.daemon.settings.Settings;
import io.ssyncd.node.NodeConfig.Probe;
import io.ssyncd.node.NodeConfig.Probes;
import io.ssyncd.source.settings.Reload;
import java.net.InetAddress;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Optional;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class ProbesSectionTest {
  @TempDir Path dir;

  private Settings read(String promotion) throws Exception {
    String text =
        """
        ssyncd {
          node = lb1
          cluster { tls { enabled = false }, members { lb1 { address = "127.0.0.1:7777" } } }
          promotion.vip = ["10.0.0.100"]
        """;
    return SettingsFile.read(
        Files.writeString(dir.resolve("ssyncd.conf"), text + promotion + "\n}"));
  }

  @Test
  void readsTheManualsExampleAndReloadsItsKeys() throws Exception {
    String manual = Files.readString(Path.of("../docs/operations/probes.md"));
    int start = manual.indexOf("promotion {");
    Settings settings = read(manual.substring(start, manual.indexOf("```", start)));

    Probes probes = settings.node().promotion().probes();
    var first = Optional.of(InetAddress.getByName("10.0.0.100"));
    var second = Optional.of(InetAddress.getByName("2001:db8::100"));
    assertThat(probes.list())
        .containsExactly(
            new Probe(
                "shop",
                Probe.Type.HTTP,
                first,
                80,
                "shop.example.com",
                "/health",
                List.of(200),
                Probe.TIMEOUT,
                /* standbys= */ true,
                Probe.ProxyProtocol.NONE),
            new Probe(
                "secure",
                Probe.Type.HTTPS,
                first,
                443,
                "shop.example.com",
                "/",
                List.of(),
                Probe.TIMEOUT,
                /* standbys= */ true,
                Probe.ProxyProtocol.NONE),
            new Probe(
                "mail",
                Probe.Type.TCP,
                second,
                25,
                "",
                "/",
                List.of(),
                Probe.TIMEOUT,
                /* standbys= */ true,
                Probe.ProxyProtocol.NONE));
    assertThat(probes.addresses().get("lb2"))
        .containsExactly(InetAddress.getByName("10.0.0.2"), InetAddress.getByName("2001:db8::2"));
    assertThat(settings.values().keySet())
        .filteredOn(key -> key.contains("promotion.probe"))
        .isNotEmpty()
        .allMatch(key -> SettingCatalog.reloadRule(key) == Reload.REPLICATION);
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      textBlock =
          """
          probes = [{ port = 80 }]                        | probes must be a section
          probes.a { type = tcp }                         | a.port is missing
          probes.a { type = tcp, port = 25, path = "/" }  | a.path requires the type http or https
          probes.a { type = udp }                         | a.type must be one of
          probes.a { proxy-protocol = true }              | a.proxy-protocol must be one of
          probes.a { port = 0 }                           | a.port must be between
          probes.a { path = health }                      | the path must start with a slash
          probes.a { path = "/a\\r\\nX: y" }              | the path must start with a slash
          probes.a { host = "shop:80" }                   | the host must be a name
          probes.a { status = [200, ok] }                 | must be an HTTP status
          probes.a { vip = "10.0.0.99" }                  | must be one of the addresses in promotion.vip
          probes.a { timeout = 60 s  }                    | a.timeout must be between
          probes.a { prot = 80 }                          | did you mean port?
          probes."a b" { port = 80 }                      | the name must have
          probe-addresses.lb1 = "lb1.example"             | must be a list of IP addresses
          """)
  void explainsAnInvalidSetting(String setting, String problem) {
    assertThatExceptionOfType(SettingsException.class)
        .isThrownBy(() -> read("promotion." + setting))
        .satisfies(e -> assertThat(e.problems()).singleElement().asString().contains(problem));
  }

  @Test
  void limitsTheNumberOfProbes() {
    String many =
        IntStream.rangeClosed(0, Probes.MAX_PROBES)
            .mapToObj(i -> "promotion.probes.p" + i + " {}\n")
            .collect(Collectors.joining());
    assertThatExceptionOfType(SettingsException.class)
        .isThrownBy(() -> read(many))
        .satisfies(e -> assertThat(e.problems()).singleElement().asString().contains("at most 16"));
  }
}
