package io.ssyncd.haproxy.monitor;

import static org.assertj.core.api.Assertions.assertThat;

import io.ssyncd.haproxy.admin.Server;
import io.ssyncd.haproxy.admin.StickRules;
import io.ssyncd.node.Readiness;
import io.ssyncd.node.Warning;
import io.ssyncd.source.nft.MapGlobs;
import io.ssyncd.source.readiness.Findings;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Drives the comparison of two balancers on a virtual clock. */
class ServerComparisonTest {
  private final ServerComparison comparison =
      new ServerComparison(
          new MapGlobs(List.of("cache*")), new MapGlobs(List.of("acme")), Set.of());
  private boolean activeActive;

  /** Parses servers such as {@code shop/a=10.0.0.1:80!DOWN}, and numbers them in each backend. */
  private static List<Server> servers(String text) {
    List<Server> servers = new ArrayList<>();
    for (String word : text.split(" +")) {
      String[] parts = (word.contains("!") ? word : word + "!UP").split("[/=!]", -1);
      int id = 1 + (int) servers.stream().filter(each -> each.backend().equals(parts[0])).count();
      servers.add(new Server(parts[0], parts[1], id, parts[2], Server.Health.valueOf(parts[3])));
    }
    return servers;
  }

  private Inventory inventory(List<Server> servers, String... tables) {
    TreeMap<String, Integer> sizes = new TreeMap<>();
    List.of(tables).forEach(table -> sizes.put(table, 1000));
    return new Inventory(sizes, servers, List.of(), StickRules.NONE, activeActive, Set.of(), null);
  }

  private Findings compareAt(
      Duration now, boolean leading, String here, String there, String keys) {
    List<Server> ours = servers(here);
    List<Server> theirs = servers(there);
    String table = theirs.get(0).backend();
    Map<String, Set<String>> keysByTable = Map.of(table, Set.of(keys.split(" ")));
    OtherBalancers others =
        new OtherBalancers(
            leading,
            leading ? "self" : "lb2",
            new TreeMap<>(Map.of("lb2", inventory(theirs, table))),
            Set.of());
    Findings found = new Findings();
    comparison.compare(
        ours,
        Set.of(),
        new ServerLookup(ours, theirs, keysByTable),
        others,
        keysByTable,
        now.toNanos(),
        found);
    return found;
  }

  private Findings compareLasting(boolean leading, String here, String there, String keys) {
    assertThat(compareAt(Duration.ZERO, leading, here, there, keys).warnings()).isEmpty();
    return compareAt(ServerComparison.OUTAGE_DELAY, leading, here, there, keys);
  }

  private static String text(Findings found) {
    return found.warnings().stream().map(Warning::text).collect(Collectors.joining(" "));
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      textBlock =
          """
          s/a=10.0.0.1:80                     | s/a=10.0.0.1:80 s/b=10.0.0.2:80 | a b | s/b is missing here.
          s/a=10.0.0.9:80                     | s/a=10.0.0.1:80                 | a   | s/a is 10.0.0.1:80 on the leader but 10.0.0.9:80 here.
          s/a=10.0.0.1:81                     | s/a=10.0.0.1:80                 | a   | but 10.0.0.1:81 here.
          s/a=10.0.0.2:80 s/b=10.0.0.1:80     | s/a=10.0.0.1:80 s/b=10.0.0.2:80 | a   | on all balancers.
          s/a=!DOWN s/b=10.0.0.1:80           | s/a=10.0.0.1:80 s/b=!DOWN       | a   | on all balancers.
          s/a=10.0.0.1:80 t/a=10.0.0.9:81     | s/a=10.0.0.1:80 t/a=10.0.0.1:81 | a   | t/a is 10.0.0.1:81 on the leader
          s/x= s/y=                           | s/a= s/b=                       | a   | s/a is missing here.
          s/a=10.0.0.1:80!DOWN s/b=           | s/a=10.0.0.1:80 s/b=            | a   | s/a is down here.
          s/a=10.0.0.1:80!DISABLED s/b=       | s/a=10.0.0.1:80 s/b=            | a   | s/a is in maintenance here.
          s/a=10.0.0.2:80                     | s/a=10.0.0.1:80                 | 10.0.0.1:80 | s/a is missing here.
          s/a= s/b= t/y=10.0.0.2:1 t/x=10.0.0.1:1 | s/a= s/b= t/x=10.0.0.1:1 t/y=10.0.0.2:1 | a y | on the leader but 10.0.0.2:1 here.
          """)
  void standbyIsNotReadyIfEntriesWouldLeadElsewhere(
      String here, String there, String keys, String ending) {
    Findings found = compareLasting(/* leading= */ false, here, there, keys);

    assertThat(text(found)).contains(ending);
    assertThat(text(found).contains("srvkey addr")).isEqualTo(ending.contains("all balancers"));
    assertThat(found.readiness().impact()).isEqualTo(Readiness.Impact.STATE_LOST);
    assertThat(compareAt(Duration.ofHours(1), /* leading= */ true, here, there, keys).warnings())
        .isEmpty();
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      textBlock =
          """
          s/b=10.0.0.2:80 s/a=10.0.0.1:80 | s/a=10.0.0.1:80 s/b=10.0.0.2:80           | a b
          s/y=10.0.0.2:80 s/x=10.0.0.1:80 | s/a=10.0.0.1:80 s/b=10.0.0.2:80           | a b
          s/a=10.0.0.2:80 s/b=10.0.0.1:80 | s/a=10.0.0.1:80 s/b=10.0.0.2:80           | 10.0.0.1:80
          s/a=10.0.0.1:80                 | s/a=10.0.0.1:80 s/b=10.0.0.2:80           | a gone
          s/a=10.0.0.1:80                 | s/a=10.0.0.1:80 s/b=10.0.0.2:80!DOWN      | a b
          s/a=127.0.0.1:80 s/b=::1:80 s/c= | s/a=10.0.0.1:81 s/b=::1:81 s/c=10.0.0.3:1 | a b c
          cache/a=10.0.1.1:80             | cache/a=10.0.2.1:80                       | a
          s/a= api/a=10.0.0.1:80          | s/a= api/a=10.0.0.2:80                    | a
          s/a=!DOWN                       | s/a=!DOWN                                 | a
          s/a=!DOWN                       | s/a=!UNCONFIRMED                          | a
          s/a=!DOWN t/a=!DOWN             | s/a=!UNCHECKED t/a=!UNCONFIRMED           | none
          acme/a=10.0.0.1:80!DOWN         | acme/a=10.0.0.1:80                        | a
          s/a= ready-balancers/b=10.0.0.2:8404!DOWN | s/a= ready-balancers/b=10.0.0.2:8404 | a
          s/a=!RECOVERING                 | s/a=                                      | a
          """)
  void harmlessDifferencesAreNotReported(String here, String there, String keys) {
    assertThat(compareLasting(/* leading= */ false, here, there, keys).warnings()).isEmpty();
    activeActive = true;
    assertThat(compareLasting(/* leading= */ true, here, there, keys).warnings()).isEmpty();
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      textBlock =
          """
          s/a=10.0.0.1:80                          | s/b is missing here but in use on lb2.
          s/a=10.0.0.1:80 s/b=10.0.0.2:80!DOWN     | s/b is down here but in use on lb2.
          s/a=10.0.0.1:80 s/b=10.0.0.2:80!DISABLED | s/b is in maintenance here but in use on lb2.
          s/a=10.0.0.1:80 s/b=10.0.0.9:80          | ''
          """)
  void activeActiveLeaderNamesAServerThatItCannotUseAndStaysReady(String here, String expected) {
    activeActive = true;

    Findings found =
        compareLasting(/* leading= */ true, here, "s/a=10.0.0.1:80 s/b=10.0.0.2:80", "a b");

    assertThat(text(found).replaceFirst(".*: ", "")).isEqualTo(expected);
    assertThat(found.readiness()).isEqualTo(Readiness.READY);
  }

  @ParameterizedTest
  @CsvSource({
    "true, s/a=!DOWN s/b=!DOWN, OUTAGE",
    "false, s/a=!DOWN s/b=!DOWN, OUTAGE",
    "false, s/a=!DISABLED s/b=!DOWN, OUTAGE",
    "true, s/a=!DISABLED s/b=!DOWN, NONE",
    "true, s/a=!DOWN s/b=!UNCONFIRMED, NONE"
  })
  void backendThatIsDownOnlyHereIsAnOutage(boolean leading, String here, Readiness.Impact impact) {
    Findings found = compareLasting(leading, here, "s/a=10.0.0.1:80 s/b=!DOWN", "none");

    assertThat(found.readiness().impact()).isEqualTo(impact);
    assertThat(text(found).contains("s (a is up on lb2)"))
        .isEqualTo(impact != Readiness.Impact.NONE);
  }

  @Test
  void interruptedDifferenceStartsItsDelayAgain() {
    for (int second = 0; second < 30; second++) {
      String here = second % 3 == 2 ? "s/a=10.0.0.1:80" : "s/a=10.0.0.9:80!DOWN";
      Duration now = Duration.ofSeconds(second);

      assertThat(compareAt(now, /* leading= */ false, here, "s/a=10.0.0.1:80", "a").warnings())
          .isEmpty();
    }
  }

  @ParameterizedTest
  @CsvSource({
    "self, old, old, true",
    "self, old, none, false",
    "self, none, none, false",
    "self, silent, old, true",
    "lb2, old, none, true",
    "lb2, none, old, false",
    "lb2, silent, none, true"
  })
  void tableIsRequiredIfTheLeaderOrAllOthersHaveIt(
      String leader, String lb2, String lb3, boolean required) {
    TreeMap<String, Inventory> inventories = new TreeMap<>(Map.of("lb3", inventory(null, lb3)));
    if (!lb2.equals("silent")) {
      inventories.put("lb2", inventory(null, lb2));
    }
    Set<String> silent = lb2.equals("silent") ? Set.of("lb2") : Set.of();

    assertThat(
            new OtherBalancers(leader.equals("self"), leader, inventories, silent)
                .requireTable("old"))
        .isEqualTo(required);
  }

  @Test
  @Tag("haproxy")
  void inventoryOfTwentyThousandServersFitsIntoOneResponse() throws IOException {
    List<Server> servers =
        IntStream.range(0, 20_000)
            .mapToObj(
                i ->
                    new Server(
                        "service-" + i / 20,
                        "web" + i % 20,
                        1 + i % 20,
                        "10.%d.%d.%d:8080".formatted(i % 7, i / 250, i % 250),
                        Server.Health.values()[i % 5]))
            .toList();
    Inventory inventory = inventory(servers, "shop");

    assertThat(inventory.encode().length).isLessThan(InventoryExchange.MAX_ENCODED_BYTES);
    assertThat(Inventory.decode(inventory.encode())).isEqualTo(inventory);
  }

  @Test
  void parsesTheHealthOfEachKindOfServer() throws IOException {
    String output =
        """
        1
        # be_id be_name srv_id srv_name srv_addr srv_op_state srv_admin_state
        3 shop 1 failed 127.0.0.1 0 0 1 1 2 8 2 0 6 0 0 0 - 1 - 0 0 - - 0
        3 shop 2 unix - 2 0 1 1 2 6 3 4 6 0 0 0 - 0 - 0 0 - - 0
        3 shop 3 disabled 127.0.0.2 0 5 1 1 2 1 0 0 8 0 0 0 - 0 - 0 0 - - 0
        3 shop 4 unchecked ::1 2 0 1 1 2 1 0 2 0 0 0 0 - 80 - 0 0 - - 0
        3 shop 5 slot - 0 32 1 1 2 1 0 0 0 0 0 0 nx.invalid 80 - 0 0 - - 0
        3 shop 6 reloaded 10.0.0.6 2 0 1 1 0 1 0 2 6 0 0 0 - 80 - 0 0 - - 0
        3 shop 7 rising 10.0.0.7 0 0 1 1 9 6 3 1 6 0 0 0 - 80 - 0 0 - - 0
        """;

    assertThat(Server.parseAll(output))
        .isEqualTo(
            servers(
                "shop/failed=127.0.0.1:1!DOWN shop/unix= shop/disabled=127.0.0.2:+0!DISABLED"
                    + " shop/unchecked=::1:80!UNCHECKED shop/slot=!DOWN"
                    + " shop/reloaded=10.0.0.6:80!UNCONFIRMED shop/rising=10.0.0.7:80!RECOVERING"));
  }
}
