package io.ssyncd.sink.haproxy;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.util.List;
import java.util.TreeMap;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class StickRulesTest {
  private static final String PEERS = "peers ssyncd\n  peer ssyncd /nonexistent\n";
  private static final StickRules LEADER =
      parse("backend shop\n stick store-response res.cook(SID)\n stick on req.cook(SID)");

  private static StickRules parse(String text) {
    return StickRules.parse((PEERS + text).lines().toList(), table -> !table.equals("local"))
        .orElseThrow();
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "listen shop\r\n\tstick\ton  req.cook(SID)\r\nstick store-response res.cook(SID)# SID\r\n",
        "backend shop\nstick on \"req.cook(SID)\" table shop\nstick store-response 'res.cook(SID)'",
        "backend shop\nstick on req.cook(SID) unless { src 10.0.0.2 }\nstick on src\n"
            + "stick store-response res.cook(SID) if TRUE",
        "backend shop\nstick match req.cook(SID)\nstick store-request req.cook(SID)\n"
            + "stick store-response res.cook(SID)",
        "backend renamed"
      })
  void acceptsOtherSpellingsConditionsAndFurtherRules(String standby) {
    assertThat(parse(standby).findMissing(LEADER)).isEmpty();
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "",
        "# stick on req.cook(SID)",
        "stick on req.cook(SIDD)",
        "stick on req.cook(SID) table other",
        "stick store-request req.cook(SID)",
        "backend next\nstick on req.cook(SID) table shop"
      })
  void findsARuleThatIsMissingOrHasAnotherKeyOrTable(String line) {
    assertThat(
            parse("backend shop\nstick store-response res.cook(SID)\n" + line).findMissing(LEADER))
        .contains("\"stick match req.cook(SID) table shop\" in backend shop");
  }

  @Test
  void keepsOnlyTheRulesOfReplicatedTables() {
    StickRules rules =
        parse("backend local\nstick on src\nbackend api\nstick match src table ssyncd/clients");

    assertThat(rules.withoutEmptyBackends().byBackend())
        .hasToString("{api=[match src table /clients]}");
  }

  @Test
  void rejectsTheFilesOfAnotherHaproxy() {
    assertThat(StickRules.parse(List.of("backend shop", "stick on src"), table -> true)).isEmpty();
  }

  @Test
  void reachesTheOtherBalancersUnchanged() throws IOException {
    Inventory inventory = new Inventory(new TreeMap<>(), List.of(), List.of(), LEADER);

    assertThat(Inventory.decode(inventory.encode())).isEqualTo(inventory);
    assertThat(Inventory.decode(inventory.withoutServers().encode()).rules()).isNull();
  }
}
