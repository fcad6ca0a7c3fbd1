package io.ssyncd.testkit.mishap;

import static io.ssyncd.testkit.mishap.Mishap.persistent;
import static io.ssyncd.testkit.mishap.Mishap.selfHealing;

import io.ssyncd.testkit.Host;
import io.ssyncd.testkit.SyncFrame;
import java.io.IOException;
import java.net.UnixDomainSocketAddress;
import java.nio.ByteBuffer;
import java.nio.channels.SocketChannel;
import java.nio.file.Files;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.function.Function;
import java.util.stream.Stream;

/**
 * The catalogue of faults that the fault injection test can inject. A new fault needs only an entry
 * in this class.
 */
final class MishapCatalog {
  static final List<Mishap> ALL =
      Stream.of(
              kernelRuleMishaps(),
              poundMishaps(),
              daemonMishaps(),
              keepalivedMishaps(),
              networkMishaps(),
              hostMishaps(),
              operationalMishaps())
          .flatMap(List::stream)
          .toList();

  private static final int BURST_PER_SECOND = 5000;
  private static final int BURST_SESSIONS = 15_000;
  private static final Duration BURST_LIMIT = Duration.ofSeconds(15);

  private MishapCatalog() {}

  static Mishap findByName(String name) {
    return ALL.stream()
        .filter(mishap -> mishap.name().equals(name))
        .findFirst()
        .orElseThrow(() -> new IllegalArgumentException("There is no mishap named " + name + "."));
  }

  private static List<Mishap> kernelRuleMishaps() {
    Mishap.Action loadNft = target -> target.balancer().loadNftRules();
    Mishap.Action loadIptables = target -> target.balancer().loadIptablesRules();
    String flushIptables = "iptables-legacy -w -t nat -F";
    return List.of(
        persistent("nft-ruleset-flushed", target -> target.runShell("nft flush ruleset"), loadNft),
        // "nft flush table" deletes the table's rules but keeps its maps.
        persistent("nft-rules-deleted", target -> flushNft(target, "table inet shop"), loadNft),
        selfHealing("nft-map-flushed", target -> flushNft(target, "map inet shop clients4")),
        persistent(
            "nft-backends-flushed", target -> flushNft(target, "set inet shop backends"), loadNft),
        persistent(
            "nft-masquerade-deleted",
            target -> flushNft(target, "chain inet shop answers"),
            loadNft),
        selfHealing("nft-rules-reloaded", loadNft),
        selfHealing(
            "nft-restarted",
            target -> {
              target.runShell("nft flush ruleset");
              loadNft.run(target);
            }),
        persistent("iptables-flushed", target -> target.runShell(flushIptables), loadIptables),
        persistent(
            "iptables-prerouting-flushed",
            target -> target.runShell(flushIptables + " PREROUTING"),
            loadIptables),
        persistent(
            "iptables-postrouting-flushed",
            target -> target.runShell(flushIptables + " POSTROUTING"),
            loadIptables),
        selfHealing("iptables-reloaded", loadIptables),
        selfHealing(
            "iptables-restarted",
            target -> {
              target.runShell(flushIptables);
              loadIptables.run(target);
            }),
        selfHealing(
            "recent-table-flushed",
            target ->
                target.runShell(
                    "table=/proc/net/xt_recent/%s; [ ! -e $table ] || echo / >$table"
                        .formatted(MishapFarms.RECENT_TABLES.get(0)))),
        persistent(
            "forwarding-off",
            target -> target.balancer().setForwarding(false),
            target -> target.balancer().setForwarding(true)));
  }

  private static void flushNft(Mishap.Target target, String object)
      throws IOException, InterruptedException {
    target.runShell("if nft list tables | grep -q shop; then nft flush " + object + "; fi");
  }

  private static List<Mishap> poundMishaps() {
    Mishap.Action restoreConfig = target -> target.pound().configure(MishapFarms.poundFarm());
    List<String> fewer = MishapFarms.BACKENDS.subList(1, MishapFarms.BACKENDS.size());
    List<String> reordered = new ArrayList<>(MishapFarms.BACKENDS);
    Collections.reverse(reordered);
    return List.of(
        persistent(
            "pound-killed",
            target -> target.pound().close(),
            target -> target.balancer().startPound()),
        persistent(
            "pound-hung",
            target -> target.pound().worker().ifPresent(Signals::suspend),
            target -> target.pound().worker().ifPresent(Signals::resume)),
        selfHealing("pound-restarted", target -> target.pound().restart()),
        selfHealing("pound-worker-killed", MishapCatalog::killWorker),
        persistent(
            "pound-deaf",
            target -> connectToPound(target, true),
            target -> target.pound().restart()),
        selfHealing("pound-socket-probed", target -> connectToPound(target, false)),
        selfHealing("pound-cfg-touched", restoreConfig),
        persistent(
            "pound-cfg-edited",
            target -> target.pound().configure(MishapFarms.poundFarm(fewer)),
            restoreConfig),
        persistent("pound-backend-removed", target -> restartPound(target, fewer), restoreConfig),
        new Mishap(
            "pound-backends-reordered",
            false,
            target -> restartPound(target, reordered),
            restoreConfig));
  }

  private static void killWorker(Mishap.Target target) throws IOException, InterruptedException {
    if (target.pound().worker().isPresent()) {
      target.pound().killWorker();
    }
  }

  private static void restartPound(Mishap.Target target, List<String> backends)
      throws IOException, InterruptedException {
    target.pound().configure(MishapFarms.poundFarm(backends));
    target.pound().restart();
  }

  /**
   * Connects to Pound's session socket and disconnects, which also stops Pound's session events on
   * the daemon's connection. With {@code abandonDump}, the connection requests a session dump and
   * does not read it, like a killed daemon. Pound then sends no session events until it is
   * restarted.
   */
  private static void connectToPound(Mishap.Target target, boolean abandonDump) throws IOException {
    if (target.pound().worker().isEmpty()) {
      return;
    }
    try (SocketChannel channel =
        SocketChannel.open(UnixDomainSocketAddress.of(target.balancer().poundSocket()))) {
      if (abandonDump) {
        channel.shutdownInput();
        channel.write(ByteBuffer.wrap(SyncFrame.syncRequest(MishapFarms.NAME)));
      }
    }
  }

  private static List<Mishap> daemonMishaps() {
    Mishap.Action start = target -> target.daemon().start();
    return List.of(
        persistent("daemon-killed", target -> target.daemon().kill(), start),
        persistent("daemon-stopped", target -> target.daemon().stop(), start),
        persistent(
            "daemon-hung",
            target -> target.daemon().process().ifPresent(Signals::suspend),
            target -> target.daemon().process().ifPresent(Signals::resume)),
        selfHealing(
            "daemon-paused",
            target -> {
              target.daemon().process().ifPresent(Signals::suspend);
              Thread.sleep(1000);
              target.daemon().process().ifPresent(Signals::resume);
            }),
        selfHealing("daemon-restarted", target -> target.daemon().restart()),
        selfHealing(
            "daemon-crashed",
            target -> {
              target.daemon().kill();
              target.daemon().start();
            }),
        selfHealing(
            "daemon-restarted-empty",
            target -> {
              target.daemon().stop();
              target.balancer().dataDisk().erase();
              target.daemon().start();
            }),
        recordKindDisabledMishap(FarmKind.NFT),
        recordKindDisabledMishap(FarmKind.RECENT));
  }

  private static Mishap recordKindDisabledMishap(FarmKind kind) {
    return persistent(
        "daemon-without-" + kind,
        target -> restartDaemon(target, kind + ".enabled = false"),
        target -> restartDaemon(target, ""));
  }

  private static void restartDaemon(Mishap.Target target, String overrides) throws IOException {
    target.daemon().configure(overrides);
    target.daemon().restart();
  }

  private static List<Mishap> keepalivedMishaps() {
    Mishap.Action start = target -> target.balancer().startKeepalived();
    return List.of(
        persistent("keepalived-stopped", target -> target.balancer().stopKeepalived(), start),
        persistent("keepalived-killed", target -> target.balancer().killKeepalived(), start),
        persistent(
            "keepalived-hung",
            target -> target.balancer().keepalivedProcesses().forEach(Signals::suspend),
            target -> target.balancer().keepalivedProcesses().forEach(Signals::resume)),
        selfHealing(
            "keepalived-restarted",
            target -> {
              target.balancer().stopKeepalived();
              start.run(target);
            }),
        selfHealing("keepalived-reloaded", target -> target.balancer().reloadKeepalived()));
  }

  private static List<Mishap> networkMishaps() {
    return List.of(
        packetDropMishap("port-blocked-in", target -> "INPUT -p tcp --dport " + Host.PORT),
        packetDropMishap("port-blocked-out", target -> "OUTPUT -p tcp --dport " + Host.PORT),
        packetDropMishap("vrrp-blocked", target -> "INPUT -p 112"),
        packetDropMishap("link-cut-one-way", target -> "INPUT -s " + target.peer().address()),
        persistent(
            "link-cut",
            target -> {
              addDropRule(target, "INPUT -s " + target.peer().address());
              addDropRule(target, "OUTPUT -d " + target.peer().address());
            },
            MishapCatalog::openFirewall),
        persistent(
            "link-down",
            target -> target.balancer().setLink(false),
            target -> target.balancer().setLink(true)),
        selfHealing("link-flapping", target -> target.balancer().flapLink(Duration.ofMillis(700))));
  }

  private static Mishap packetDropMishap(String name, Function<Mishap.Target, String> match) {
    return persistent(
        name, target -> addDropRule(target, match.apply(target)), MishapCatalog::openFirewall);
  }

  private static void addDropRule(Mishap.Target target, String match)
      throws IOException, InterruptedException {
    target.runShell("iptables-legacy -w -A " + match + " -j DROP");
  }

  private static void openFirewall(Mishap.Target target) throws IOException, InterruptedException {
    target.runShell("iptables-legacy -w -F");
  }

  private static List<Mishap> hostMishaps() {
    return List.of(
        persistent(
            "track-directory-full",
            target -> target.balancer().runDirectory().fill(),
            target -> target.balancer().runDirectory().free()),
        selfHealing(
            "track-file-deleted",
            target ->
                Files.deleteIfExists(target.balancer().runDirectory().path().resolve("ready"))),
        persistent(
            "data-disk-full",
            target -> target.balancer().dataDisk().fill(),
            target -> target.balancer().dataDisk().free()),
        persistent(
            "power-off",
            target -> target.balancer().powerOff(),
            target -> target.balancer().boot()),
        selfHealing(
            "reboot",
            target -> {
              target.balancer().powerOff();
              target.balancer().boot();
            }));
  }

  private static List<Mishap> operationalMishaps() {
    return List.of(
        selfHealing(
            "session-burst",
            target -> {
              BulkSessionGenerator.Result burst =
                  BulkSessionGenerator.generateSessions(
                      target.testbed().clientHost(), BURST_SESSIONS, BURST_PER_SECOND, BURST_LIMIT);
              target.notes().accept("burst of " + burst.created() + " sessions");
            }),
        persistent(
            "maintenance-left-on",
            target -> target.runCommand("maintenance", "on"),
            MishapCatalog::endMaintenance),
        selfHealing("switch-master", target -> target.runCommand("switch", "master")),
        selfHealing("switch-backup", target -> target.runCommand("switch", "backup")),
        selfHealing("config-reloaded", target -> target.runCommand("reload", "")));
  }

  /**
   * Turns maintenance mode off. Retries for up to 60 s, because the daemon may still be starting
   * after a reboot.
   */
  private static void endMaintenance(Mishap.Target target)
      throws IOException, InterruptedException {
    target.daemon().start();
    if (!Wait.until(
        Duration.ofSeconds(60), () -> target.daemon().runCommand("maintenance", "off").isEmpty())) {
      target.runCommand("maintenance", "off");
    }
  }
}
