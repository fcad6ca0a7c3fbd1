package io.ssyncd.daemon.settings.internal;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.ssyncd.daemon.settings.Settings;
import io.ssyncd.node.Warning;
import io.ssyncd.session.Feed;
import io.ssyncd.session.Kind;
import io.ssyncd.sink.nft.NftEndpoints;
import io.ssyncd.source.nft.NftConfig;
import io.ssyncd.source.nft.NftConfig.RecentTables;
import java.time.Duration;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Tests parsing and validation of the {@code nft} configuration section. */
class NftSectionTest {
  private static Settings read(String section) throws SettingsException {
    return SettingsFile.parse(
        """
        ssyncd {
          node = lb1
          cluster { tls { enabled = false }, members { lb1 { address = "127.0.0.1:7777" } } }
          nft { %s }
        }
        """
            .formatted(section),
        "ssyncd.conf");
  }

  @Test
  void readsEverySettingOfDocumentedNftExample() throws Exception {
    Settings settings =
        read(
            """
            enabled = true
            maps = ["inet shop clients*", "ip nftlb persist-*"]
            interval = 2 s
            refresh-percent = 5
            conntrack = off
            backends { "inet shop *" = "inet shop backends" }
            from-recent { "inet shop clients" { tables = "_shop_0x*_sessions", seconds = 120 } }
            materialise = continuous
            """);
    NftConfig config = settings.kind(NftEndpoints.class).config();
    assertThat(settings.node().feeds()).containsExactly(new Feed(Kind.NFT, "*"));
    assertThat(config.maps().match("ip nftlb persist-shop")).isTrue();
    assertThat(config.maps().match("inet shop bans")).isFalse();
    assertThat(config.interval()).isEqualTo(Duration.ofSeconds(2));
    assertThat(config.refreshPercent()).isEqualTo(5);
    assertThat(config.conntrack()).isFalse();
    assertThat(config.backends()).isEqualTo(Map.of("inet shop *", "inet shop backends"));
    assertThat(config.fromRecent())
        .isEqualTo(Map.of("inet shop clients", new RecentTables("_shop_0x*_sessions", 120)));
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      value = {
        "enabled = true | nft.maps is missing: nft.maps must list the maps",
        "maps = [clients] | \"inet shop clients\", where FAMILY is ip, ip6, inet, arp, bridge or"
            + " netdev; \"clients\"",
        "maps = [\"inet6 shop clients\"] | \"inet6 shop clients\" does not",
        "maps = [\"ip s m\"], conntrack = on | nft.conntrack must be one of [auto, off], not"
            + " \"on\"",
        "maps = [\"ip s m\"], refresh-percent = 0 | nft.refresh-percent must be between 1 and 50,"
            + " not 0",
        "backends { \"ip s m\" = \"backends\" } | the backend set as FAMILY TABLE NAME",
        "backends { \"ip s m\" = \"ip s b*\" } | one set, not a glob: \"ip s b*\"",
        "from-recent { \"ip s m\" { tables = \"_s_0x*_t\", seconds = 9 } } | not in nft.maps",
        "maps = [\"ip s *\"], from-recent { \"ip s *\" { tables = \"_s_0x*_t\", seconds = 9 } } |"
            + " one map, not a glob",
        "maps = [\"ip s m\"], from-recent { \"ip s m\" { tables = \"_s_*\", seconds = 9 } } |"
            + " \"_s_*\" does not",
        "maps = [\"ip s m\"], from-recent { \"ip s m\" { tables = \"_s_0x*_t\" } } | seconds is"
            + " missing",
        "maps = [\"ip s m\"], from-recents {} | did you mean from-recent?"
      })
  void rejectsInvalidSettingAndExplainsExpectedValue(String section, String problem) {
    assertThatThrownBy(() -> read(section))
        .isInstanceOfSatisfying(
            SettingsException.class,
            e -> assertThat(e.problems()).hasSize(1).allMatch(each -> each.contains(problem)));
  }

  @Test
  void warnsAboutDuplicateMap() throws Exception {
    assertThat(read("maps = [\"ip s a\", \"ip s a\", \"ip s b\"]").warnings())
        .extracting(Warning::text)
        .anyMatch(text -> text.contains("\"ip s a\" twice"));
  }

  @Test
  void openingNftEndpointFailsWhenNoMapsAreConfigured() throws Exception {
    NftEndpoints endpoints = read("").kind(NftEndpoints.class);
    assertThatThrownBy(() -> endpoints.open(new Feed(Kind.NFT, "*")))
        .hasMessageStartingWith("nft.maps must list");
  }
}
