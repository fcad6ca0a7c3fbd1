package io.ssyncd.system.commands;

import static org.assertj.core.api.Assertions.assertThat;

import io.ssyncd.testkit.ClusterSpec;
import io.ssyncd.testkit.DaemonCluster;
import io.ssyncd.testkit.ExternalCommand;
import io.ssyncd.testkit.TestClusterMember;
import java.io.IOException;
import java.io.RandomAccessFile;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** A running daemon refuses an included file that would harm it, and continues. */
@Tag("commands")
class HarmfulIncludesTest {
  private static final int CONFIGURATION = 78;

  @TempDir Path dir;

  @Test
  void reloadRefusesHarmfulIncludes() throws IOException {
    Path part = dir.resolve("part.conf");
    ClusterSpec spec =
        ClusterSpec.inDirectory(dir)
            .setMemberNames("lb1")
            .addConfigLine("cluster { include \"" + part + "\" }");
    try (DaemonCluster cluster = spec.build()) {
      TestClusterMember member = cluster.start().awaitLeader();

      try (RandomAccessFile sparse = new RandomAccessFile(part.toFile(), "rw")) {
        sparse.setLength(300 << 20);
      }
      assertRefused(member, "limit of 1048576 bytes");
      Files.writeString(part, "a {".repeat(20_000));
      assertRefused(member, "nested more than 50 levels");
      Files.writeString(part, "a = x\n" + "a = ${a}${a}\n".repeat(40));
      assertRefused(member, "could expand");
      Files.delete(part);
      ExternalCommand.run(List.of("mkfifo", part.toString())).assertSuccess();
      assertRefused(member, "is not a regular file");

      Files.delete(part);
      member.runCtl("reload").assertSuccess();
      assertThat(cluster.awaitLeader()).isSameAs(member);
    }
  }

  private static void assertRefused(TestClusterMember member, String message) {
    ExternalCommand.ExitCodeAndOutput reload = member.runCtl("reload");
    assertThat(reload.stdout() + reload.stderr()).contains("part.conf", message);
    assertThat(reload.exitCode()).isEqualTo(CONFIGURATION);
  }
}
