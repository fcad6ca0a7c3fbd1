package io.ssyncd.testkit.mishap;

import static io.ssyncd.testkit.mishap.Mishap.lasting;
import static io.ssyncd.testkit.mishap.Mishap.passing;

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
 * The catalogue of faults that the drill can inject. A new fault needs only an entry in this class.
 */
final class Mishaps {
  static final List<Mishap> ALL =
      Stream.of(rules(), pound(), daemon(), keepalived(), network(), host(), operations())
          .flatMap(List::stream)
          .toList();

  private static final int BURST_PER_SECOND = 5000;
  private static final int BURST_SESSIONS = 15_000;
  private static final Duration BURST_LIMIT = Duration.ofSeconds(15);

  private Mishaps() {}

  static Mishap named(String name) {
    return ALL.stream()
        .filter(mishap -> mishap.name().equals(name))
        .findFirst()
        .orElseThrow(() -> new IllegalArgumentException("There is no mishap named " + name + "."));
  }

  private static List<Mishap> rules() {
    Mishap.Action loadNft = at -> at.balancer().loadNftRules();
    Mishap.Action loadIptables = at -> at.balancer().loadIptablesRules();
    String flushIptables = "iptables-legacy -w -t nat -F";
    return List.of(
        lasting("nft-ruleset-flushed", at -> at.shell("nft flush ruleset"), loadNft),
        // Flushing a table deletes its rules and keeps its maps.
        lasting("nft-rules-deleted", at -> flushNft(at, "table inet shop"), loadNft),
        passing("nft-map-flushed", at -> flushNft(at, "map inet shop clients4")),
        lasting("nft-backends-flushed", at -> flushNft(at, "set inet shop backends"), loadNft),
        lasting("nft-masquerade-deleted", at -> flushNft(at, "chain inet shop answers"), loadNft),
        passing("nft-rules-reloaded", loadNft),
        passing(
            "nft-restarted",
            at -> {
              at.shell("nft flush ruleset");
              loadNft.run(at);
            }),
        lasting("iptables-flushed", at -> at.shell(flushIptables), loadIptables),
        lasting(
            "iptables-prerouting-flushed",
            at -> at.shell(flushIptables + " PREROUTING"),
            loadIptables),
        lasting(
            "iptables-postrouting-flushed",
            at -> at.shell(flushIptables + " POSTROUTING"),
            loadIptables),
        passing("iptables-reloaded", loadIptables),
        passing(
            "iptables-restarted",
            at -> {
              at.shell(flushIptables);
              loadIptables.run(at);
            }),
        passing(
            "recent-table-flushed",
            at ->
                at.shell(
                    "table=/proc/net/xt_recent/%s; [ ! -e $table ] || echo / >$table"
                        .formatted(Farms.RECENT_TABLES.get(0)))),
        lasting(
            "forwarding-off",
            at -> at.balancer().setForwarding(false),
            at -> at.balancer().setForwarding(true)));
  }

  private static void flushNft(Mishap.Target at, String object)
      throws IOException, InterruptedException {
    at.shell("if nft list tables | grep -q shop; then nft flush " + object + "; fi");
  }

  private static List<Mishap> pound() {
    Mishap.Action restoreConfig = at -> at.pound().configure(Farms.pound());
    List<String> fewer = Farms.BACKENDS.subList(1, Farms.BACKENDS.size());
    List<String> reordered = new ArrayList<>(Farms.BACKENDS);
    Collections.reverse(reordered);
    return List.of(
        lasting("pound-killed", at -> at.pound().close(), at -> at.balancer().startPound()),
        lasting(
            "pound-hung",
            at -> at.pound().worker().ifPresent(Signals::suspend),
            at -> at.pound().worker().ifPresent(Signals::resume)),
        passing("pound-restarted", at -> at.pound().restart()),
        passing("pound-worker-killed", Mishaps::killWorker),
        lasting("pound-deaf", at -> connectToPound(at, true), at -> at.pound().restart()),
        passing("pound-socket-probed", at -> connectToPound(at, false)),
        passing("pound-cfg-touched", restoreConfig),
        lasting("pound-cfg-edited", at -> at.pound().configure(Farms.pound(fewer)), restoreConfig),
        lasting("pound-backend-removed", at -> restartPound(at, fewer), restoreConfig),
        new Mishap(
            "pound-backends-reordered", false, at -> restartPound(at, reordered), restoreConfig));
  }

  private static void killWorker(Mishap.Target at) throws IOException, InterruptedException {
    if (at.pound().worker().isPresent()) {
      at.pound().killWorker();
    }
  }

  private static void restartPound(Mishap.Target at, List<String> backends)
      throws IOException, InterruptedException {
    at.pound().configure(Farms.pound(backends));
    at.pound().restart();
  }

  /**
   * Connects to Pound's session socket and disconnects, which also stops Pound's session events on
   * the daemon's connection. With {@code abandonDump}, the connection requests a session dump and
   * does not read it, like a killed daemon. Pound then sends no session events until it is
   * restarted.
   */
  private static void connectToPound(Mishap.Target at, boolean abandonDump) throws IOException {
    if (at.pound().worker().isEmpty()) {
      return;
    }
    try (SocketChannel channel =
        SocketChannel.open(UnixDomainSocketAddress.of(at.balancer().poundSocket()))) {
      if (abandonDump) {
        channel.shutdownInput();
        channel.write(ByteBuffer.wrap(SyncFrame.syncRequest(Farms.NAME)));
      }
    }
  }

  private static List<Mishap> daemon() {
    Mishap.Action start = at -> at.daemon().start();
    return List.of(
        lasting("daemon-killed", at -> at.daemon().kill(), start),
        lasting("daemon-stopped", at -> at.daemon().stop(), start),
        lasting(
            "daemon-hung",
            at -> at.daemon().process().ifPresent(Signals::suspend),
            at -> at.daemon().process().ifPresent(Signals::resume)),
        passing(
            "daemon-paused",
            at -> {
              at.daemon().process().ifPresent(Signals::suspend);
              Thread.sleep(1000);
              at.daemon().process().ifPresent(Signals::resume);
            }),
        passing("daemon-restarted", at -> at.daemon().restart()),
        passing(
            "daemon-crashed",
            at -> {
              at.daemon().kill();
              at.daemon().start();
            }),
        passing(
            "daemon-restarted-empty",
            at -> {
              at.daemon().stop();
              at.balancer().dataDisk().erase();
              at.daemon().start();
            }),
        withoutKind(Kind.NFT),
        withoutKind(Kind.RECENT));
  }

  private static Mishap withoutKind(Kind kind) {
    return lasting(
        "daemon-without-" + kind,
        at -> restartDaemon(at, kind + ".enabled = false"),
        at -> restartDaemon(at, ""));
  }

  private static void restartDaemon(Mishap.Target at, String overrides) throws IOException {
    at.daemon().configure(overrides);
    at.daemon().restart();
  }

  private static List<Mishap> keepalived() {
    Mishap.Action start = at -> at.balancer().startKeepalived();
    return List.of(
        lasting("keepalived-stopped", at -> at.balancer().stopKeepalived(), start),
        lasting("keepalived-killed", at -> at.balancer().killKeepalived(), start),
        lasting(
            "keepalived-hung",
            at -> at.balancer().keepalivedProcesses().forEach(Signals::suspend),
            at -> at.balancer().keepalivedProcesses().forEach(Signals::resume)),
        passing(
            "keepalived-restarted",
            at -> {
              at.balancer().stopKeepalived();
              start.run(at);
            }),
        passing("keepalived-reloaded", at -> at.balancer().reloadKeepalived()));
  }

  private static List<Mishap> network() {
    return List.of(
        dropping("port-blocked-in", at -> "INPUT -p tcp --dport " + Host.PORT),
        dropping("port-blocked-out", at -> "OUTPUT -p tcp --dport " + Host.PORT),
        dropping("vrrp-blocked", at -> "INPUT -p 112"),
        dropping("link-cut-one-way", at -> "INPUT -s " + at.peer().address()),
        lasting(
            "link-cut",
            at -> {
              drop(at, "INPUT -s " + at.peer().address());
              drop(at, "OUTPUT -d " + at.peer().address());
            },
            Mishaps::openFirewall),
        lasting("link-down", at -> at.balancer().setLink(false), at -> at.balancer().setLink(true)),
        passing("link-flapping", at -> at.balancer().flapLink(Duration.ofMillis(700))));
  }

  private static Mishap dropping(String name, Function<Mishap.Target, String> match) {
    return lasting(name, at -> drop(at, match.apply(at)), Mishaps::openFirewall);
  }

  private static void drop(Mishap.Target at, String match)
      throws IOException, InterruptedException {
    at.shell("iptables-legacy -w -A " + match + " -j DROP");
  }

  private static void openFirewall(Mishap.Target at) throws IOException, InterruptedException {
    at.shell("iptables-legacy -w -F");
  }

  private static List<Mishap> host() {
    return List.of(
        lasting(
            "track-directory-full",
            at -> at.balancer().runDirectory().fill(),
            at -> at.balancer().runDirectory().free()),
        passing(
            "track-file-deleted",
            at -> Files.deleteIfExists(at.balancer().runDirectory().path().resolve("ready"))),
        lasting(
            "data-disk-full",
            at -> at.balancer().dataDisk().fill(),
            at -> at.balancer().dataDisk().free()),
        lasting("power-off", at -> at.balancer().powerOff(), at -> at.balancer().boot()),
        passing(
            "reboot",
            at -> {
              at.balancer().powerOff();
              at.balancer().boot();
            }));
  }

  private static List<Mishap> operations() {
    return List.of(
        passing(
            "session-burst",
            at -> {
              BulkSessions.Result burst =
                  BulkSessions.create(
                      at.testbed().clientHost(), BURST_SESSIONS, BURST_PER_SECOND, BURST_LIMIT);
              at.notes().accept("burst of " + burst.created() + " sessions");
            }),
        lasting(
            "maintenance-left-on", at -> at.command("maintenance", "on"), Mishaps::endMaintenance),
        passing("switch-master", at -> at.command("switch", "master")),
        passing("switch-backup", at -> at.command("switch", "backup")),
        passing("config-reloaded", at -> at.command("reload", "")));
  }

  /**
   * Turns maintenance mode off. Retries for up to 60 s, because the daemon may still be starting
   * after a reboot.
   */
  private static void endMaintenance(Mishap.Target at) throws IOException, InterruptedException {
    at.daemon().start();
    if (!Wait.until(
        Duration.ofSeconds(60), () -> at.daemon().command("maintenance", "off").isEmpty())) {
      at.command("maintenance", "off");
    }
  }
}
