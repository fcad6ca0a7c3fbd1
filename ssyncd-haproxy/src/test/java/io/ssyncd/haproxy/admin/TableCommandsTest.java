package io.ssyncd.haproxy.admin;

import static com.google.common.primitives.Bytes.concat;
import static io.ssyncd.haproxy.admin.TableCommands.Removal.GONE;
import static io.ssyncd.haproxy.admin.TableCommands.Removal.REFUSED;
import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import io.ssyncd.haproxy.admin.TableCommands.Removal;
import io.ssyncd.haproxy.peers.Connector;
import io.ssyncd.haproxy.peers.KeyType;
import io.ssyncd.node.runtime.MemberRuntime;
import io.ssyncd.session.Bytes;
import io.ssyncd.session.Kind;
import io.ssyncd.session.OpaqueKey;
import io.ssyncd.session.Scope;
import io.ssyncd.testkit.HaproxyProcess;
import java.io.IOException;
import java.net.UnixDomainSocketAddress;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.HexFormat;
import java.util.List;
import java.util.Random;
import java.util.Set;
import java.util.TreeSet;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Nested;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

class TableCommandsTest {
  private static final HexFormat HEX = HexFormat.of();

  private static OpaqueKey keyOf(String table, KeyType type, byte[] key) {
    return new OpaqueKey(
        new Scope(Kind.HAPROXY, table), Bytes.of(concat(new byte[] {(byte) type.code}, key)));
  }

  private static OpaqueKey stringKey(String table, String text) {
    return keyOf(table, KeyType.STRING, text.getBytes(ISO_8859_1));
  }

  @ParameterizedTest
  @ValueSource(strings = {"", "a\nb", "a\r", "a\0b"})
  void stringThatCouldEndACommandHasNoArgument(String text) {
    assertThat(TableCommands.keyArgument(stringKey("shop", text))).isNull();
  }

  @Test
  void binaryOrMalformedKeyHasNoArgument() {
    assertThat(TableCommands.keyArgument(keyOf("shop", KeyType.BINARY, new byte[4]))).isNull();
    assertThat(TableCommands.keyArgument(keyOf("shop", KeyType.IP, new byte[3]))).isNull();
  }

  @Nested
  @Tag("haproxy")
  class RealHaproxy {
    /** Parts of keys that mean something to the parser of the admin socket. */
    private static final List<String> PARTS =
        List.of(
            "a",
            "b",
            " ",
            "\t",
            ";",
            "\\",
            "<",
            "<<",
            " <<EOF",
            "\n",
            "\r",
            "\"",
            "'",
            "#",
            "@1",
            "> ",
            "\205",
            "\377",
            ";clear table ssyncd/keys");

    private HaproxyProcess haproxy;

    @BeforeEach
    void requireHaproxy(@TempDir Path directory) throws IOException {
      haproxy = new HaproxyProcess(directory);
      assumeTrue(HaproxyProcess.isInstalled(), "HAProxy is not installed");
    }

    @AfterEach
    void stopHaproxy() {
      haproxy.close();
    }

    /** A request creates the entry for its cookie. The response names the entry's request count. */
    private void start(String type, String converter) throws IOException {
      haproxy
          .configure(
              """
                table keys type %s size 200k store http_req_cnt
              backend shop
                http-request track-sc0 req.cook(SID)%s table ssyncd/keys
                http-request return status 200 content-type text/plain string . hdr backend %%[sc_http_req_cnt(0)]
              """
                  .formatted(type, converter))
          .start();
    }

    private AdminSocket admin() throws Exception {
      return AdminSocket.open(
          MemberRuntime.system(),
          Connector.system(),
          AdminAddress.of(UnixDomainSocketAddress.of(haproxy.adminSocket())));
    }

    /** A stream can track its entry for a moment after its client has the response. */
    private List<Removal> clear(List<OpaqueKey> keys) throws Exception {
      try (AdminSocket admin = admin()) {
        return await()
            .pollInSameThread()
            .atMost(Duration.ofMinutes(1))
            .until(
                () -> TableCommands.clear(admin, "ssyncd", keys),
                removals -> !removals.contains(Removal.IN_USE));
      }
    }

    @ParameterizedTest
    @CsvSource({
      "INTEGER, 4000000000, ee6b2800, 1852516352",
      "INTEGER, -1, ffffffff, 1",
      "INTEGER, 0, 00000000, 1",
      "IP, 192.0.2.200, c00002c8, 192.0.2.20",
      "IP, 0.0.0.0, 00000000, 255.255.255.255",
      "IPV6, 2001:db8::ff01, 20010db800000000000000000000ff01, 2001:db8::1",
      "IPV6, ::ffff:192.0.2.1, 00000000000000000000ffffc0000201, ::192.0.2.1",
      "IPV6, ::192.0.2.1, 000000000000000000000000c0000201, ::ffff:192.0.2.1"
    })
    void clearsAKeyOfEachTypeAndKeepsItsNeighbor(
        KeyType type, String client, String bytes, String neighbor) throws Exception {
      start(type.word(), "");
      haproxy.visit(List.of(client, neighbor));

      assertThat(clear(List.of(keyOf("/keys", type, HEX.parseHex(bytes))))).containsExactly(GONE);
      assertThat(haproxy.visit(List.of(client, neighbor))).containsExactly("1", "2");
    }

    @Test
    void clearsExactlyTheChosenKeysAmongOddOnes() throws Exception {
      long seed = Long.getLong("ssyncd.seed", 1);
      Random random = new Random(seed);
      List<String> keys = new ArrayList<>(oddKeys(random));
      Collections.shuffle(keys, random);
      List<String> cookies =
          keys.stream()
              .map(key -> HEX.withPrefix("%").formatHex(key.getBytes(ISO_8859_1)))
              .toList();
      start("string len 254", ",url_dec");
      assertThat(haproxy.visit(cookies)).containsOnly("1");
      List<String> chosen = keys.subList(0, keys.size() / 2);

      List<Removal> removals = clear(chosen.stream().map(key -> stringKey("/keys", key)).toList());

      List<String> counts = haproxy.visit(cookies);
      for (int i = 0; i < keys.size(); i++) {
        String key = keys.get(i);
        boolean cleared = i < chosen.size() && !key.contains("\n") && !key.contains("\r");
        String description = "the key " + cookies.get(i) + " with seed " + seed;
        assertThat(counts.get(i)).as(description).isEqualTo(cleared ? "1" : "2");
        if (i < chosen.size()) {
          assertThat(removals.get(i)).as(description).isEqualTo(cleared ? GONE : REFUSED);
        }
      }
    }

    /** Each random key comes with the keys for which a parser could mistake it. */
    private Set<String> oddKeys(Random random) {
      Set<String> keys = new TreeSet<>(List.of(";".repeat(254), "\\".repeat(254)));
      for (char each = 1; each <= 0xFF; each++) {
        keys.addAll(List.of("" + each, each + "a", "a" + each));
      }
      while (keys.size() < 4000) {
        String key = "";
        for (int parts = 1 + random.nextInt(6); parts > 0; parts--) {
          key += PARTS.get(random.nextInt(PARTS.size()));
          keys.addAll(List.of(key, key.strip(), key.replace("\\", ""), key.replace(";", "\\;")));
        }
      }
      keys.remove("");
      return keys;
    }

    @Test
    void refusalsDoNotShiftTheResultsOfOtherKeys() throws Exception {
      start("string", "");
      haproxy.visit(List.of("x"));

      assertThat(
              clear(
                  List.of(
                      stringKey("/keys", ""),
                      stringKey("/keys", "absent"),
                      stringKey("unknown", "x"),
                      stringKey("/keys", "x"))))
          .containsExactly(REFUSED, GONE, REFUSED, GONE);
      assertThat(haproxy.entryCount("ssyncd/keys")).isZero();
    }

    @Test
    void haproxyCannotClearABinaryKey() throws Exception {
      start("binary len 2", "");
      haproxy.visit(List.of("ab"));

      assertThat(clear(List.of(stringKey("/keys", "ab"), stringKey("/keys", "6162"))))
          .containsExactly(REFUSED, REFUSED);
      assertThat(haproxy.entryCount("ssyncd/keys")).isOne();
    }

    @Test
    void socketWithoutPermissionRefuses() throws Exception {
      start("string", "");
      haproxy.visit(List.of("x"));

      try (AdminSocket admin = admin()) {
        admin.run("user");
        assertThat(TableCommands.clear(admin, "ssyncd", List.of(stringKey("/keys", "x"))))
            .containsExactly(REFUSED);
      }
      assertThat(haproxy.entryCount("ssyncd/keys")).isOne();
    }

    @Test
    void clearsAHundredThousandKeys() throws Exception {
      start("string len 32", "");
      List<String> cookies = HaproxyProcess.cookies(0, 100_001);
      haproxy.visitPipelined(cookies);

      assertThat(
              clear(
                  IntStream.range(1, cookies.size())
                      .mapToObj(i -> stringKey("/keys", cookies.get(i)))
                      .toList()))
          .hasSize(100_000)
          .containsOnly(GONE);
      assertThat(haproxy.entryCount("ssyncd/keys")).isOne();
    }
  }
}
