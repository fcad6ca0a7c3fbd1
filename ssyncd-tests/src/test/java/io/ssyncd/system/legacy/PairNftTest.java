package io.ssyncd.system.legacy;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import io.ssyncd.testkit.BalancerNetwork;
import io.ssyncd.testkit.ExternalCommand;
import io.ssyncd.testkit.NetworkNamespace;
import java.nio.file.Path;
import java.util.List;
import java.util.regex.Pattern;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Runs the nft commands of Zevenet's later scripts on a pair without a configuration file. */
@Tag("legacy")
class PairNftTest {
  private static final String MAP = "ip nftlb persist-shop";
  private static final String RULES =
      """
      table ip nftlb {
        map persist-shop { type ipv4_addr : mark; size 65535; flags dynamic,timeout; timeout 10m; }
        chain filter-shop {
          type filter hook prerouting priority mangle;
          tcp dport 80 meta mark set ip saddr map @persist-shop;
          tcp dport 80 update @persist-shop { ip saddr : meta mark };
        }
      }
      """;
  private static final String FIRST = "198.51.100.1";
  private static final String SECOND = "198.51.100.2";

  @TempDir Path dir;

  @Test
  void replicatesTheMapsOfNftlbBetweenStartAndStop() throws Exception {
    assumeTrue(NetworkNamespace.isRunningAsRoot(), "Network namespaces need root");
    assumeTrue(ExternalCommand.findExecutable("nft").isPresent(), "nft is not installed");
    try (BalancerNetwork network = BalancerNetwork.createWithBalancers(2);
        PairHost master =
            PairHost.inNamespace(dir.resolve("a"), network.namespaces().get(0).name());
        PairHost backup =
            PairHost.inNamespace(dir.resolve("b"), network.namespaces().get(1).name())) {
      List<PairHost> both = List.of(master, backup);
      both.forEach(host -> nft(host, RULES));
      addClient(master, FIRST);
      // The scripts pass the master's address to both daemons.
      String address = network.hosts().get(0).address();
      master.start("-M", "-p", "9999", "-a", address, "--insecure").assertSuccess();
      backup.start("-B", "-p", "9999", "-a", address, "--insecure").assertSuccess();
      backup.await("two voters", () -> backup.voterCount() == 2);
      assertThat(ctl(master, "show", "nft")).doesNotContain(FIRST);

      both.forEach(host -> ctl(host, "start", "nft", "shop"));
      backup.await("the first client", () -> hasClient(backup, FIRST));
      both.forEach(host -> assertThat(ctl(host, "show", "nft")).contains(MAP, FIRST));

      nft(backup, "flush map " + MAP);
      ctl(backup, "write", "nft");
      assertThat(hasClient(backup, FIRST)).isTrue();

      both.forEach(host -> ctl(host, "stop", "nft", "shop"));
      addClient(master, SECOND);
      both.forEach(
          host ->
              host.await("no source", () -> host.status().orElseThrow().get("sources").isEmpty()));
      assertThat(master.runCtl("write", "nft").exitCode()).isEqualTo(65);
      assertThat(ctl(master, "show", "nft")).doesNotContain(SECOND);

      both.forEach(host -> ctl(host, "start", "nft", "shop"));
      backup.await("the second client", () -> hasClient(backup, SECOND));
    }
  }

  private static void addClient(PairHost host, String address) {
    nft(host, "add element %s { %s : 0x201 }".formatted(MAP, address));
  }

  private static boolean hasClient(PairHost host, String address) {
    return Pattern.compile(Pattern.quote(address) + " [^:]*: 0x00000201")
        .matcher(nft(host, "list map " + MAP))
        .find();
  }

  private static String nft(PairHost host, String command) {
    return host.run("nft", command).assertSuccess().stdout();
  }

  private static String ctl(PairHost host, String... words) {
    return host.runCtl(words).assertSuccess().stdout();
  }
}
