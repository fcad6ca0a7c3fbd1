package io.ssyncd.testkit.mishap;

import static io.ssyncd.testkit.mishap.LineMistake.pick;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Random;
import java.util.function.Consumer;
import org.awaitility.core.ConditionTimeoutException;

/**
 * One random mistake of an operator on a standby: a wrong line in a configuration file, a firewall
 * rule or a route. The program whose file was edited is restarted.
 */
record RandomMistake(String description, Step apply, Step undo) {
  interface Step {
    /** The consumer receives remarks for the report, such as a program's failure to start. */
    void run(Consumer<String> notes) throws IOException, InterruptedException;
  }

  private interface Restart {
    void run() throws IOException, InterruptedException;
  }

  private static final int VRRP_PROTOCOL = 112;
  private static final int RAFT_PORT = 7777;

  /**
   * @param peer another balancer, which a firewall rule or route may name
   */
  static RandomMistake draw(
      SimulatedBalancerHost standby,
      SimulatedBalancerHost peer,
      List<FarmKind> farms,
      Random random)
      throws IOException {
    Path home = standby.directory();
    return switch (random.nextInt(8)) {
      case 0, 1 -> inKeepalivedConfig(standby, random);
      case 2, 3 ->
          inFile(home.resolve("ssyncd.conf"), home, random, () -> standby.daemon().restart());
      case 4, 5 ->
          // The simulated Pound neither contacts its backends nor reads most of its file.
          farms.contains(FarmKind.HTTP)
                  && standby.pound() instanceof RealPoundProxy
                  && random.nextBoolean()
              ? inFile(standby.poundConfigFile(), home, random, () -> standby.pound().restart())
              : inFile(
                  standby.haproxy().process().configFile(),
                  home,
                  random,
                  () -> {
                    standby.haproxy().close();
                    standby.haproxy().start();
                  });
      case 6 -> firewallRule(standby, peer, pick(farms, random).port(), random);
      default -> route(standby, peer, random);
    };
  }

  /** The line that confines keepalived to the standby's namespace is not part of this text. */
  private static RandomMistake inKeepalivedConfig(SimulatedBalancerHost standby, Random random) {
    String original = standby.keepalivedConfig();
    LineMistake mistake = LineMistake.make(original, standby.directory(), random);
    return new RandomMistake(
        "keepalived.conf: " + mistake.description(),
        notes -> standby.restartKeepalivedWith(mistake.text()),
        notes -> standby.restartKeepalivedWith(original));
  }

  private static RandomMistake inFile(Path file, Path home, Random random, Restart restart)
      throws IOException {
    String original = Files.readString(file);
    LineMistake mistake = LineMistake.make(original, home, random);
    return new RandomMistake(
        file.getFileName() + ": " + mistake.description(),
        notes -> {
          Files.writeString(file, mistake.text());
          try {
            restart.run();
          } catch (IOException | IllegalStateException | ConditionTimeoutException e) {
            notes.accept("the program did not start");
          }
        },
        notes -> {
          Files.writeString(file, original);
          restart.run();
        });
  }

  private static RandomMistake firewallRule(
      SimulatedBalancerHost standby, SimulatedBalancerHost peer, int port, Random random) {
    String backend = pick(MishapFarms.BACKENDS, random);
    String rule =
        pick(
                List.of(
                    "input tcp dport " + port,
                    "input tcp dport " + RAFT_PORT,
                    "input ip protocol " + VRRP_PROTOCOL,
                    "input ip saddr " + peer.ipAddress(),
                    "input ip saddr " + MishapFarms.CLIENT_NETWORK,
                    "prerouting ip daddr " + MishapFarms.VIP,
                    "prerouting ip daddr " + MishapFarms.VIP + " tcp dport " + port,
                    "forward tcp dport " + MishapFarms.BACKEND_PORT,
                    "forward ip daddr " + backend,
                    "output tcp dport " + MishapFarms.BACKEND_PORT,
                    "output tcp sport " + port,
                    "output ip protocol " + VRRP_PROTOCOL,
                    "output ip daddr " + backend),
                random)
            + " drop";
    String hook = rule.substring(0, rule.indexOf(' '));
    String script =
        """
        nft add table ip mistake
        nft add chain ip mistake %s '{ type filter hook %s priority -200; }'
        nft add rule ip mistake %s
        """
            .formatted(hook, hook, rule);
    return new RandomMistake(
        "firewall: " + rule,
        notes -> standby.runShell(script),
        notes -> standby.runShell("nft delete table ip mistake"));
  }

  private static RandomMistake route(
      SimulatedBalancerHost standby, SimulatedBalancerHost peer, Random random) {
    List<String> destinations = new ArrayList<>(MishapFarms.BACKENDS);
    String prefix = MishapFarms.VIP.substring(0, MishapFarms.VIP.lastIndexOf('.') + 1);
    destinations.addAll(
        List.of(
            prefix + "208/29", peer.ipAddress(), MishapFarms.VIP, "10.64.0.0/16", "10.128.0.0/9"));
    String destination = pick(destinations, random);
    String route =
        pick(
            List.of(
                "blackhole " + destination,
                "unreachable " + destination,
                destination + " via " + prefix + "254"),
            random);
    return new RandomMistake(
        "route: " + route,
        notes -> standby.runShell("ip route add " + route),
        notes -> standby.runShell("ip route del " + route));
  }
}
