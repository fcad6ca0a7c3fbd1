package io.ssyncd.haproxy.monitor;

import static org.assertj.core.api.Assertions.assertThat;

import io.ssyncd.haproxy.admin.Server;
import io.ssyncd.source.nft.MapGlobs;
import io.ssyncd.source.readiness.Findings;
import java.io.IOException;
import java.net.InetAddress;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Runs the comparisons of all balancers together on a virtual clock. Balancer 0 leads. */
class LocalServicesTest {
  private final Map<Integer, ServerComparison> daemons = new HashMap<>();
  private final TreeMap<String, Inventory> inventories = new TreeMap<>();
  private final Map<Integer, LocalServicesFile> files = new HashMap<>();
  @TempDir Path dir;
  private int runs;
  private Duration now = Duration.ZERO;

  /**
   * A phase lasts 15 s, or 150 s with a plus sign. It has a letter for each balancer: the service
   * is Up or Down, HAProxy has just Reloaded, or the host is off (x). W marks a withdrawn balancer.
   */
  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      textBlock =
          """
          a helper comes and goes          | DDD UDD DDD DUD+ DDU | ... ... ... ... ...
          a helper runs from the start     | UDD+ URR UDD         | ... ... ...
          a helper on one of two           | DD DU+ DD UD         | .. .. .. ..
          helpers overlap                  | UD UU DU             | .. .. ..
          the helper's host is alone       | Uxx+ UDx UDD         | ... ... ...
          a helper on two of five          | UUDDD+               | .....
          a brief majority is forgotten    | DDD UUD UDD          | ... ..W ...
          caches fail one after another    | UUU DUU DDU+ DDD UUU | ... W.. WW. ... ...
          two caches fail at once          | UUU UDD              | ... .WW
          a cache fails on one of two      | UU DU+ UU            | .. W. ..
          a cache never starts on one      | UUD                  | ..W
          caches start after the daemons   | DD UU+ UD            | .. .. .W
          a cache fails after a reboot     | UU Ux+ UD            | .. .. .W
          a cache fails after a blackout   | UU xx DD UD          | .. .. .. .W
          a blackout adds no majority      | UD xx UD             | .. .. ..
          only one cache returns           | UU DD UD             | .. .. .W
          a former cache becomes a helper  | UU DD+ UD            | .. .. ..
          """)
  void onlyAServiceThatAMajorityHasRunWithdrawsBalancers(
      String name, String phases, String expected) throws IOException {
    for (String address :
        List.of("127.0.0.1:80", "127.0.1.1:80", "::1:80", "", "10.0.0.N:80", "fd00::N:80")) {
      assertThat(run("local", address, phases)).as("%s at %s", name, address).isEqualTo(expected);
    }
    assertThat(run("per-host", "10.9.N.1:80", phases)).isEqualTo(expected);
    assertThat(run("ignored", "127.0.0.1:80", phases)).doesNotContain("W");
  }

  @Test
  void remoteServerNeedsNoMajority() throws IOException {
    assertThat(run("shop", "10.1.0.1:80", "DDU")).isEqualTo("WW.");
    assertThat(run("ignored", "10.1.0.1:80", "DDU")).isEqualTo("...");
  }

  private String run(String backend, String address, String phases) throws IOException {
    daemons.clear();
    files.clear();
    runs++;
    inventories.clear();
    List<String> results = new ArrayList<>();
    for (String phase : phases.split(" ", -1)) {
      char[] withdrawn = ".".repeat(phase.replace("+", "").length()).toCharArray();
      for (int step = 0; step < 5; step++) {
        now = now.plusSeconds(phase.endsWith("+") && step == 3 ? 138 : 3);
        for (int i = 0; i < withdrawn.length; i++) {
          publish(i, backend, address.replace("N", Integer.toString(i)), phase.charAt(i));
        }
        for (int i : daemons.keySet()) {
          Findings found = compare(i);
          files.get(i).store(daemons.get(i).establishedServices());
          assertThat(found.warnings())
              .allMatch(each -> each.text().contains("haproxy.ignore-health"));
          if (found.readiness().isProblem()) {
            withdrawn[i] = 'W';
          }
        }
      }
      results.add(new String(withdrawn));
    }
    return String.join(" ", results);
  }

  private LocalServicesFile createFile(int host) {
    Path dataDirectory = dir.resolve(runs + "-lb" + host);
    boolean unused = dataDirectory.toFile().mkdir();
    return new LocalServicesFile(dataDirectory);
  }

  private void publish(int host, String backend, String address, char state) throws IOException {
    if (state == 'x') {
      daemons.remove(host);
      files.remove(host);
      inventories.remove("lb" + host);
      return;
    }
    ServerComparison daemon =
        daemons.computeIfAbsent(
            host,
            key ->
                new ServerComparison(
                    new MapGlobs(List.of("per-host")),
                    new MapGlobs(List.of("ignored")),
                    files.computeIfAbsent(key, this::createFile).load()));
    Server.Health health =
        state == 'U'
            ? Server.Health.UP
            : state == 'D' ? Server.Health.DOWN : Server.Health.UNCONFIRMED;
    List<Server> servers = List.of(new Server(backend, "a", 1, address, health));
    var inventory =
        new Inventory(
            new TreeMap<>(), servers, List.of(), null, false, daemon.establishedServices(), null);
    inventories.put("lb" + host, Inventory.decode(inventory.encode()));
  }

  private Findings compare(int host) throws IOException {
    TreeMap<String, Inventory> others = new TreeMap<>(inventories);
    List<Server> servers = others.remove("lb" + host).servers();
    Findings found = new Findings();
    daemons
        .get(host)
        .compare(
            servers,
            Set.of(InetAddress.getByName("10.0.0." + host), InetAddress.getByName("fd00::" + host)),
            ServerLookup.EMPTY,
            new OtherBalancers(host == 0, "lb0", others, Set.of()),
            Map.of(),
            now.toNanos(),
            found);
    return found;
  }
}
