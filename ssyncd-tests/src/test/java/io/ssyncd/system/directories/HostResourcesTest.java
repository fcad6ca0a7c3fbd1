package io.ssyncd.system.directories;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import io.ssyncd.log.space.DiskReserve;
import io.ssyncd.system.ShowsLogsOnFailure;
import io.ssyncd.testkit.ClusterSpec;
import io.ssyncd.testkit.DaemonCluster;
import io.ssyncd.testkit.ExternalCommand;
import io.ssyncd.testkit.Host;
import io.ssyncd.testkit.NetworkNamespace;
import io.ssyncd.testkit.TestClusterMember;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Tests that replicated files leave inotify to other programs, and disk space to the Raft log. */
@Tag("directories")
@ExtendWith(ShowsLogsOnFailure.class)
class HostResourcesTest {
  @TempDir Path dir;

  @BeforeEach
  void requireRoot() {
    assumeTrue(NetworkNamespace.isRunningAsRoot(), "mounts and namespaces need root");
  }

  private String shell(String script) {
    return ExternalCommand.run(dir, List.of("sh", "-ec", script)).assertSuccess().stdout().strip();
  }

  private ClusterSpec spec() {
    return ClusterSpec.inDirectory(dir).enableTls().addConfigLine("data.port = 7778");
  }

  private String set(String section, String path) {
    return "%s.sets.%s.path = \"%s\""
        .formatted(section, Path.of(path).getFileName(), dir.resolve(path));
  }

  /** Runs one daemon in a user namespace, so that the host's limit stays as it is. */
  private ClusterSpec limitedTo(int limit, String resource) {
    String script =
        "echo %d >/proc/sys/user/max_inotify_%s && exec \"$@\"".formatted(limit, resource);
    return spec()
        .setMemberNames("lb1")
        .onHosts(
            List.of(
                new Host(
                    Host.createLoopbackHosts(1).get(0).address(),
                    List.of("unshare", "-Ur", "sh", "-c", script, "sh"))));
  }

  private int watches(long pid) {
    return Integer.parseInt(shell("grep -hs ^inotify /proc/" + pid + "/fdinfo/* | wc -l"));
  }

  /** Starts a program that holds one watch for each of the given number of files. */
  private Process startNeighbour(long daemon, int files) throws Exception {
    shell("mkdir other; cd other; seq " + files + " | xargs touch");
    return new ProcessBuilder(
            "sh", "-c", "exec nsenter -U --preserve-credentials -t " + daemon + " tail -qf other/*")
        .directory(dir.toFile())
        .start();
  }

  @ParameterizedTest
  @CsvSource({"directories, directory-watches, 100", "files, files-unwatched, 200"})
  void largeTreeLeavesWatchesToOtherPrograms(String section, String warning, int taken)
      throws Exception {
    shell("mkdir tree; cd tree; seq 150 | xargs mkdir");
    try (DaemonCluster cluster =
        limitedTo(400, "watches").addConfigLine(set(section, "tree")).build().start()) {
      TestClusterMember member = cluster.awaitLeader();
      long pid = member.daemonProcess().pid();
      shell("cd tree; seq 500 | xargs mkdir -p");
      cluster.awaitThat(
          "three quarters of the watches", () -> watches(pid) == 300 && member.hasWarning(warning));
      assertThat(member.readDaemonLog()).doesNotContain("have used up");

      shell("cd tree; seq 150 500 | xargs rmdir");
      cluster.awaitThat("fewer watches", () -> watches(pid) <= 150);
      Process neighbour = startNeighbour(pid, taken);
      try {
        cluster.awaitThat("the neighbour's watches", () -> watches(neighbour.pid()) == taken);
        // With 100 watches taken, the daemon's share fits exactly, so only its probe sees the
        // shortage.
        shell("cd tree; seq 500 | xargs mkdir -p");
        cluster.awaitThat(
            "released watches",
            () ->
                member.readDaemonLog().contains("have used up")
                    && watches(pid) == (400 - taken) * 3 / 4);
      } finally {
        neighbour.destroyForcibly();
      }
    }
  }

  @Test
  void manyTreesLeaveInstancesToOtherPrograms() {
    ClusterSpec spec = limitedTo(10, "instances");
    for (int i = 0; i < 10; i++) {
      shell("mkdir tree" + i);
      spec.addConfigLine(set(i < 4 ? "files" : "directories", "tree" + i));
    }
    try (DaemonCluster cluster = spec.build().start()) {
      TestClusterMember member = cluster.awaitLeader();
      cluster.awaitThat(
          "five trees without inotify",
          () ->
              member.readDaemonLog().lines().filter(line -> line.contains("at most half")).count()
                  == 5);
      assertThat(shell("ls -l /proc/" + member.daemonProcess().pid() + "/fd | grep -c inotify"))
          .isEqualTo("5");
    }
  }

  /** The cluster has two voters, so it commits nothing if the member with the full disk halts. */
  @Test
  void neitherTrashNorUploadsHaltTheRaftLog() throws Exception {
    shell(
        "mkdir uploads disk; mkfs.ext4 -q image 256M; mount -o loop image disk; mkdir"
            + " disk/uploads");
    ClusterSpec spec =
        spec()
            .setMemberNames("lb1", "lb2")
            .addConfigLine("cluster.min-free = 30 MiB")
            .addMemberConfigLine("lb1", set("directories", "uploads"))
            .addMemberConfigLine("lb2", set("directories", "disk/uploads"))
            .addMemberConfigLine("lb2", "directories.sets.uploads.min-free = 0 %")
            .setMemberEnvironmentVariable("lb2", "STATE_DIRECTORY", dir + "/disk");
    try (DaemonCluster cluster = spec.build()) {
      TestClusterMember full = cluster.member("lb2");
      full.replaceInConfigFile(full.dataDirectory().toString(), dir + "/disk/data");
      cluster.start().awaitLeader();
      DiskReserve reserve = new DiskReserve(dir.resolve("disk/data/log"));
      cluster.awaitThat("a reserve", () -> reserve.bytes() > 70 << 20);

      // These versions do not fit beside the log's reserve, so the trash must give way.
      for (int version = 0; version < 10; version++) {
        upload(cluster, "file", (16 << 20) + version);
        assertThat(full.hasWarning("directory-full")).as("refusal of version " + version).isFalse();
        assertThat(dir.resolve("disk").toFile().getUsableSpace()).isGreaterThan(55 << 20);
      }
      for (int count = 0; !full.hasWarning("directory-full"); count++) {
        assertThat(count).as("accepted uploads of 16 MiB").isLessThan(16);
        upload(cluster, "file" + count, (16 << 20) - count - 1);
      }
      assertThat(dir.resolve("disk").toFile().getUsableSpace()).isGreaterThan(55 << 20);

      String fill = "! dd if=/dev/zero bs=4k >>disk/uploads/huge";
      shell(fill);
      cluster.awaitThat("a warning", () -> full.hasWarning("disk-low"));
      full.kill();
      shell(fill);
      full.start();
      cluster.awaitLeader();
      cluster.awaitReplicatedStateConvergence();
      assertThat(full.readDaemonLog()).doesNotContain("log is paused", "Cannot load", "halted");

      shell("rm disk/uploads/huge uploads/file*");
      cluster.awaitThat("a running directory", () -> !full.hasWarning("directory-full"));
    } finally {
      shell("umount -l disk");
    }
  }

  /** Writes a file on lb1, and waits until lb2 has received or refused it. */
  private void upload(DaemonCluster cluster, String name, int size) throws IOException {
    Files.write(dir.resolve("uploads").resolve(name), new byte[size]);
    cluster.awaitThat(
        "a transfer or a refusal of " + name,
        () ->
            dir.resolve("disk/uploads").resolve(name).toFile().length() == size
                || cluster.member("lb2").hasWarning("directory-full"));
  }
}
