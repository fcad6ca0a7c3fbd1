package io.ssyncd.system.data;

import static org.assertj.core.api.Assertions.assertThat;

import io.ssyncd.system.ListeningSockets;
import io.ssyncd.system.ShowsLogsOnFailure;
import io.ssyncd.testkit.Cluster;
import io.ssyncd.testkit.ClusterSpec;
import io.ssyncd.testkit.ControlCall;
import io.ssyncd.testkit.DataHost;
import io.ssyncd.testkit.Member;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.Assumptions;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.io.TempDir;

/** Members that hold no set. */
@Tag("long")
@ExtendWith(ShowsLogsOnFailure.class)
class WithoutDataTest {
  @TempDir Path dir;

  @Test
  void withoutTheSectionNothingIsLoadedAndNothingListens() throws IOException {
    Path classes = dir.resolve("classes");
    ClusterSpec spec =
        ClusterSpec.in(dir)
            .members("lb1")
            .tls()
            .environment("SSYNCD_JAVA_OPTS", "-Xlog:class+load:file=" + classes);
    try (Cluster cluster = spec.build()) {
      Member member = cluster.start().awaitLeader();
      assertThat(member.ask(ControlCall.request("reload")).exit()).isZero();
      assertThat(ListeningSockets.of(member.daemon().pid()))
          .containsExactly("tcp " + member.address());
      member.stop();
      assertThat(Files.readAllLines(classes))
          .anyMatch(line -> line.contains(" io.ssyncd.daemon."))
          .filteredOn(line -> line.contains(" io.ssyncd.data."))
          .isEmpty();
    }
  }

  @Test
  void aWitnessDecidesAFailoverAndHasNoCopy() throws IOException {
    DataHost.missing().ifPresent(Assumptions::abort);
    try (DataCluster data = new DataCluster(dir, BtrfsDisk::new, "lb1", "lb2", "w")) {
      data.begin();
      data.awaitNothingLost();
      Member old = data.awaitServing();
      data.kill(old);
      data.write("index", 1000);
      old.start();
      data.awaitNothingLost();

      Member witness = data.cluster.member("w");
      assertThat(DataCluster.status(old).path("copies")).hasSize(1);
      assertThat(data.disk(witness).sh("ls -A").ok().out()).isEmpty();
      assertThat(ListeningSockets.of(witness.daemon().pid())).noneMatch(at -> at.endsWith(":7778"));
    }
  }
}
