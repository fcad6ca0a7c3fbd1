package io.ssyncd.system.packaging;

import static java.nio.charset.StandardCharsets.US_ASCII;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import com.fasterxml.jackson.databind.ObjectMapper;
import io.ssyncd.pound.standin.Farm;
import io.ssyncd.pound.standin.PoundCfgException;
import io.ssyncd.pound.standin.PoundCfgWriter;
import io.ssyncd.system.Runbook;
import io.ssyncd.testkit.BalancerNetwork;
import io.ssyncd.testkit.ExternalCommand;
import io.ssyncd.testkit.Host;
import io.ssyncd.testkit.UnpackedDistribution;
import java.io.IOException;
import java.io.PrintStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import org.awaitility.core.ConditionTimeoutException;

/**
 * Three Debian hosts, each with a simulated Pound, that run the commands of the installation and
 * operations guides. The host {@code ca} is this machine, and scripts replace {@code editor} and
 * {@code scp}. Sessions created during the setup must survive every later step.
 */
final class PackagedCluster implements AutoCloseable {
  private static final int SESSIONS = 300;
  private static final Duration TIMEOUT = Duration.ofMinutes(2);
  private static final Pattern LINK_UP =
      Pattern.compile("\"scope\":\"shop\"[^}]*\"connected\":true");
  private static final String FAILURE = "systemctl kill -s KILL ssyncd";
  private static final int CONFIGURATION = 78;
  private static final int DEGRADED = 1;
  private static final String REMOVED =
      "/usr/share/ssyncd/bin /var/cache/ssyncd /usr/sbin/ssyncd"
          + " /etc/systemd/system/*/ssyncd.service";
  private static final String INSTALL =
      "apt-get install default-jre-headless conntrack keepalived curl";

  /**
   * Downloads the packages in advance, because the balancers' network has no route to the Debian
   * archive.
   */
  private static final String FETCH = INSTALL + " --download-only";

  /**
   * Prepares all hosts but the first, which performs the full installation. To save time, this
   * command preinstalls Java and disables the creation of CDS archives.
   */
  private static final String PREPARE =
      INSTALL
          + """
           && cd /usr/share && mkdir -p ssyncd/lib && echo exit >ssyncd/lib/archive.sh &&
          dpkg-divert --no-rename --divert /usr/share/ssyncd/lib/archive.not --add \
            /usr/share/ssyncd/lib/archive.sh
          """;

  private static final Path UNIT = Path.of("../deploy/systemd/ssyncd.service");

  private final Path ca;
  private final BalancerNetwork network;
  private final Map<String, DebianHost> hosts = new LinkedHashMap<>();
  private final Map<String, Process> pounds = new LinkedHashMap<>();

  PackagedCluster(Path dir, List<Path> bare) throws IOException, InterruptedException {
    ca = Files.createDirectory(dir.resolve("ca"));
    writeScript(
        ca.resolve("scp"),
        """
        shift
        files=
        while [ $# -gt 1 ]; do files="$files $1"; shift; done
        cp -p $files "%s/${1%%%%:*}${1#*:}"
        """
            .formatted(ca));
    DebianPackage built = DebianPackage.fromCurrentBuild("ssyncd");
    DebianPackage newer = built.buildNewerVersion(dir.resolve("newer.deb"));
    List<Path> fetched = layersAfterRunning(dir.resolve("fetched"), bare, FETCH);
    List<Path> prepared = layersAfterRunning(dir.resolve("prepared"), fetched, PREPARE);
    network = BalancerNetwork.createWithBalancers(3);
    for (Host at : network.hosts()) {
      String name = "lb" + (hosts.size() + 1);
      List<Path> below = hosts.isEmpty() ? fetched : prepared;
      DebianHost host = new DebianHost(dir.resolve(name), below, at.commandPrefix());
      hosts.put(name, host);
      Files.createSymbolicLink(ca.resolve(name), host.root());
      Files.copy(built.file(), host.path("/root/ssyncd_2.0.0_all.deb"));
      Files.copy(newer.file(), host.path("/root/ssyncd_2.0.1_all.deb"));
      Files.writeString(host.path("/etc/hostname"), name + "\n");
      copy(Path.of("src/test/resources/debian/editor"), host.path("/usr/local/bin/editor"));
    }
  }

  private static List<Path> layersAfterRunning(Path dir, List<Path> below, String command)
      throws IOException {
    try (DebianHost host = new DebianHost(dir, below)) {
      host.run(command).assertSuccess();
      return host.layers();
    }
  }

  private static void writeScript(Path file, String text) throws IOException {
    Files.createDirectories(file.getParent());
    Files.writeString(file, "#!/bin/sh\nset -e\n" + text);
    assertThat(file.toFile().setExecutable(true)).isTrue();
  }

  /** Establishes the preconditions that the guide assumes at the start of the given step. */
  void prepareStep(String step) throws IOException {
    if (step.equals("Set up keepalived")) {
      for (String name : hosts.keySet()) {
        pounds.put(name, startPound(hosts.get(name)));
      }
      hosts.forEach(
          (name, host) ->
              await(name + " hears its Pound")
                  .atMost(TIMEOUT)
                  .until(
                      () -> LINK_UP.matcher(host.run("ssyncdctl -o json status").stdout()).find()));
    } else if (step.equals("Upgrade")) {
      assertRefusesAnUpgradeThatWouldNotStart(host("lb2"));
      moveVipToFirstHost();
    } else if (step.startsWith("From /opt")) {
      DebianHost old = host("lb2");
      old.run("systemctl disable --now ssyncd && apt-get remove ssyncd").assertSuccess();
      copy(UnpackedDistribution.currentBuild().home(), old.path("/opt/ssyncd"));
      Files.writeString(old.path("/opt/ssyncd/lib/archive.sh"), "exit\n");
      copy(UNIT, old.path("/etc/systemd/system/ssyncd.service"));
      old.run("systemctl enable --now ssyncd").assertSuccess();
    }
  }

  private static void assertRefusesAnUpgradeThatWouldNotStart(DebianHost host) {
    String state = "dpkg-query -W ssyncd; dpkg --verify ssyncd; cat /run/ssyncd.service.pid";
    String before = host.run(state).stdout();
    host.run("echo 'ssyncd.cluster.durability = os' >>/etc/ssyncd/ssyncd.conf").assertSuccess();

    ExternalCommand.ExitCodeAndOutput result = host.run("apt-get install ./ssyncd_2.0.1_all.deb");

    assertThat(result.exitCode()).isNotZero();
    assertThat(result.stdout() + result.stderr())
        .contains("cluster.durability was removed", "Delete this key", "Nothing was changed");
    host.run("sed -i '$d' /etc/ssyncd/ssyncd.conf && systemctl is-active ssyncd").assertSuccess();
    assertThat(host.run(state).stdout()).isEqualTo(before);
  }

  private static void copy(Path from, Path to) {
    ExternalCommand.run(List.of("cp", "-r", from.toString(), to.toString())).assertSuccess();
  }

  private static Process startPound(DebianHost host) throws IOException {
    Path jar;
    try (var jars =
        Files.newDirectoryStream(
            UnpackedDistribution.currentBuild().home().resolve("lib"),
            "ssyncd-pound-simulator-*")) {
      jar = jars.iterator().next();
    }
    // Run the Pound simulator from a copy of its jar, because an upgrade replaces the packaged jar.
    Files.copy(jar, host.path("/root/pound.jar"));
    Files.createDirectories(host.path("/etc/pound"));
    try {
      Files.writeString(
          host.path("/etc/pound/shop.cfg"), PoundCfgWriter.write(Farm.ofSpec("shop", "2x86400")));
    } catch (PoundCfgException e) {
      throw new IllegalStateException(e);
    }
    return host.start(
        "java -Xmx64m -XX:+UseSerialGC -cp /root/pound.jar io.ssyncd.pound.standin.Main"
            + " --dir /tmp --config /etc/pound/shop.cfg");
  }

  private void sendToPound(String name, String command) {
    PrintStream pound = new PrintStream(pounds.get(name).getOutputStream(), true, US_ASCII);
    pound.println(command);
  }

  private DebianHost host(String name) {
    return hosts.get(name);
  }

  /**
   * Runs a command from a guide. {@code ssyncdctl} commands are retried until they succeed, because
   * the members may still be connecting.
   */
  void runCommand(Runbook.Line line) {
    String command = line.command();
    if (line.host().equals("all")) {
      hosts.keySet().forEach(name -> runCommand(new Runbook.Line(name, command)));
    } else if (line.host().equals("ca")) {
      String path = ca + ":" + UnpackedDistribution.currentBuild().home().resolve("bin") + ":$PATH";
      ExternalCommand.run(ca, List.of("sh", "-c", "PATH=" + path + "; " + command)).assertSuccess();
    } else if (command.startsWith("scp ")) {
      String[] words = command.split("[ :]", -1);
      copy(host(line.host()).path(words[1]), host(words[2]).path(words[3]));
    } else if (command.equals(FAILURE)) {
      killLeaderAndAwaitFailover(line);
    } else if (command.startsWith("ssyncdctl status")) {
      awaitExitCode(host(line.host()), command, 0, DEGRADED);
    } else if (command.startsWith("ssyncdctl ")) {
      awaitExitCode(host(line.host()), command, 0);
    } else {
      ExternalCommand.ExitCodeAndOutput result = host(line.host()).run(command).assertSuccess();
      if (command.startsWith("apt-get install") && pounds.isEmpty()) {
        assertNotConfigured(host(line.host()));
      } else if (command.startsWith("apt-get purge")) {
        assertThat(result.stdout() + result.stderr())
            .contains("rm -r /var/lib/ssyncd", "rm -r /etc/ssyncd");
      }
    }
  }

  /**
   * Creates and replicates sessions, kills the leader with the guide's command, waits for the VIP
   * to move, and restarts the daemon.
   */
  private void killLeaderAndAwaitFailover(Runbook.Line line) {
    moveVipToFirstHost();
    sendToPound("lb1", "traffic " + SESSIONS + " client-");
    awaitAllSessionsReplicated();
    host(line.host()).run(line.command()).assertSuccess();
    await("another balancer serves")
        .atMost(TIMEOUT)
        .until(() -> vipHolderNames().matches("lb[23]"));
    host(line.host()).run("systemctl start ssyncd").assertSuccess();
  }

  /**
   * Repeats {@code switch master} until lb1 holds the VIP and replicates its sessions. One request
   * may not suffice, because a member that received traffic while the cluster was empty becomes the
   * leader first. The VIP alone proves nothing just after keepalived has started: lb1 can get it
   * while it hands over to a member that noticed its own keepalived earlier.
   */
  private void moveVipToFirstHost() {
    await("lb1 serves")
        .atMost(TIMEOUT)
        .pollDelay(Duration.ZERO)
        .pollInterval(Duration.ofSeconds(15))
        .until(
            () ->
                (vipHolderNames().equals("lb1") && isIngesting(host("lb1")))
                    || host("lb1").run("ssyncdctl switch master").exitCode() < 0);
  }

  private static boolean isIngesting(DebianHost host) throws IOException {
    String status = host.run("ssyncdctl -o json status").stdout();
    return new ObjectMapper().readTree(status).path("state").asText().equals("INGESTING");
  }

  /** Returns the names of the hosts that hold the VIP, separated by spaces. */
  private String vipHolderNames() {
    return hosts.entrySet().stream()
        .filter(each -> each.getValue().run("hostname -I").stdout().contains("10.213.0.100 "))
        .map(Map.Entry::getKey)
        .collect(Collectors.joining(" "));
  }

  private static void awaitExitCode(DebianHost host, String command, int... good) {
    await(command)
        .atMost(TIMEOUT)
        .untilAsserted(
            () -> {
              ExternalCommand.ExitCodeAndOutput result = host.run(command);
              assertThat(good).as("%s: %s", command, result).contains(result.exitCode());
            });
  }

  private static void assertNotConfigured(DebianHost host) {
    assertThat(host.run("systemctl is-active ssyncd").exitCode()).isNotZero();
    assertThat(host.run("systemctl is-enabled ssyncd").stdout()).isEqualTo("disabled\n");
    ExternalCommand.ExitCodeAndOutput check = host.run("ssyncd --check");
    assertThat(check.exitCode()).isEqualTo(CONFIGURATION);
    assertThat(check.stderr())
        .contains("/etc/ssyncd/ssyncd.conf", "ssyncd.node", "cluster.members");
  }

  /**
   * Asserts that installing the package created both CDS archives, and that the daemon's archive
   * was built from the given jar.
   */
  private void assertClassArchivesBuiltFrom(String jar) {
    String made = host("lb1").run("cat /var/cache/ssyncd/ssyncd-*.jsa.of").assertSuccess().stdout();
    assertThat(made).contains("/usr/share/ssyncd/lib/" + jar);
    assertThat(host("lb1").run("ls /var/cache/ssyncd/*.jsa").assertSuccess().stdout().lines())
        .hasSize(2);
  }

  /** Asserts the expected state after all commands of a guide's step have run. */
  void assertStateAfterStep(String step) {
    if (step.equals("Install")) {
      assertClassArchivesBuiltFrom("ssyncd-cli-2.0.0.jar");
      host("lb1")
          .run("grep /var/cache/ssyncd/ssyncd- /proc/$(cat /run/ssyncd.service.pid)/maps")
          .assertSuccess();
    } else if (step.equals("Upgrade")) {
      assertClassArchivesBuiltFrom("ssyncd-cli-2.0.0+1.jar");
    }
    if (step.equals("Remove")) {
      DebianHost gone = host("lb3");
      assertThat(gone.run("ls /etc/ssyncd").stdout()).isEqualTo("ca.crt\nlb3.crt\nlb3.key\n");
      assertThat(gone.path("/var/lib/ssyncd")).as("its sessions").isNotEmptyDirectory();
      assertThat(gone.run("ls -d " + REMOVED + " 2>/dev/null").stdout()).isEmpty();
    } else if (!pounds.isEmpty() && !step.equals("Set up keepalived")) {
      awaitAllSessionsReplicated();
    }
  }

  private void awaitAllSessionsReplicated() {
    try {
      hosts.forEach(
          (name, host) ->
              await(name + " holds all sessions")
                  .atMost(TIMEOUT)
                  .until(
                      () -> host.run("ssyncdctl count http").stdout(),
                      ("farm:  shop\n" + SESSIONS + "\n\n")::equals));
    } catch (ConditionTimeoutException e) {
      throw new AssertionError(e.getMessage() + describeDaemons(), e);
    }
  }

  /** Returns each daemon's status and recent log, because the hosts are deleted after the test. */
  private String describeDaemons() {
    String command = "ssyncdctl status 2>&1; tail -n 100 /var/log/ssyncd.service.log";
    return hosts.keySet().stream()
        .map(name -> "\n" + name + ":\n" + host(name).run(command).stdout())
        .collect(Collectors.joining());
  }

  @Override
  public void close() throws IOException, InterruptedException {
    pounds.values().forEach(Process::destroyForcibly);
    hosts.values().forEach(DebianHost::close);
    network.close();
  }
}
