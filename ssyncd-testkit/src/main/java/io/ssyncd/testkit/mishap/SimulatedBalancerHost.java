package io.ssyncd.testkit.mishap;

import io.ssyncd.testkit.BalancerNetwork;
import io.ssyncd.testkit.ExampleHaproxy;
import io.ssyncd.testkit.Host;
import io.ssyncd.testkit.KeepalivedProcess;
import io.ssyncd.testkit.NetworkNamespace;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Optional;

/**
 * A simulated load balancer host in the fault injection test: a network namespace with firewall
 * rules, Pound, HAProxy, keepalived and ssyncd. Not thread-safe.
 */
final class SimulatedBalancerHost implements AutoCloseable {
  private static final long RUN_BYTES = 1L << 20;
  private static final long DATA_BYTES = 2L << 30;

  private final BalancerNetwork network;
  private final NetworkNamespace namespace;
  private final String name;
  private final String address;
  private final Path directory;
  private final TmpfsDisk runDirectory;
  private final TmpfsDisk dataDisk;
  private final BalancerDaemonController daemon;
  private final KeepalivedProcess keepalived;
  private final String keepalivedConfig;
  private final Proxy pound;
  private final Optional<ExampleHaproxy> haproxy;
  private boolean keepalivedRuns;

  /**
   * Prepares the balancer and starts its Pound. {@link #setUpNetworkAndStartServices} loads the
   * firewall rules and starts HAProxy, keepalived and ssyncd.
   *
   * @param number the balancer's number, starting at 1
   */
  SimulatedBalancerHost(
      MishapTestbed.TestbedSettings setup,
      BalancerNetwork network,
      int number,
      Path clusterDirectory)
      throws IOException, InterruptedException {
    Host host = network.hosts().get(number - 1);
    this.network = network;
    this.namespace = network.namespaces().get(number - 1);
    this.name = "lb" + number;
    this.address = host.address();
    this.directory = Files.createDirectories(clusterDirectory.resolve(name));
    Files.writeString(
        directory.resolve("farm.nft"), MishapFarms.nftRulesForTestbed(setup.distribution()));
    Files.writeString(directory.resolve("farm.iptables"), MishapFarms.iptablesRules());
    this.haproxy =
        setup.farms().contains(FarmKind.HAPROXY)
            ? Optional.of(
                new ExampleHaproxy(
                    setup.distribution(),
                    namespace,
                    directory.resolve("haproxy"),
                    FarmKind.HAPROXY.port(),
                    HttpMessages.COOKIE))
            : Optional.empty();
    String haproxySection = haproxy.map(ExampleHaproxy::ssyncdSection).orElse("");
    this.daemon = new BalancerDaemonController(setup, host, name, directory, haproxySection);
    this.keepalivedConfig =
        KeepalivedConfig.installScriptsAndBuildConfig(
            setup.distribution(),
            setup.promotionGateMode(),
            number,
            directory,
            daemon.processName());
    this.keepalived =
        new KeepalivedProcess(namespace, directory.resolve("keepalived"))
            .writeConfigFile(keepalivedConfig);
    Path pounds = Files.createDirectories(directory.resolve("pound"));
    this.pound =
        setup.useRealPound()
            ? new RealPoundProxy(namespace, pounds, MishapFarms.poundFarm())
            : new SimulatedProxy(namespace, pounds, MishapFarms.poundFarm(), setup.writeCost());
    this.runDirectory = new TmpfsDisk(directory.resolve("run"), RUN_BYTES);
    this.dataDisk = new TmpfsDisk(directory.resolve("disk"), DATA_BYTES);
  }

  /** Returns the directory with this balancer's configuration files, sockets and logs. */
  Path directory() {
    return directory;
  }

  String ipAddress() {
    return address;
  }

  NetworkNamespace namespace() {
    return namespace;
  }

  BalancerDaemonController daemon() {
    return daemon;
  }

  Proxy pound() {
    return pound;
  }

  /** Returns the HAProxy, or throws if the release under test has no HAProxy farm. */
  ExampleHaproxy haproxy() {
    return haproxy.orElseThrow();
  }

  Path poundConfigFile() {
    return directory.resolve("pound/" + MishapFarms.NAME + ".cfg");
  }

  Path poundSocket() {
    return directory.resolve("pound/ssync_" + MishapFarms.NAME + ".socket");
  }

  /** Returns this balancer's equivalent of /run/ssyncd, which holds keepalived's track file. */
  TmpfsDisk runDirectoryTmpfs() {
    return runDirectory;
  }

  TmpfsDisk dataDisk() {
    return dataDisk;
  }

  /**
   * Runs a shell script in the balancer's network namespace. The script stops at the first failed
   * command.
   */
  void runShell(String script) throws IOException, InterruptedException {
    String unused = namespace.run("sh", "-ec", script);
  }

  /** Loads the nftables load-balancing rules. An existing map keeps its elements. */
  void loadNftRules() throws IOException, InterruptedException {
    String unused = namespace.run("nft", "-f", directory.resolve("farm.nft").toString());
  }

  /** Loads the iptables load-balancing rules. An existing xt_recent table keeps its entries. */
  void loadIptablesRules() throws IOException, InterruptedException {
    String unused =
        namespace.run(
            "iptables-legacy-restore", directory.resolve("farm.iptables").toString(), "-w");
  }

  void setIpForwarding(boolean on) throws IOException, InterruptedException {
    runShell("echo " + (on ? 1 : 0) + " >/proc/sys/net/ipv4/ip_forward");
  }

  void setLinkUp(boolean up) throws IOException, InterruptedException {
    network.setLinkUp(namespace, up);
  }

  /**
   * Takes the network link down and up three times. Each down or up phase lasts for the given
   * duration.
   */
  void flapLink(Duration phaseDuration) throws IOException, InterruptedException {
    for (int i = 0; i < 3; i++) {
      if (i > 0) {
        Thread.sleep(phaseDuration.toMillis());
      }
      setLinkUp(false);
      Thread.sleep(phaseDuration.toMillis());
      setLinkUp(true);
    }
  }

  /** Starts Pound unless it is running. */
  void startPound() throws IOException, InterruptedException {
    if (pound.workerProcess().isEmpty()) {
      pound.restart();
    }
  }

  /** Starts keepalived unless it is running. */
  void startKeepalived() {
    if (!keepalivedRuns) {
      keepalived.start();
      keepalivedRuns = true;
    }
  }

  /** Stops keepalived with SIGTERM, so that it releases the VIP. */
  void stopKeepalived() {
    if (keepalivedRuns) {
      // Like systemd, send SIGCONT as well as SIGTERM, so that a suspended keepalived can exit.
      keepalivedProcesses().forEach(Signals::resume);
      keepalived.stop();
      keepalivedRuns = false;
    }
  }

  /** Returns the correct keepalived.conf, without the line that selects the namespace. */
  String keepalivedConfig() {
    return keepalivedConfig;
  }

  void restartKeepalivedWith(String config) {
    stopKeepalived();
    KeepalivedProcess unused = keepalived.writeConfigFile(config);
    startKeepalived();
  }

  /** Kills keepalived with SIGKILL, so that the VIP stays on the interface. */
  void killKeepalived() {
    keepalived.close();
    keepalivedRuns = false;
  }

  List<ProcessHandle> keepalivedProcesses() {
    return keepalivedRuns
        ? keepalived.pids().stream().flatMap(pid -> ProcessHandle.of(pid).stream()).toList()
        : List.of();
  }

  void reloadKeepalived() {
    if (keepalivedRuns) {
      keepalived.reload();
    }
  }

  /**
   * Simulates a power failure of the balancer. Only the data disk and the configuration files
   * survive.
   */
  void simulatePowerLoss() throws IOException, InterruptedException {
    setLinkUp(false);
    killProcesses();
    runShell(
        """
        ip address flush dev eth0 to %s/32
        nft flush ruleset
        iptables-legacy -w -t nat -F
        iptables-legacy -w -F
        """
            .formatted(MishapFarms.VIP));
    runDirectory.deleteAllFiles();
  }

  /**
   * Loads the firewall rules and starts each of Pound, HAProxy, keepalived and ssyncd that is not
   * running. Does not wait for ssyncd to become ready.
   */
  void setUpNetworkAndStartServices() throws IOException, InterruptedException {
    network.connectAfterBoot(namespace);
    setIpForwarding(true);
    loadNftRules();
    loadIptablesRules();
    startPound();
    if (haproxy.isPresent()) {
      haproxy.get().start();
    }
    startKeepalived();
    daemon.start();
  }

  private void killProcesses() {
    killKeepalived();
    daemon.kill();
    pound.close();
    haproxy.ifPresent(ExampleHaproxy::close);
  }

  @Override
  public void close() {
    killProcesses();
    runDirectory.close();
    dataDisk.close();
  }

  @Override
  public String toString() {
    return name;
  }
}
