package io.ssyncd.daemon.settings.internal;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.ssyncd.daemon.settings.Settings;
import io.ssyncd.haproxy.HaproxyEndpoints;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class HaproxySectionTest {
  private static Settings parse(String keys) throws SettingsException {
    return SettingsFile.parse(
        """
        ssyncd {
          node = a
          cluster { name = c, tls.enabled = false, members.a.address = "127.0.0.1:7777" }
          haproxy { enabled = true, %s }
        }
        """
            .formatted(keys),
        "ssyncd.conf");
  }

  @ParameterizedTest
  @CsvSource({"/run/p.sock, 0", "' unix@/run/p.sock ', 0", "127.0.0.1:1024, 1", "[::1]:1024, 1"})
  void acceptsPathsAndWarnsAboutTcpAddresses(String peer, int warnings) throws SettingsException {
    Settings settings = parse("peer = \"" + peer + "\"");

    assertThat(settings.kind(HaproxyEndpoints.class).objections()).hasSize(warnings);
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      value = {
        "tables = [] | remove it to replicate all tables",
        "admin-socket = admin.sock | haproxy.admin-socket must be an absolute path",
        "peer = /run/a.sock, admin-socket = /run/a.sock | not the address of haproxy.peer",
        "per-host-addresses = [cache api] | without spaces",
        "tables = [shop api] | without spaces",
        "tables = [shop], name = my host | localpeer",
        "tables = [shop], peer = peers.sock | absolute path",
        "tables = [shop], peer = \"127.0.0.1:99999\" | with a port from 1 to 65535"
      })
  void namesTheMistake(String keys, String message) {
    assertThatThrownBy(() -> parse(keys)).hasMessageContaining(message);
  }
}
