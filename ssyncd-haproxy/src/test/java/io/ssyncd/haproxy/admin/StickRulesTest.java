package io.ssyncd.haproxy.admin;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.assertj.core.api.Assertions.entry;

import io.ssyncd.haproxy.admin.StickRuleReader.UnknownException;
import io.ssyncd.haproxy.monitor.Inventory;
import java.io.IOException;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

class StickRulesTest {
  private static final String PEERS =
      "peers ssyncd\n  peer ssyncd /nonexistent\ndefaults\n  mode http\n";
  private final StickRules leader =
      parse("backend shop\n stick store-response res.cook(SID)\n stick on req.cook(SID)");

  StickRulesTest() throws UnknownException {}

  private static StickRules parse(String text) throws UnknownException {
    return StickRuleReader.parse(PEERS + text);
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "listen shop\r\n\tstick\ton  req.cook(SID)\r\nstick store-response res.cook(SID)# SID\r\n",
        "backend shop\nstick on \"req.cook(SID)\" table shop\nstick store-response 'res.cook(SID)'",
        "backend shop\nstick on req.cook(SID) unless { src 10.0.0.2 }\nstick on src\n"
            + "stick store-response res.cook(SID) if TRUE",
        "backend shop\nstick match req.cook(SID)\nstick store req.cook(SID)\n"
            + "stick store-response res.cook(SID)",
        "backend renamed\nstick on req.cook(SID) table shop\n"
            + "stick store-response res.cook(SID) table shop"
      })
  void acceptsOtherSpellingsConditionsAndFurtherRules(String standby) throws UnknownException {
    assertThat(parse(standby).findDifferencesFrom(leader)).isEmpty();
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "",
        "stick on req.cook(SID)\nmode tcp",
        "stick on src\nstick on req.cook(SID)",
        "# stick on req.cook(SID)",
        "stick on req.cook(SIDD)",
        "stick on req.cook(SID) table other",
        "stick store-request req.cook(SID)",
        "backend next\nstick on req.cook(SID) table shop"
      })
  void findsARuleThatIsMissingOrPrecededByAnother(String line) throws UnknownException {
    assertThat(
            parse("backend shop\nstick store-response res.cook(SID)\n" + line)
                .findDifferencesFrom(leader)
                .get("shop"))
        .contains("; stick on req.cook(SID) table shop\" in mode http on the leader but");
  }

  @ParameterizedTest
  @CsvSource({
    "'defaults;backend shop', tcp",
    "'frontend www;mode tcp;backend shop', http",
    "'defaults web;mode http;defaults raw;backend shop from web', http",
    "'defaults web;mode http;defaults from web;listen shop', http"
  })
  void takesTheModeFromTheBackendsDefaults(String lines, String mode) throws UnknownException {
    assertThat(parse(lines.replace(';', '\n') + "\nstick match src").byBackend().get("shop"))
        .containsExactly(new StickRules.Rule("match", "src", "shop", mode));
  }

  @Test
  void findsABackendThatWasRenamedAndChanged() throws UnknownException {
    assertThat(parse("backend renamed\nstick on src table shop").findDifferencesFrom(leader))
        .containsOnlyKeys("shop");
  }

  @Test
  void selectsTheRulesOfReplicatedTables() throws UnknownException {
    StickRules rules =
        parse("backend local\nstick on src\nbackend api\nstick match src table ssyncd/clients");

    assertThat(rules.forTables("/clients"::equals).byBackend())
        .containsExactly(
            entry("api", List.of(new StickRules.Rule("match", "src", "/clients", "http"))));
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "backend shop\nstick on src",
        PEERS + "backend shop\nstick on req.cook(\"$COOKIE\")",
        PEERS + "backend shop\n.if defined(STICKY)\nstick on src\n.endif"
      })
  void doesNotGuessRulesThatTheTextDoesNotShow(String text) {
    assertThatThrownBy(() -> StickRuleReader.parse(text)).isInstanceOf(UnknownException.class);
  }

  @Test
  void reachesTheOtherBalancersUnchanged() throws IOException {
    Inventory inventory =
        new Inventory(new TreeMap<>(), List.of(), List.of(), leader, false, Set.of(), null);

    assertThat(Inventory.decode(inventory.encode())).isEqualTo(inventory);
    assertThat(Inventory.decode(inventory.withoutServers().encode()).rules()).isNull();
  }

  @Test
  void readsTheFactorsOfByteRates() {
    String text =
        """
        peers ssyncd
          table shared type ip size 1k brates-factor 1k
        frontend www
          stick-table type ip size 1k brates-factor 16 store bytes_in_rate(1m)
        backend plain
          stick-table type ip size 1k # brates-factor 2
        backend variable
          stick-table type ip size 1k brates-factor "$FACTOR"
        """;
    assertThat(StickRuleReader.parseByteRateFactors(text))
        .isEqualTo(Map.of("/shared", 1024, "www", 16, "plain", 1));
  }
}
