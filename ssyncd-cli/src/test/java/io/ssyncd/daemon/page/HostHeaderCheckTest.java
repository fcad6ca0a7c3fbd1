package io.ssyncd.daemon.page;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class HostHeaderCheckTest {
  private final HostHeaderCheck own = new HostHeaderCheck("lb1.example.org");

  @ParameterizedTest
  @ValueSource(
      strings = {
        "127.0.0.1:7780",
        "10.0.0.1",
        "[::1]:7780",
        "[fe80::1%25eth0]:7780",
        "localhost:7780",
        "lb1:7780",
        "LB1.example.org:7780"
      })
  void acceptsIpAddressesShortNamesAndConfiguredHostName(String header) {
    assertThat(own.isHostHeaderAllowed(header)).isTrue();
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "",
        "evil.example",
        "evil.example:7780",
        "127.0.0.1.evil.example",
        "localhost.",
        "lb1.example.org.evil.example",
        "127.0.0.1 evil.example",
        "[::1].evil.example"
      })
  void rejectsHostNamesThatAllowDnsRebinding(String header) {
    assertThat(own.isHostHeaderAllowed(header)).isFalse();
  }

  @Test
  void rejectsMissingHostHeader() {
    assertThat(own.isHostHeaderAllowed(null)).isFalse();
  }
}
