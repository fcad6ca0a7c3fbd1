package io.ssyncd.log.net;

import static org.assertj.core.api.Assertions.assertThat;

import java.net.InetAddress;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

class AddressSyntaxTest {
  @ParameterizedTest
  @CsvSource({
    "10.0.0.1:7777, 10.0.0.1, 7777",
    "lb_1.example-site.net:65535, lb_1.example-site.net, 65535",
    "[fd00::1]:7777, fd00::1, 7777",
    "[::]:1, ::, 1",
    "[::ffff:10.0.0.1]:80, ::ffff:10.0.0.1, 80",
    "[fe80::1%eth0.7]:80, fe80::1%eth0.7, 80"
  })
  void keepsTheSpellingOfAHost(String text, String host, int port) {
    assertThat(HostPort.parse(text, 1)).contains(new HostPort(host, port));
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "",
        "lb1",
        "lb1:",
        ":80",
        "lb1:0",
        "lb1:65536",
        "lb1:+80",
        "lb 1:80",
        "fd00::1:80",
        "[fd00::1]",
        "[fd00:::1]:80",
        "[lb1]:80",
        "[::1%a b]:80",
        "[::1",
        "http://lb1:80"
      })
  void rejectsAMalformedHostAndPort(String text) {
    assertThat(HostPort.parse(text, 1)).isEmpty();
  }

  @ParameterizedTest
  @CsvSource({
    "10.0.0.1, 10.0.0.1",
    "::ffff:10.0.0.1, 10.0.0.1",
    "FD00::1, fd00:0:0:0:0:0:0:1",
    "[fd00::1], fd00:0:0:0:0:0:0:1"
  })
  void parsesIpAddresses(String text, String address) {
    assertThat(IpLiterals.parse(text).map(InetAddress::getHostAddress)).contains(address);
  }

  @ParameterizedTest
  @ValueSource(strings = {"", "10.1", "010.0.0.1", "10.0.0.256", "cafe", "localhost", "[", "[]"})
  void rejectsNamesAndAmbiguousAddresses(String text) {
    assertThat(IpLiterals.parse(text)).isEmpty();
  }
}
