package io.ssyncd.source.pound;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.ssyncd.node.Reason;
import io.ssyncd.pound.standin.PoundCfgReader;
import io.ssyncd.session.Bytes;
import io.ssyncd.session.HttpKey;
import io.ssyncd.session.HttpSession;
import io.ssyncd.source.pound.FarmConfig.Backend;
import io.ssyncd.source.pound.FarmConfig.Service;
import java.io.IOException;
import java.net.URISyntaxException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.FileTime;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Optional;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

class FarmConfigTest {
  private static final long NOW = 1_800_000_000_000L;
  private static final Bytes KEY = Bytes.utf8("k");

  @TempDir Path dir;

  @Test
  void parsesListenersServicesAndBackendsInPoundsIdOrder() throws Exception {
    // The expected order is the one that poundctl lists for Pound 2.8a.15 running with this file.
    assertThat(describe(shop()))
        .isEqualTo(
            """
            shop, sessions outside of listeners
            0 127.0.0.1:18180
              0 "web" COOKIE PT5M
                0 NUMERIC 127.0.0.1 18181
                1 REDIRECT (UNKNOWN) 0
                2 NUMERIC ::1 18182
                3 NUMERIC 127.0.0.3 18183 disabled
              1 "" NONE PT0S
                0 NUMERIC 127.0.0.1 18181
              2 "retired" IP PT2H
                0 NUMERIC 127.0.0.1 18181
                1 NUMERIC 0:0:0:0:0:ffff:127.0.0.2 18182
            1 [::1]:18143
              0 "hashed" HEADER PT-1S
                0 NUMERIC 127.0.0.1 18181
              1 "login" BASIC PT1M
                0 NAMED localhost 18181
                1 SOCKET /run/app.sock 0
              2 "empty" URL PT1M
            2 127.0.0.1:18184
            """);
  }

  /**
   * The accepted addresses are those that Pound 2.8a.15 reported for sessions on these backends.
   */
  @ParameterizedTest
  @CsvSource({
    "0, 0, 0, 127.0.0.1, 0, ",
    "0, 0, 1, (UNKNOWN), 0, ",
    "0, 0, 2, ::1, 0, ",
    "0, 2, 1, 127.0.0.2, 0, ",
    "1, 1, 0, 127.0.0.1, 0, ",
    "1, 1, 0, ::1, 0, ",
    "1, 1, 1, '\u0001', 0, ",
    "3, 0, 0, 127.0.0.1, 0, UNKNOWN_LISTENER",
    "4294967295, 0, 0, 127.0.0.1, 0, UNKNOWN_LISTENER",
    "0, 3, 0, 127.0.0.1, 0, UNKNOWN_SERVICE",
    "0, 300, 0, 127.0.0.1, 0, UNKNOWN_SERVICE",
    "0, 4294967295, 0, 127.0.0.1, 0, UNKNOWN_SERVICE",
    "0, 1, 0, 127.0.0.1, 0, UNKNOWN_SERVICE",
    "1, 0, 0, 127.0.0.1, 0, UNKNOWN_SERVICE",
    "2, 0, 0, 127.0.0.1, 0, UNKNOWN_SERVICE",
    "0, 0, 4, 127.0.0.1, 0, UNKNOWN_BACKEND",
    "0, 0, 4294967295, 127.0.0.1, 0, UNKNOWN_BACKEND",
    "1, 2, 0, 127.0.0.1, 0, UNKNOWN_BACKEND",
    "0, 0, 0, 127.0.0.2, 0, ADDRESS_CHANGED",
    "0, 0, 0, 127.0.0.1:18181, 0, ADDRESS_CHANGED",
    "0, 0, 0, '', 0, ADDRESS_CHANGED",
    "0, 0, 0, localhost, 0, ADDRESS_CHANGED",
    "0, 2, 0, 127.0.0.9, 0, ADDRESS_CHANGED",
    "0, 0, 1, 127.0.0.1, 0, ADDRESS_CHANGED",
    "0, 0, 3, 127.0.0.1, 0, ADDRESS_CHANGED",
    "1, 1, 0, (UNKNOWN), 0, ADDRESS_CHANGED",
    "1, 1, 1, 127.0.0.1, 0, ADDRESS_CHANGED",
    "0, 0, 3, 127.0.0.3, 0, DISABLED_BACKEND",
    "0, 0, 0, 127.0.0.1, 300, ",
    "0, 0, 0, 127.0.0.1, 301, EXPIRED",
    "0, 2, 0, 127.0.0.1, 301, ",
    "1, 1, 0, 127.0.0.1, 60, ",
    "1, 1, 0, 127.0.0.1, 61, EXPIRED",
  })
  void reportsWhyAnExpiredOrMismatchedSessionIsRejected(
      long listener, long service, long backend, String address, int ageSeconds, Reason reason)
      throws Exception {
    HttpSession session =
        new HttpSession(
            new HttpKey("shop", listener, service, Bytes.utf8("k")),
            backend,
            Bytes.utf8(address),
            NOW - ageSeconds * 1000L);

    assertThat(shop().refusal(session, NOW)).isEqualTo(Optional.ofNullable(reason));
  }

  @ParameterizedTest
  @CsvSource({
    "2001:db8::1, 2001:0DB8:0:0:0:0:0:1, true",
    "2001:db8:0:0:1:0:0:2, 2001:db8::1:0:0:2, true",
    "::ffff:10.0.0.1, 10.0.0.1, true",
    "10.0.0.1, ::ffff:a00:1, true",
    "fe80::1%eth0, fe80::1, true",
    "::1, 0.0.0.1, false",
    "2001:db8::1, 2001:db8::2, false",
    "10.0.0.1, 10.0.0.01, false",
    "10.0.0.1, 10.0.0.257, false",
    "10.0.0.1, 10.0.1, false",
    "10.0.0.1, ' 10.0.0.1', false",
    "::1, ::1::, false",
    "::1, :::, false",
    "app.example, 10.0.0.1, true",
    "app.example, 2001:db8::1, true",
    "app.example, app.example, false",
    "127.1, 127.0.0.1, true",
  })
  void addressesAreComparedByValueAndNeverResolved(String ours, String announced, boolean fits) {
    assertThat(Backend.of(ours, 80, false).isAnnouncedAs(Bytes.utf8(announced))).isEqualTo(fits);
  }

  @Test
  void onlyServicesWithStickySessionsHaveATtl() throws Exception {
    FarmConfig shop = shop();

    assertThat(shop.ttl(new HttpKey("shop", 0, 0, KEY))).contains(Duration.ofSeconds(300));
    assertThat(shop.ttl(new HttpKey("shop", 1, 1, KEY))).contains(Duration.ofSeconds(60));
    assertThat(shop.ttl(new HttpKey("shop", 0, 1, KEY))).isEmpty();
    assertThat(shop.ttl(new HttpKey("shop", 1, 0, KEY))).as("negative").isEmpty();
    assertThat(shop.ttl(new HttpKey("shop", 0, 3, KEY))).isEmpty();
    assertThat(shop.ttl(new HttpKey("shop", HttpKey.MAX_ID, 0, KEY))).isEmpty();
  }

  @Test
  void rejectsASessionKeyThatPoundWouldTruncate() throws Exception {
    for (Bytes key : new Bytes[] {Bytes.utf8("k".repeat(255)), Bytes.utf8("a\0b")}) {
      HttpSession session =
          new HttpSession(new HttpKey("shop", 0, 0, key), 0, Bytes.utf8("127.0.0.1"), NOW);

      assertThat(shop().refusal(session, NOW)).contains(Reason.KEY_SIZE);
    }
  }

  @Test
  void sessionExpiryIsCorrectForExtremeLastAccessTimes() throws Exception {
    for (long lastAccessMs : new long[] {Long.MIN_VALUE, 0, Long.MAX_VALUE}) {
      HttpSession session =
          new HttpSession(new HttpKey("shop", 0, 0, KEY), 0, Bytes.utf8("127.0.0.1"), lastAccessMs);

      assertThat(shop().refusal(session, NOW).isPresent()).isEqualTo(lastAccessMs <= 0);
    }
  }

  @Test
  void parsesTheUserDirective() throws Exception {
    Path named = file("user.cfg", "User \"nobody\"\nName f1\n");
    assertThat(FarmConfig.read(named).user()).isEqualTo("nobody");
    assertThat(FarmConfig.read(file("none.cfg", "Name f1\n")).user()).isEmpty();
  }

  @Test
  void rejectsConfigFileWithDifferentOrMissingFarmName() throws Exception {
    Path shop = resource("shop.cfg");
    Path nameless = file("nameless.cfg", "Daemon 0\n");

    assertThat(FarmConfig.read(shop, "shop").name()).isEqualTo("shop");
    assertThatThrownBy(() -> FarmConfig.read(shop, "f1"))
        .isInstanceOf(FarmConfigException.class)
        .hasMessageContainingAll(shop + ": ", "\"shop\"", "named f1");
    assertThatThrownBy(() -> FarmConfig.read(nameless, "f1"))
        .isInstanceOf(FarmConfigException.class)
        .hasMessageContainingAll(nameless + ": ", "no Name", "named f1");
  }

  /**
   * Pound takes the rest of the line as the farm name and uses it in its socket name. The simulator
   * does the same.
   */
  @ParameterizedTest
  @ValueSource(strings = {"f1 ", "f1 \t ", "\"f1\"", "\"f1\"  "})
  void acceptsNameDirectiveWithTrailingBlanksOrQuotes(String name) throws Exception {
    Path file = file("f1.cfg", "\tNAME  " + name + "\r\nDaemon 0\r\n");

    assertThat(FarmConfig.read(file, "f1").name()).isEqualTo(name);
    assertThat(PoundCfgReader.read(file).name()).isEqualTo(name);
  }

  @Test
  void explainsErrorCausedByCommentAfterFarmName() throws Exception {
    Path file = file("f1.cfg", "Name f1 # shop\n");

    assertThatThrownBy(() -> FarmConfig.read(file, "f1"))
        .hasMessageContainingAll(file + ": ", "\"f1 # shop\"", "comment");
  }

  @Test
  void includedFilesAreExpandedInPlace() throws Exception {
    FarmConfig older = FarmConfig.read(resource("older/farm.cfg"), "older");

    assertThat(describe(older))
        .isEqualTo(
            """
            older
            0 10.0.0.100:80
              0 "B" NONE PT0S
              1 "a" NONE PT0S
              2 "b" NONE PT0S
              3 "last" IP PT1M
                0 NUMERIC 10.0.0.1 80
            """);
  }

  @Test
  void modificationTimeIsNewestOfConfigAndItsIncludes() throws Exception {
    Files.createDirectory(dir.resolve("d"));
    Path inDirectory = file("d/a.cfg", "Alive 5\n");
    Path included = file("b.inc", "Grace 1\n");
    Path main = file("main.cfg", "IncludeDir \"d\"\nInclude \"" + included + "\"\n");
    List<Path> all = List.of(main, included, inDirectory, dir.resolve("d"));
    for (Path path : all) {
      Files.setLastModifiedTime(path, FileTime.from(Instant.parse("2020-01-01T00:00:00Z")));
    }
    Instant next = Instant.parse("2021-01-01T00:00:00Z");

    for (Path path : all) {
      next = next.plusSeconds(60);
      Files.setLastModifiedTime(path, FileTime.from(next));

      assertThat(FarmConfig.read(main).newestModification()).isEqualTo(next);
    }
  }

  @Test
  void digestIgnoresFormattingCommentsAndIncludes() throws Exception {
    String text = Files.readString(resource("shop.cfg"));
    String digest = FarmConfig.read(file("a.cfg", text)).digest();
    int half = text.indexOf("ListenHTTPS");
    file("half.inc", text.substring(half));

    for (String same :
        List.of(
            "\n# more\n" + text.replace("\t", "      "),
            text.replace("\n", "\r\n"),
            text.replace("\n", " \t\n"),
            text.replace("BackEnd", "backend"),
            text.substring(0, half) + "Include \"half.inc\"\n")) {
      assertThat(FarmConfig.read(file("b.cfg", same)).digest()).isEqualTo(digest);
    }
    assertThat(digest).matches("[0-9a-f]{64}");
  }

  /**
   * Each case gives a line of shop.cfg, its replacement, and whether the digest stays equal.
   * Semicolons stand for line breaks.
   */
  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      value = {
        "User        \"root\"|User \"nobody\"|true",
        "Group       \"root\"||true",
        "Alive       5|LogLevel 3;Alive 9;TimeOut 60;Grace 1;Threads 9|true",
        "Control     \"/tmp/shop.ctl\"|Control \"/run/other.ctl\"|true",
        "Address 127.0.0.1;Port 18180|Port 18180;Address 10.0.0.2|true",
        "Err503 \"/dev/null\"|Client 30|true",
        "Cert \"/tmp/shop.pem\"|Cert \"/etc/lb2.pem\";Ciphers \"HIGH\"|true",
        "Priority 5;HAport 18191|TimeOut 9|true",
        "Type COOKIE;ID \"sid\";TTL 300|TTL 300;Type COOKIE;ID \"sid\"|true",
        "HeadRequire \"Host: (www\\.)?shop\\.example # End\";URL \"^/End\""
            + "|URL \"^/End\";HeadRequire \"Host: (www\\.)?shop\\.example # End\"|true",
        "URL \"^/a\";URL \"^/End\"|URL \"^/End\";URL \"^/a\"|true",
        "ADDRESS ::1|Address 0:0:0:0:0:0:0:1|true",
        "302 \"http://elsewhere.example\"|\"http://other.example\"|true",
        "Address 127.0.0.9|Address 127.0.0.8|true",
        "Port 18180|Port 18190|false",
        "Service \"web\"|Service \"shop\"|false",
        "URL \"^/End\"|URL \"^/Start\"|false",
        "URL \"^/End\"|IgnoreCase 1;URL \"^/End\"|false",
        "Name        shop|Name shop;IgnoreCase 1|false",
        "URL \"^/a\"|URL \"^/b\"|false",
        "HeadRequire|HeadDeny|false",
        "Disabled 1;Session|Session|false",
        "ID \"sid\"|ID \"session\"|false",
        "TTL 300|TTL 600|false",
        "Type IP|Type PARM|false",
        "Address 127.0.0.3|Address 127.0.0.4|false",
        "Port 18183|Port 18184|false",
        "Port 18183;Disabled 1|Port 18183|false",
        "Redirect 302 \"http://elsewhere.example\"||false",
      })
  void digestCoversOnlySettingsThatAffectSessions(String line, String other, boolean same)
      throws Exception {
    String text = Files.readString(resource("shop.cfg")).replaceAll("(?m)^\t+", "");
    String here = line.replace(';', '\n');
    assertThat(text).contains(here);
    String there = other == null ? "" : other.replace(';', '\n');

    FarmConfig one = FarmConfig.read(file("one.cfg", text));
    FarmConfig two = FarmConfig.read(file("two.cfg", text.replace(here, there)));

    assertThat(two.digest().equals(one.digest())).isEqualTo(same);
  }

  @Test
  void unknownDirectivesAreSkipped() throws Exception {
    String text =
        "Frobnicate 1\nListenHTTP\nAddress 10.0.0.1\nPort 80\nshine \"End\"\nService\nEnd\nEnd\n";
    Path file = file("new.cfg", text);

    FarmConfig config = FarmConfig.read(file);

    assertThat(config.listeners().get(0).services()).hasSize(1);
  }

  @Test
  void ignoresRestOfLineAfterCarriageReturn() throws Exception {
    FarmConfig config =
        FarmConfig.read(file("cr.cfg", "ListenHTTP\r\nAddress ::1\rEnd\nPort 1\r\nEnd\rEnd"));

    assertThat(config.listeners()).extracting(FarmConfig.Listener::name).containsExactly("[::1]:1");
  }

  @Test
  void namesAreDecodedAsUtf8() throws Exception {
    FarmConfig config =
        FarmConfig.read(file("ü.cfg", "Include \"é.inc\"\n", "é.inc", "Name frühling\n"));

    assertThat(config.name()).isEqualTo("frühling");
  }

  private FarmConfig shop() throws FarmConfigException {
    return FarmConfig.read(resource("shop.cfg"));
  }

  static Path resource(String name) {
    try {
      return Path.of(FarmConfigTest.class.getResource("/pound-cfg/" + name).toURI());
    } catch (URISyntaxException e) {
      throw new IllegalStateException(e);
    }
  }

  private Path file(String name, String text, String... others) throws IOException {
    for (int i = 0; i < others.length; i += 2) {
      Files.writeString(dir.resolve(others[i]), others[i + 1]);
    }
    return Files.writeString(dir.resolve(name), text);
  }

  /**
   * Formats the configuration with one line for the farm and for each listener, service and
   * backend, including their positions.
   */
  private static String describe(FarmConfig config) {
    StringBuilder out = new StringBuilder(config.name());
    out.append(config.globalSessions() ? ", sessions outside of listeners\n" : "\n");
    for (int l = 0; l < config.listeners().size(); l++) {
      FarmConfig.Listener listener = config.listeners().get(l);
      out.append(l).append(' ').append(listener.name()).append('\n');
      for (int s = 0; s < listener.services().size(); s++) {
        Service service = listener.services().get(s);
        out.append("  ").append(s).append(" \"").append(service.name()).append("\" ");
        out.append(service.type()).append(' ').append(service.ttl()).append('\n');
        for (int b = 0; b < service.backends().size(); b++) {
          Backend backend = service.backends().get(b);
          out.append("    ").append(b).append(' ').append(backend.kind()).append(' ');
          out.append(backend.address()).append(' ').append(backend.port());
          out.append(backend.disabled() ? " disabled\n" : "\n");
        }
      }
    }
    return out.toString();
  }
}
