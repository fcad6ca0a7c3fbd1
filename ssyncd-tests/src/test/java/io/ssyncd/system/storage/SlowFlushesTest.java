package io.ssyncd.system.storage;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import io.ssyncd.system.Farms;
import io.ssyncd.system.ShowsLogsOnFailure;
import io.ssyncd.testkit.ClusterSpec;
import io.ssyncd.testkit.DaemonCluster;
import io.ssyncd.testkit.ExternalCommand;
import io.ssyncd.testkit.TestClusterMember;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Tests real daemons with the default timers, while a preloaded library delays every flush. */
@ExtendWith(ShowsLogsOnFailure.class)
@Tag("cluster")
class SlowFlushesTest {
  /** Delays each flush by one millisecond for each byte in the file that the variable names. */
  private static final String LIBRARY =
      """
      #define _GNU_SOURCE
      #include <stdlib.h>
      #include <sys/stat.h>
      #include <sys/syscall.h>
      #include <unistd.h>
      static void delay(void) {
        struct stat file;
        if (stat(getenv("FLUSH_DELAY_FILE"), &file) == 0) usleep(file.st_size * 1000);
      }
      int fsync(int fd) { delay(); return syscall(SYS_fsync, fd); }
      int fdatasync(int fd) { delay(); return syscall(SYS_fdatasync, fd); }
      int msync(void *at, size_t size, int how) { delay(); return syscall(SYS_msync, at, size, how); }
      """;

  @TempDir Path dir;
  private int sessions;

  @ParameterizedTest
  @ValueSource(ints = {300, 1000})
  void clusterKeepsItsLeaderWarnsAndElectsAnotherAfterACrash(int flushMillis) throws IOException {
    Path delay = dir.resolve("flush-delay");
    try (DaemonCluster cluster =
        ClusterSpec.inDirectory(dir)
            .useProductionElectionTimeout()
            .addFarm("f1", Farms.THREE_SERVICES)
            .setEnvironmentVariable("LD_PRELOAD", compileLibrary().toString())
            .setEnvironmentVariable("FLUSH_DELAY_FILE", delay.toString())
            .build()) {
      cluster.startPounds().start();
      replicateNewSessions(cluster);
      TestClusterMember leader = cluster.awaitLeader();
      long term = term(leader);

      Files.write(delay, new byte[flushMillis]);
      for (int i = 0; i < 3; i++) {
        replicateNewSessions(cluster);
      }
      cluster.awaitThat(
          "a warning on every member",
          () -> cluster.members().stream().allMatch(member -> member.hasWarning("disk-slow")));

      assertThat(cluster.members()).allMatch(member -> term(member) == term);
      ExternalCommand.ExitCodeAndOutput status = leader.runCtl("status");
      assertThat(status.exitCode()).isEqualTo(1);
      assertThat(status.stdout()).contains(leader.dataDirectory().toString());

      leader.kill();
      TestClusterMember successor = cluster.awaitLeader();
      replicateNewSessions(cluster);
      assertThat(successor.pound("f1").sessions()).hasSize(sessions);
    }
  }

  private void replicateNewSessions(DaemonCluster cluster) {
    cluster.awaitLeader().pound("f1").simulateClientRequests("client-" + sessions + "-", 10);
    sessions += 10;
    cluster.awaitSessionCount("f1", sessions);
  }

  private static long term(TestClusterMember member) {
    return member.status().orElseThrow().required("term").asLong();
  }

  private Path compileLibrary() throws IOException {
    assumeTrue(
        ExternalCommand.findExecutable("gcc").isPresent(),
        "NOT TESTED: slow flushes, because gcc is missing");
    Path source = Files.writeString(dir.resolve("slow_flush.c"), LIBRARY);
    Path library = dir.resolve("slow_flush.so");
    ExternalCommand.run(
            List.of("gcc", "-shared", "-fPIC", "-o", library.toString(), source.toString()))
        .assertSuccess();
    return library;
  }
}
