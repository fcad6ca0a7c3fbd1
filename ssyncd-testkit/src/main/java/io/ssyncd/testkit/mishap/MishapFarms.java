package io.ssyncd.testkit.mishap;

import io.ssyncd.pound.standin.Farm;
import io.ssyncd.pound.standin.SimulatorSessionType;
import io.ssyncd.testkit.BalancerNetwork;
import io.ssyncd.testkit.KeepalivedExample;
import io.ssyncd.testkit.UnpackedDistribution;
import java.io.IOException;
import java.nio.file.Files;
import java.util.List;
import java.util.stream.IntStream;

/**
 * The addresses and configuration of the Pound, nftables and xt_recent farms in the fault injection
 * test. They are the same on all balancers.
 */
final class MishapFarms {
  static final String VIP = KeepalivedExample.VIP;

  /** The subnet of all simulated clients. It exists only in the test's network namespaces. */
  static final String CLIENT_NETWORK = "10.64.0.0/10";

  static final int BACKEND_PORT = 8080;
  static final List<String> BACKENDS =
      IntStream.rangeClosed(211, 214).mapToObj(host -> BalancerNetwork.PREFIX + host).toList();

  /** The name of Pound's farm and of the nftables table. */
  static final String NAME = "shop";

  /**
   * The URL path of the Pound service on which the test verifies that each client keeps its
   * backend.
   */
  static final String TRACKED_PATH = "/web/";

  /**
   * The URL path of the Pound service for bulk load. Its short session TTL bounds the number of
   * sessions.
   */
  static final String BULK_PATH = "/bulk/";

  /** The URL paths of Pound's services, in the order of the services in pound.cfg. */
  static final List<String> SERVICE_PATHS = List.of(TRACKED_PATH, BULK_PATH);

  static final int BULK_TTL_SECONDS = 60;

  /**
   * The session TTL of the clients that must keep their backends during the test. It equals the
   * timeout in the example file nftables-farm.nft.
   */
  static final int TTL_SECONDS = 600;

  /** The xt_recent tables, in the order of {@link #BACKENDS}. */
  static final List<String> RECENT_TABLES =
      IntStream.range(0, BACKENDS.size()).mapToObj(i -> "_l4_0x30" + i + "_sessions").toList();

  private MishapFarms() {}

  /**
   * Returns the IP address of the client with this number. An address is reused after four million
   * clients. The session of its previous client has long expired by then.
   */
  static String clientAddress(int number) {
    return "10.%d.%d.%d".formatted(64 + number / 62_500 % 64, number / 250 % 250, 1 + number % 250);
  }

  static Farm poundFarm() {
    return poundFarm(BACKENDS);
  }

  /**
   * Returns a Pound farm configuration whose service at {@link #TRACKED_PATH} uses the given
   * backends, in the given order.
   */
  static Farm poundFarm(List<String> backendAddresses) {
    List<Farm.SimulatedBackend> backends =
        backendAddresses.stream()
            .map(address -> Farm.SimulatedBackend.of(address, BACKEND_PORT))
            .toList();
    // Give the service for bulk load only one backend, so that Pound reuses its backend
    // connections. With several backends, Pound would open a connection per request, which costs
    // the test machine a third of a CPU core.
    List<Farm.SimulatedBackend> bulk =
        List.of(Farm.SimulatedBackend.of(BACKENDS.get(BACKENDS.size() - 1), BACKEND_PORT));
    List<Farm.SimulatedService> services =
        List.of(
            service("web", TRACKED_PATH, TTL_SECONDS, backends),
            service("bulk", BULK_PATH, BULK_TTL_SECONDS, bulk));
    return new Farm(
        NAME, List.of(new Farm.SimulatedListener("0.0.0.0", FarmKind.HTTP.port(), services)));
  }

  private static Farm.SimulatedService service(
      String name, String path, int ttlSeconds, List<Farm.SimulatedBackend> backends) {
    return new Farm.SimulatedService(
        name, SimulatorSessionType.COOKIE, HttpMessages.COOKIE, ttlSeconds, backends, null, path);
  }

  /**
   * Returns the nftables rules from {@code deploy/examples/nftables-farm.nft}, with the test's VIP,
   * backend addresses and port.
   */
  static String nftRulesForTestbed(UnpackedDistribution distribution) throws IOException {
    return Files.readString(distribution.home().resolve("deploy/examples/nftables-farm.nft"))
        .replace("10.0.0.100", VIP)
        .replace("dport 80 ", "dport " + FarmKind.NFT.port() + " ")
        .replace("10.1.0.11", BACKENDS.get(0))
        .replace("10.1.0.12", BACKENDS.get(1));
  }

  /**
   * Returns the xt_recent load-balancing rules as input for iptables-restore. A known client keeps
   * its backend, and a new client gets a random backend.
   */
  static String iptablesRules() {
    StringBuilder chains = new StringBuilder(":FARM - [0:0]\n");
    StringBuilder known = new StringBuilder();
    StringBuilder unknown = new StringBuilder();
    for (int i = 0; i < BACKENDS.size(); i++) {
      String recent = "-m recent --name " + RECENT_TABLES.get(i);
      chains.append(":BACKEND%d - [0:0]\n".formatted(i));
      known.append(
          "-A FARM %s --rcheck --seconds %d -j BACKEND%d\n".formatted(recent, TTL_SECONDS, i));
      unknown.append(
          "-A FARM -m statistic --mode random --probability %s -j BACKEND%d\n"
              .formatted(1.0 / (BACKENDS.size() - i), i));
      unknown.append(
          "-A BACKEND%d -p tcp %s --set -j DNAT --to-destination %s:%d\n"
              .formatted(i, recent, BACKENDS.get(i), BACKEND_PORT));
    }
    int port = FarmKind.RECENT.port();
    return "*nat\n"
        + chains
        + "-A PREROUTING -d %s -p tcp --dport %d -j FARM\n".formatted(VIP, port)
        + "-A POSTROUTING -p tcp -m conntrack --ctorigdstport %d -j MASQUERADE\n".formatted(port)
        + known
        + unknown
        + "COMMIT\n";
  }
}
