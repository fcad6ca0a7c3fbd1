package io.ssyncd.haproxy;

import static org.assertj.core.api.Assertions.assertThat;

import io.ssyncd.node.Readiness;
import io.ssyncd.node.Warning;
import io.ssyncd.testkit.HaproxyProcess;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Checks what a member says about the configuration that a real HAProxy has loaded. */
@Tag("haproxy")
class HoldWarningTest extends HaproxyFixture {
  private static final String HOLD =
      "http-request lua.ssyncd-wait unless { var(proc.ssyncd_filled) -m found }\n";
  private static final String BAN = "http-request deny if { src,table_gpt0(ssyncd/shopbans) 1 }\n";
  private static final Path LUA = Path.of("..", "deploy", "examples", "ssyncd-wait.lua");

  @BeforeEach
  void enableAdminSocket() {
    useAdminSocket = true;
  }

  /** The table "marker" is local, so its notice shows that the member has checked this process. */
  private HaproxyProcess configure(HaproxyProcess haproxy, String marker, String sections)
      throws IOException {
    haproxy.configure(
        "table shopbans type ip size 9 store gpt0\n"
            + STICKY
            + "backend %s\nstick-table type ip size 9\n".formatted(marker)
            + sections);
    Files.writeString(
        haproxy.configFile(),
        Files.readString(haproxy.configFile())
            .replace("global\n", "global\nlua-load-per-thread " + LUA.toAbsolutePath() + "\n")
            .replace("  default_backend shop\n", HOLD + "default_backend shop\n")
            .replace("\n", "\r\n"));
    return haproxy;
  }

  private static String site(String inherited, String own) {
    return "defaults public\nmode http\ntimeout client 9s\n"
        + inherited
        + "frontend www from public\nbind $DIR/www.sock\n"
        + own
        + "http-request return status 200\n";
  }

  private static List<Warning> warnings(Balancer balancer, String code) {
    return balancer.endpoint.sink().warnings().stream()
        .filter(warning -> warning.code().equals(code))
        .toList();
  }

  @Test
  void namesABanInNamedDefaultsUntilTheHoldPrecedesIt() throws Exception {
    HaproxyProcess haproxy = configure(configure(""), "first", site(BAN, HOLD)).start();
    Balancer balancer = new Balancer(haproxy);
    balancer.awaitWarning(
        "haproxy-hold-missing",
        "of defaults public uses stick table /shopbans",
        Readiness.State.READY);

    configure(haproxy, "second", site(HOLD + BAN, "")).reload();
    balancer.awaitWarning("haproxy-table-local", "second", Readiness.State.READY);

    await(() -> check(balancer, "haproxy-hold-missing").isEmpty());
    assertThat(warnings(balancer, "haproxy-rules-unchecked")).isEmpty();
  }

  private List<Warning> check(Balancer balancer, String code) {
    assertThat(balancer.endpoint.readiness(cluster.table())).isPresent();
    return warnings(balancer, code);
  }

  @Test
  void checksTheHoldAlthoughAStickRuleIsConditional() throws Exception {
    String sections =
        """
        listen direct
          bind $DIR/direct.sock
        .if version_atleast(2.6) && !defined(SSYNCD_UNSET)
          stick on src table shop
        .endif
        """;
    Balancer balancer = new Balancer(configure(configure(""), "first", sections).start());

    balancer.awaitWarning("haproxy-hold-missing", "shop in listen direct", Readiness.State.READY);
  }

  @ParameterizedTest
  @ValueSource(strings = {"*", "*shop*"})
  void neitherReplicatesNorReportsTheTableOfTheHealthCheck(String pattern) throws Exception {
    tablePattern = pattern;
    String example = Files.readString(LUA.resolveSibling("haproxy-active.cfg"));
    String sections =
        example
            .substring(example.indexOf("listen ready"))
            .replace(":8404\n    no log", "$DIR/check.sock\n    no log")
            .replace("127.0.0.1:7780", "$DIR/nonexistent")
            .replaceAll("10\\.0\\.0\\.\\d:8404", "\\$DIR/check.sock");
    HaproxyProcess haproxy = configure(configure(""), "cart", sections).start();
    haproxy.command("set table ready-balancers key lb1 data.gpt0 1");
    Balancer balancer = new Balancer(haproxy);

    balancer.awaitWarning("haproxy-table-local", "cart", Readiness.State.READY);
    assertThat(balancer.endpoint.sink().warnings())
        .noneMatch(warning -> warning.text().contains("ready-balancers"));
    assertThat(warnings(balancer, "haproxy-hold-missing")).isEmpty();
    assertThat(balancer.link().tables().sharedNames()).contains("ready-balancers");
    assertThat(balancer.link().tables().scopes())
        .contains(SHOP)
        .noneMatch(scope -> scope.name().equals("ready-balancers"));
  }

  @Test
  void doesNotBlameThePeersOptionForTheTableOfADisabledBackend() throws Exception {
    String sections = "backend oldshop\ndisabled\nstick-table type ip size 9 peers ssyncd\n";
    Balancer balancer = new Balancer(configure(configure(""), "cart", sections).start());

    balancer.awaitWarning("haproxy-table-local", "cart", Readiness.State.READY);
    assertThat(balancer.endpoint.sink().warnings())
        .noneMatch(warning -> warning.text().contains("oldshop"));
  }
}
