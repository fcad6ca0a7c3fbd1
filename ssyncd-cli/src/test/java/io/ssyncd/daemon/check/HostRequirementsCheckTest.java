package io.ssyncd.daemon.check;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.ssyncd.daemon.settings.Settings;
import io.ssyncd.daemon.settings.internal.SettingsException;
import io.ssyncd.daemon.settings.internal.SettingsFile;
import io.ssyncd.log.LogConfig;
import io.ssyncd.node.Warning;
import java.util.List;
import org.junit.jupiter.api.Test;

/**
 * Tests the setup warnings with literal IP addresses only. {@code CheckCommandTest} covers host
 * names and kernel settings.
 */
class HostRequirementsCheckTest {
  private static Settings settings(String own, String other, String more) throws SettingsException {
    String text =
        """
        ssyncd {
          node = lb1
          cluster.tls.enabled = false
          cluster.members { lb1.address = "%s:7777", lb2.address = "%s:7778" }
          %s
        }
        """;
    return SettingsFile.parse(text.formatted(own, other, more), "test.conf");
  }

  private static List<String> findings(String own, String other) throws SettingsException {
    return new HostRequirementsCheck(settings(own, other, ""))
        .warnings().stream().map(each -> each.code() + " " + each.fields().get("member")).toList();
  }

  private static Settings onLoopback(String more) throws SettingsException {
    return settings("127.0.0.1", "127.0.0.2", more);
  }

  @Test
  void acceptsAClusterThatIsEntirelyOnLoopback() throws SettingsException {
    assertThat(findings("127.0.1.1", "127.0.0.2")).isEmpty();
    assertThat(findings("[::1]", "[::1]")).isEmpty();
    assertThat(findings("0.0.0.0", "127.0.0.1")).isEmpty();
  }

  @Test
  void warnsAboutMisconfiguredMemberAddresses() throws SettingsException {
    assertThat(findings("127.0.1.1", "203.0.113.2")).containsExactly("address-loopback lb1");
    assertThat(findings("203.0.113.1", "127.0.1.1"))
        .containsExactly("address-not-local lb1", "address-loopback lb2");
    assertThat(findings("0.0.0.0", "203.0.113.2")).isEmpty();
  }

  @Test
  void checksTheListenAddressInsteadOfTheForwardedAddress() throws SettingsException {
    Settings sidecar =
        settings("203.0.113.1", "203.0.113.2", "cluster.listen = \"127.0.0.1:7000\"");
    Settings mistyped = onLoopback("cluster.listen = \"203.0.113.9:7000\"");

    assertThat(sidecar.node().log().listen())
        .contains(new LogConfig.MemberAddress("127.0.0.1", 7000));
    assertThat(new HostRequirementsCheck(sidecar).warnings()).isEmpty();
    assertThat(new HostRequirementsCheck(sidecar).summarizeConfiguration())
        .endsWith("It listens on 127.0.0.1:7000.");
    assertThat(new HostRequirementsCheck(mistyped).warnings())
        .extracting(Warning::code)
        .contains("address-not-local");
  }

  @Test
  void rejectsAMalformedListenAddress() {
    assertThatThrownBy(() -> onLoopback("cluster.listen = \"0.0.0.0\""))
        .hasMessageContaining("cluster.listen must be HOST:PORT");
  }

  @Test
  void listeningOnTheNetworkNeedsAnExplicitTlsSetting() {
    String text =
        """
        ssyncd {
          node = lb1
          cluster { listen = "0.0.0.0:7777", members.lb1.address = "127.0.0.1:7777" }
        }
        """;

    assertThatThrownBy(() -> SettingsFile.parse(text, "test.conf"))
        .hasMessageContaining("cluster.tls is missing");
  }

  @Test
  void warnsIfSectionIsConfiguredButNotEnabled() throws SettingsException {
    assertThat(
            onLoopback("nft.maps = [\"inet shop clients\"], recent.tables = [\"_*\"]").warnings())
        .extracting(Warning::code)
        .containsExactly("section-not-enabled", "section-not-enabled");
    Settings deliberate = onLoopback("nft { enabled = false, maps = [\"inet shop clients\"] }");
    assertThat(deliberate.warnings()).isEmpty();
    assertThat(new HostRequirementsCheck(deliberate).warnings()).isEmpty();
    assertThat(onLoopback("").warnings()).isEmpty();
  }

  @Test
  void witnessIgnoresNftAndXtRecentConfigurationSections() throws SettingsException {
    Settings witness =
        onLoopback(
            """
            cluster.members.lb1.witness = true
            nft { enabled = true, maps = ["inet shop clients"] }
            recent {}
            """);
    HostRequirementsCheck check = new HostRequirementsCheck(witness);

    assertThat(witness.warnings()).isEmpty();
    assertThat(check.warnings()).isEmpty();
    assertThat(check.summarizeConfiguration())
        .isEqualTo("lb1 is a witness and only votes. It listens on 127.0.0.1:7777.");
  }

  @Test
  void summarizesWhatThisMemberReplicates() throws SettingsException {
    Settings all =
        onLoopback(
            """
            http.farms.shop {}
            recent.enabled = true
            nft { enabled = true, maps = ["inet shop clients*"] }
            files.sets { web.path = /srv/web, other { path = /srv/other, members = [lb2] } }
            """);

    assertThat(new HostRequirementsCheck(all).summarizeConfiguration())
        .isEqualTo(
            "lb1 will replicate http farm shop, xt_recent tables, nftables maps (inet shop"
                + " clients*), file set web. It listens on 127.0.0.1:7777.");
    assertThat(new HostRequirementsCheck(settings("[::1]", "[::1]", "")).summarizeConfiguration())
        .isEqualTo("lb1 has nothing to replicate in this configuration. It listens on [::1]:7777.");
  }
}
