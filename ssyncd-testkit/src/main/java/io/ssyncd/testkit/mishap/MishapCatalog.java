package io.ssyncd.testkit.mishap;

import static io.ssyncd.testkit.mishap.Mishap.persistentFault;
import static io.ssyncd.testkit.mishap.Mishap.selfHealingFault;

import io.ssyncd.testkit.Host;
import io.ssyncd.testkit.PoundSyncFrame;
import java.io.IOException;
import java.net.UnixDomainSocketAddress;
import java.nio.ByteBuffer;
import java.nio.channels.SocketChannel;
import java.nio.file.Files;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Optional;
import java.util.function.Function;
import java.util.function.Supplier;
import java.util.stream.Stream;

/**
 * The catalogue of faults that the fault injection test can inject. A new fault needs only an entry
 * in this class.
 */
final class MishapCatalog {
  private static final List<Mishap> HAPROXY_FAULTS = createHaproxyFaults();

  static final List<Mishap> ALL =
      Stream.of(
              createFirewallRuleFaults(),
              createPoundFaults(),
              HAPROXY_FAULTS,
              createDaemonFaults(),
              createKeepalivedFaults(),
              createNetworkFaults(),
              createHostFaults(),
              createSessionBurstAndOperatorFaults())
          .flatMap(List::stream)
          .toList();

  private static final int BURST_PER_SECOND = 5000;
  private static final int BURST_SESSIONS = 15_000;
  private static final Duration BURST_LIMIT = Duration.ofSeconds(15);
  private static final int CLIENTS_WHILE_STOPPED = 40;
  private static final Duration STOPPED_LIMIT = Duration.ofSeconds(10);

  private MishapCatalog() {}

  static List<Mishap> applicableTo(List<FarmKind> farms) {
    return ALL.stream()
        .filter(mishap -> farms.contains(FarmKind.HAPROXY) || !HAPROXY_FAULTS.contains(mishap))
        .toList();
  }

  static Mishap findByName(String name) {
    return ALL.stream()
        .filter(mishap -> mishap.name().equals(name))
        .findFirst()
        .orElseThrow(() -> new IllegalArgumentException("There is no mishap named " + name + "."));
  }

  private static List<Mishap> createFirewallRuleFaults() {
    Mishap.FaultAction loadNft = target -> target.balancer().loadNftRules();
    Mishap.FaultAction loadIptables = target -> target.balancer().loadIptablesRules();
    String flushIptables = "iptables-legacy -w -t nat -F";
    return List.of(
        persistentFault(
            "nft-ruleset-flushed", target -> target.runShell("nft flush ruleset"), loadNft),
        // "nft flush table" deletes the table's rules but keeps its maps.
        persistentFault(
            "nft-rules-deleted", target -> flushNftObject(target, "table inet shop"), loadNft),
        selfHealingFault(
            "nft-map-flushed", target -> flushNftObject(target, "map inet shop clients4")),
        persistentFault(
            "nft-backends-flushed",
            target -> flushNftObject(target, "set inet shop backends"),
            loadNft),
        persistentFault(
            "nft-masquerade-deleted",
            target -> flushNftObject(target, "chain inet shop answers"),
            loadNft),
        selfHealingFault("nft-rules-reloaded", loadNft),
        selfHealingFault(
            "nft-restarted",
            target -> {
              target.runShell("nft flush ruleset");
              loadNft.run(target);
            }),
        persistentFault("iptables-flushed", target -> target.runShell(flushIptables), loadIptables),
        persistentFault(
            "iptables-prerouting-flushed",
            target -> target.runShell(flushIptables + " PREROUTING"),
            loadIptables),
        persistentFault(
            "iptables-postrouting-flushed",
            target -> target.runShell(flushIptables + " POSTROUTING"),
            loadIptables),
        selfHealingFault("iptables-reloaded", loadIptables),
        selfHealingFault(
            "iptables-restarted",
            target -> {
              target.runShell(flushIptables);
              loadIptables.run(target);
            }),
        selfHealingFault(
            "recent-table-flushed",
            target ->
                target.runShell(
                    "table=/proc/net/xt_recent/%s; [ ! -e $table ] || echo / >$table"
                        .formatted(MishapFarms.RECENT_TABLES.get(0)))),
        persistentFault(
            "forwarding-off",
            target -> target.balancer().setIpForwarding(false),
            target -> target.balancer().setIpForwarding(true)));
  }

  private static void flushNftObject(Mishap.Target target, String nftObjectTypeAndName)
      throws IOException, InterruptedException {
    target.runShell(
        "if nft list tables | grep -q shop; then nft flush " + nftObjectTypeAndName + "; fi");
  }

  private static List<Mishap> createPoundFaults() {
    Mishap.FaultAction restoreConfig =
        target -> target.pound().writeConfigFile(MishapFarms.poundFarm());
    List<String> fewer = MishapFarms.BACKENDS.subList(1, MishapFarms.BACKENDS.size());
    List<String> reordered = new ArrayList<>(MishapFarms.BACKENDS);
    Collections.reverse(reordered);
    return List.of(
        persistentFault(
            "pound-killed",
            target -> target.pound().close(),
            target -> target.balancer().startPound()),
        persistentFault(
            "pound-hung",
            target -> target.pound().workerProcess().ifPresent(Signals::suspend),
            target -> target.pound().workerProcess().ifPresent(Signals::resume)),
        selfHealingFault("pound-restarted", target -> target.pound().restart()),
        selfHealingFault("pound-worker-killed", MishapCatalog::killPoundWorkerIfRunning),
        persistentFault(
            "pound-deaf",
            target -> breakPoundEventStream(target, true),
            target -> target.pound().restart()),
        selfHealingFault("pound-socket-probed", target -> breakPoundEventStream(target, false)),
        selfHealingFault("pound-cfg-touched", restoreConfig),
        persistentFault(
            "pound-cfg-edited",
            target -> target.pound().writeConfigFile(MishapFarms.poundFarm(fewer)),
            restoreConfig),
        persistentFault(
            "pound-backend-removed", target -> restartPound(target, fewer), restoreConfig),
        new Mishap(
            "pound-backends-reordered",
            false,
            target -> restartPound(target, reordered),
            restoreConfig));
  }

  private static void killPoundWorkerIfRunning(Mishap.Target target)
      throws IOException, InterruptedException {
    if (target.pound().workerProcess().isPresent()) {
      target.pound().killWorker();
    }
  }

  private static void restartPound(Mishap.Target target, List<String> backendAddresses)
      throws IOException, InterruptedException {
    target.pound().writeConfigFile(MishapFarms.poundFarm(backendAddresses));
    target.pound().restart();
  }

  /**
   * Stops Pound from sending session events to ssyncd, by opening and closing a second connection
   * to Pound's session socket.
   *
   * @param requestDumpWithoutReading whether to also request a session dump and leave it unread, as
   *     a killed daemon would. Pound then sends no session events until it is restarted.
   */
  private static void breakPoundEventStream(Mishap.Target target, boolean requestDumpWithoutReading)
      throws IOException {
    if (target.pound().workerProcess().isEmpty()) {
      return;
    }
    try (SocketChannel channel =
        SocketChannel.open(UnixDomainSocketAddress.of(target.balancer().poundSocket()))) {
      if (requestDumpWithoutReading) {
        channel.shutdownInput();
        channel.write(ByteBuffer.wrap(PoundSyncFrame.encodeDumpRequest(MishapFarms.NAME)));
      }
    }
  }

  private static List<Mishap> createHaproxyFaults() {
    Mishap.FaultAction restoreConfig = target -> target.haproxy().writeExampleConfig().reload();
    return List.of(
        persistentFault(
            "haproxy-killed",
            target -> target.haproxy().close(),
            target -> target.haproxy().start()),
        persistentFault(
            "haproxy-hung",
            target -> target.haproxy().suspend(),
            target -> target.haproxy().resume()),
        selfHealingFault(
            "haproxy-restarted",
            target -> {
              target.haproxy().close();
              target.haproxy().start();
            }),
        selfHealingFault("haproxy-reloaded", target -> target.haproxy().reload()),
        persistentFault(
            "haproxy-table-missing",
            target -> target.haproxy().writeConfigWithoutSharedTable().reload(),
            restoreConfig),
        selfHealingFault("haproxy-standby-table-cleared", MishapCatalog::clearStickTableOfStandby),
        new Mishap(
            "haproxy-servers-reordered",
            false,
            target -> target.haproxy().writeConfigWithRotatedServers(1).reload(),
            restoreConfig),
        new Mishap(
            "haproxy-replication-stopped",
            false,
            MishapCatalog::interruptHaproxyReplication,
            MishapCatalog::startHaproxyReplication),
        createReplicationDisabledFault(FarmKind.HAPROXY));
  }

  /**
   * Clears the target's table, or its peer's if the target is the leader. On the leader, the
   * command would delete the entries everywhere by design.
   */
  private static void clearStickTableOfStandby(Mishap.Target target) throws IOException {
    boolean isLeader =
        StatusCommandResult.fetchFrom(target.balancer())
            .leader()
            .equals(target.balancer().toString());
    SimulatedBalancerHost standby = isLeader ? target.peer() : target.balancer();
    standby.haproxy().clearTable();
  }

  /** Stops replication while new clients arrive, and starts it again. */
  private static void interruptHaproxyReplication(Mishap.Target target)
      throws IOException, InterruptedException {
    Optional<String> failure = target.daemon().trySetReplicating(FarmKind.HAPROXY, false);
    if (failure.isPresent()) {
      target.reportNoteConsumer().accept(failure.get());
      return;
    }
    MishapClientTraffic traffic = target.testbed().traffic();
    long goal = traffic.countServedTemporaryClients() + CLIENTS_WHILE_STOPPED;
    if (!ConditionPoller.until(
        STOPPED_LIMIT, () -> traffic.countServedTemporaryClients() >= goal)) {
      target.reportNoteConsumer().accept("few clients were served while replication was stopped");
    }
    startHaproxyReplication(target);
  }

  private static void startHaproxyReplication(Mishap.Target target)
      throws IOException, InterruptedException {
    retryCommand(target, () -> target.daemon().trySetReplicating(FarmKind.HAPROXY, true));
  }

  private static List<Mishap> createDaemonFaults() {
    Mishap.FaultAction start = target -> target.daemon().start();
    return List.of(
        persistentFault("daemon-killed", target -> target.daemon().kill(), start),
        persistentFault("daemon-stopped", target -> target.daemon().stop(), start),
        persistentFault(
            "daemon-hung",
            target -> target.daemon().process().ifPresent(Signals::suspend),
            target -> target.daemon().process().ifPresent(Signals::resume)),
        selfHealingFault(
            "daemon-paused",
            target -> {
              target.daemon().process().ifPresent(Signals::suspend);
              Thread.sleep(1000);
              target.daemon().process().ifPresent(Signals::resume);
            }),
        selfHealingFault("daemon-restarted", target -> target.daemon().restart()),
        selfHealingFault(
            "daemon-crashed",
            target -> {
              target.daemon().kill();
              target.daemon().start();
            }),
        selfHealingFault(
            "daemon-restarted-empty",
            target -> {
              target.daemon().stop();
              target.balancer().dataDisk().deleteAllFiles();
              target.daemon().start();
            }),
        createReplicationDisabledFault(FarmKind.NFT),
        createReplicationDisabledFault(FarmKind.RECENT));
  }

  private static Mishap createReplicationDisabledFault(FarmKind kind) {
    return persistentFault(
        "daemon-without-" + kind,
        target -> restartDaemon(target, kind + ".enabled = false"),
        target -> restartDaemon(target, ""));
  }

  private static void restartDaemon(Mishap.Target target, String configOverrides)
      throws IOException {
    target.daemon().writeConfigFile(configOverrides);
    target.daemon().restart();
  }

  private static List<Mishap> createKeepalivedFaults() {
    Mishap.FaultAction start = target -> target.balancer().startKeepalived();
    return List.of(
        persistentFault("keepalived-stopped", target -> target.balancer().stopKeepalived(), start),
        persistentFault("keepalived-killed", target -> target.balancer().killKeepalived(), start),
        persistentFault(
            "keepalived-hung",
            target -> target.balancer().keepalivedProcesses().forEach(Signals::suspend),
            target -> target.balancer().keepalivedProcesses().forEach(Signals::resume)),
        selfHealingFault(
            "keepalived-restarted",
            target -> {
              target.balancer().stopKeepalived();
              start.run(target);
            }),
        selfHealingFault("keepalived-reloaded", target -> target.balancer().reloadKeepalived()));
  }

  private static List<Mishap> createNetworkFaults() {
    return List.of(
        createPacketDropFault("port-blocked-in", target -> "INPUT -p tcp --dport " + Host.PORT),
        createPacketDropFault("port-blocked-out", target -> "OUTPUT -p tcp --dport " + Host.PORT),
        createPacketDropFault("vrrp-blocked", target -> "INPUT -p 112"),
        createPacketDropFault(
            "link-cut-one-way", target -> "INPUT -s " + target.peer().ipAddress()),
        persistentFault(
            "link-cut",
            target -> {
              addDropRule(target, "INPUT -s " + target.peer().ipAddress());
              addDropRule(target, "OUTPUT -d " + target.peer().ipAddress());
            },
            MishapCatalog::removeDropRules),
        persistentFault(
            "link-down",
            target -> target.balancer().setLinkUp(false),
            target -> target.balancer().setLinkUp(true)),
        selfHealingFault(
            "link-flapping", target -> target.balancer().flapLink(Duration.ofMillis(700))));
  }

  private static Mishap createPacketDropFault(
      String name, Function<Mishap.Target, String> iptablesChainAndMatch) {
    return persistentFault(
        name,
        target -> addDropRule(target, iptablesChainAndMatch.apply(target)),
        MishapCatalog::removeDropRules);
  }

  private static void addDropRule(Mishap.Target target, String iptablesChainAndMatch)
      throws IOException, InterruptedException {
    target.runShell("iptables-legacy -w -A " + iptablesChainAndMatch + " -j DROP");
  }

  private static void removeDropRules(Mishap.Target target)
      throws IOException, InterruptedException {
    target.runShell("iptables-legacy -w -F");
  }

  private static List<Mishap> createHostFaults() {
    return List.of(
        persistentFault(
            "track-directory-full",
            target -> target.balancer().runDirectoryTmpfs().useUpAllFreeSpace(),
            target -> target.balancer().runDirectoryTmpfs().restoreFreeSpace()),
        selfHealingFault(
            "track-file-deleted",
            target ->
                Files.deleteIfExists(
                    target.balancer().runDirectoryTmpfs().path().resolve("ready"))),
        persistentFault(
            "data-disk-full",
            target -> target.balancer().dataDisk().useUpAllFreeSpace(),
            target -> target.balancer().dataDisk().restoreFreeSpace()),
        persistentFault(
            "power-off",
            target -> target.balancer().simulatePowerLoss(),
            target -> target.balancer().setUpNetworkAndStartServices()),
        selfHealingFault(
            "reboot",
            target -> {
              target.balancer().simulatePowerLoss();
              target.balancer().setUpNetworkAndStartServices();
            }));
  }

  private static List<Mishap> createSessionBurstAndOperatorFaults() {
    return List.of(
        selfHealingFault(
            "session-burst",
            target -> {
              BulkSessionGenerator.RequestCounts burst =
                  BulkSessionGenerator.generateSessions(
                      target.testbed().clientHost(),
                      BulkSessionGenerator.CONNECTIONS,
                      BURST_SESSIONS,
                      BURST_PER_SECOND,
                      BURST_LIMIT);
              target.reportNoteConsumer().accept("burst of " + burst.served() + " sessions");
            }),
        persistentFault(
            "maintenance-left-on",
            target -> target.runControlCommand("maintenance", "on"),
            target ->
                retryCommand(
                    target, () -> target.daemon().tryRunControlCommand("maintenance", "off"))),
        selfHealingFault("switch-master", target -> target.runControlCommand("switch", "master")),
        selfHealingFault("switch-backup", target -> target.runControlCommand("switch", "backup")),
        selfHealingFault("config-reloaded", target -> target.runControlCommand("reload", "")));
  }

  /**
   * Retries a control command for up to 60 s, because the daemon may still be starting after a
   * reboot.
   */
  private static void retryCommand(Mishap.Target target, Supplier<Optional<String>> command)
      throws IOException, InterruptedException {
    target.daemon().start();
    if (!ConditionPoller.until(Duration.ofSeconds(60), () -> command.get().isEmpty())) {
      command.get().ifPresent(target.reportNoteConsumer());
    }
  }
}
