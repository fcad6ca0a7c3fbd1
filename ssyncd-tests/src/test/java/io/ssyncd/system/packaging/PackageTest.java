package io.ssyncd.system.packaging;

import static java.util.Comparator.comparing;
import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import io.ssyncd.system.Runbook;
import io.ssyncd.testkit.ExternalCommand;
import io.ssyncd.testkit.NetworkNamespace;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Installs and tests the Debian packages on freshly bootstrapped Debian hosts. */
@Tag("packaging")
@Timeout(1800)
class PackageTest {
  private static final Logger log = LoggerFactory.getLogger(PackageTest.class);

  private static Path dir;
  private static List<Path> bare;

  @BeforeAll
  @Timeout(600)
  static void bootstrapDebian() throws IOException {
    assumeTrue(NetworkNamespace.isRunningAsRoot(), "root makes a Debian");
    assumeTrue(ExternalCommand.findExecutable("mmdebstrap").isPresent(), "there is an mmdebstrap");
    dir = Files.createTempDirectory("debian");
    bare = List.of(DebianHost.bootstrapBaseLayer(dir.resolve("bare")));
  }

  @AfterAll
  static void deleteDebianRoot() {
    if (dir != null) {
      List<String> remove = List.of("rm", "-rf", "--one-file-system", dir.toString());
      ExternalCommand.run(dir.getParent(), remove, DebianHost.COMMAND_TIMEOUT).assertSuccess();
    }
  }

  /**
   * Reads the commands from the Pound, upgrade, backup and installation guides, and runs each
   * verbatim on the host that its prompt names.
   */
  @Test
  void installUpgradeAndBackupRunbooksSucceedOnDebian() throws Exception {
    Runbook page =
        Runbook.read(
            "guides/pound.md",
            "operations/upgrade.md",
            "operations/backup.md",
            "guides/install.md");
    try (PackagedCluster cluster = new PackagedCluster(dir, bare)) {
      for (String step : page.steps()) {
        cluster.prepareStep(step);
        for (Runbook.Line line : page.commands(step)) {
          log.info("{}", line);
          cluster.runCommand(line);
        }
        cluster.assertStateAfterStep(step);
      }
    }
  }

  @Test
  void tutorialFailoverKeepsTheClientOnItsBackend() throws Exception {
    Runbook tutorial = Runbook.read(TutorialHosts.PAGE);
    try (TutorialHosts hosts = new TutorialHosts(dir.resolve("tutorial"), bare)) {
      Map<String, String> backends = new HashMap<>();
      for (String step : tutorial.steps()) {
        if (step.equals("Fail over")) {
          backends.putAll(addClients(hosts, "ssyncdctl show haproxy --reveal"));
        }
        tutorial.commands(step).forEach(hosts::run);
      }

      String first = hosts.responses().get(0);
      assertThat(hosts.responses()).containsExactly(first, first);
      assertThat(hosts.vipHolders()).singleElement().isIn("lb2", "lb3");
      backends.put("alice", first);
      assertClientsKeepTheirBackends(hosts, backends);
      assertEnabledWithBackup(hosts, "haproxy", "/etc/haproxy/haproxy.cfg~");

      // The tutorial ends with this exercise.
      hosts.run(new Runbook.Line("all", "systemctl stop haproxy"));
      hosts.run(new Runbook.Line("all", "systemctl start haproxy"));
      hosts.awaitHealthy();
      assertClientsKeepTheirBackends(hosts, backends);
    }
  }

  /**
   * Adds clients, because a guide's only client could keep its backend by chance. Returns their
   * backends as soon as the given command lists them on a standby.
   */
  private static Map<String, String> addClients(TutorialHosts hosts, String show) {
    Map<String, String> backends = new HashMap<>();
    TutorialHosts.CLIENTS.forEach(client -> backends.put(client, request(hosts, client)));
    TutorialHosts.awaitOutput(hosts.host("lb2"), show, backends.keySet());
    return backends;
  }

  /** The client's name is its cookie for HAProxy, and its source address for nftables. */
  private static String request(TutorialHosts hosts, String client) {
    String source = TutorialHosts.CLIENTS.contains(client) ? " --interface " + client : "";
    String curl = "curl -b SID=" + client + source + " http://10.0.0.100/";
    return hosts.host("ca").run(curl).assertSuccess().stdout().strip();
  }

  /** Sends all clients of one backend in a row, so that round robin would move some of them. */
  private static void assertClientsKeepTheirBackends(
      TutorialHosts hosts, Map<String, String> backends) {
    assertThat(Set.copyOf(backends.values())).containsExactlyInAnyOrder("web1", "web2");
    for (String client : backends.keySet().stream().sorted(comparing(backends::get)).toList()) {
      assertThat(request(hosts, client)).as(client).isEqualTo(backends.get(client));
    }
  }

  private static void assertEnabledWithBackup(TutorialHosts hosts, String unit, String backup) {
    for (String name : TutorialHosts.BALANCERS) {
      DebianHost balancer = hosts.host(name);
      String isEnabled = "systemctl is-enabled " + unit + " keepalived ssyncd";
      assertThat(balancer.run(isEnabled).assertSuccess().stdout()).isEqualTo("enabled\n".repeat(3));
      assertThat(balancer.path(backup)).exists();
    }
  }

  /** The nftables guide starts with the tutorial's first steps, and replaces one package. */
  @Test
  void nftablesGuideFailoverKeepsTheClientOnItsBackend() throws Exception {
    Runbook tutorial = Runbook.read(TutorialHosts.PAGE);
    try (TutorialHosts hosts = new TutorialHosts(dir.resolve("nftables"), bare)) {
      tutorial.steps().stream()
          .takeWhile(step -> !step.equals("Configure the balancers"))
          .flatMap(step -> tutorial.commands(step).stream())
          .map(line -> new Runbook.Line(line.host(), line.command().replace("haproxy", "nftables")))
          .forEach(hosts::run);
      Map<String, String> backends = new HashMap<>();
      for (Runbook.Line line : Runbook.read("guides/nftables.md").commands("Set up")) {
        if (line.command().startsWith("systemctl kill ")) {
          backends.putAll(addClients(hosts, "ssyncdctl show nft"));
        }
        hosts.run(line);
      }

      // The standbys' probes also count as clients, so the first backend is not predictable.
      String first = hosts.responses().get(0);
      assertThat(hosts.responses()).containsExactly(first, first);
      assertThat(hosts.vipHolders()).singleElement().isIn("lb2", "lb3");
      assertClientsKeepTheirBackends(hosts, backends);
      assertEnabledWithBackup(hosts, "nftables", "/etc/nftables.conf~");
    }
  }

  @Test
  void dkmsBuildsTheModuleForTheInstalledKernel() throws IOException {
    try (DebianHost host = new DebianHost(dir.resolve("dkms"), bare)) {
      Files.copy(
          DebianPackage.fromCurrentBuild("ssyncd-dkms").file(), host.path("/root/module.deb"));
      // The package's declared dependencies plus the kernel headers must be enough to build the
      // module.
      host.run("apt-get install --no-install-recommends ./module.deb linux-headers-amd64")
          .assertSuccess();
      assertThat(host.run("dkms status").assertSuccess().stdout())
          .matches("(?s)ssyncd-xt-recent/1\\.0, 6\\.\\S+-amd64, x86_64: installed.*");
      assertThat(
              host.run("modinfo -F version /lib/modules/*/updates/dkms/xt_recent.ko*")
                  .assertSuccess()
                  .stdout())
          .isEqualTo("ssyncd-restore-1\n");
      host.run("apt-get purge ssyncd-dkms").assertSuccess();
      assertThat(host.run("find /lib/modules /var/lib/dkms /usr/src -name '*recent*'").stdout())
          .doesNotContain("dkms", "ssyncd");
    }
  }

  @Test
  void lintianReportsNoWarnings() throws IOException {
    try (DebianHost host = new DebianHost(dir.resolve("lintian"), bare)) {
      host.run("apt-get install --no-install-recommends lintian").assertSuccess();
      for (String name : List.of("ssyncd", "ssyncd-dkms")) {
        Files.copy(
            DebianPackage.fromCurrentBuild(name).file(), host.path("/root/" + name + "_all.deb"));
        ExternalCommand.ExitCodeAndOutput found =
            host.run("lintian --fail-on warning " + name + "_all.deb");
        log.info("lintian of {}:\n{}{}", name, found.stdout(), found.stderr());
        assertThat(found.exitCode()).as(found.stdout() + found.stderr()).isZero();
      }
    }
  }
}
