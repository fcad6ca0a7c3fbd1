package io.ssyncd.system.packaging;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import io.ssyncd.system.Runbook;
import io.ssyncd.testkit.ExternalCommand;
import io.ssyncd.testkit.NetworkNamespace;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Installs and tests the Debian packages on freshly bootstrapped Debian hosts. */
@Tag("share-5")
@Timeout(1800)
class PackageTest {
  private static final Logger log = LoggerFactory.getLogger(PackageTest.class);

  private static Path dir;
  private static List<Path> bare;

  @BeforeAll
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
    try (TutorialHosts hosts = new TutorialHosts(dir.resolve("tutorial"), bare)) {
      Runbook.read(TutorialHosts.PAGE).commands().forEach(hosts::run);

      // A balancer without the replicated map would send its first client to web1.
      assertThat(hosts.responses()).containsExactly("web1", "web2", "web2");
      assertThat(hosts.vipHolders()).singleElement().isIn("lb2", "lb3");
      assertThat(
              hosts
                  .host("web1")
                  .run("busybox wget -qO- http://10.0.0.100/")
                  .assertSuccess()
                  .stdout())
          .isEqualTo("web1\n");
      for (String name : TutorialHosts.BALANCERS) {
        DebianHost balancer = hosts.host(name);
        assertThat(
                balancer
                    .run("systemctl is-enabled nftables keepalived ssyncd")
                    .assertSuccess()
                    .stdout())
            .isEqualTo("enabled\n".repeat(3));
        assertThat(balancer.path("/etc/nftables.conf~")).exists();
      }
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
