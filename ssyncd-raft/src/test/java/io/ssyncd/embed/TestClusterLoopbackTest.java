package io.ssyncd.embed;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

@Tag("library")
class TestClusterLoopbackTest {
  /** Leaves 127.0.0.1 as the only IPv4 address of a new network namespace, as on macOS. */
  private static final String ONLY_LOCALHOST =
      "PATH=$PATH:/usr/sbin:/sbin; exec unshare -rn sh -c 'ip link set lo up"
          + " && ip address del 127.0.0.1/8 dev lo && ip address add 127.0.0.1/32 dev lo"
          + " && exec \"$@\"' sh \"$@\"";

  @Test
  void twoClustersRunSideBySideWhereOnlyLocalhostExists() throws Exception {
    assumeTrue(startInNamespace("true").waitFor() == 0, "needs unshare and ip");

    Process program =
        startInNamespace(
            Path.of(System.getProperty("java.home"), "bin", "java").toString(),
            "-XX:TieredStopAtLevel=1",
            "-cp",
            System.getProperty("java.class.path"),
            TwoClusters.class.getName());

    String output = new String(program.getInputStream().readAllBytes(), StandardCharsets.UTF_8);
    assertThat(output).contains("first: Optional[on], second: Optional.empty");
    assertThat(program.waitFor()).as(output).isZero();
  }

  private static Process startInNamespace(String... command) throws IOException {
    List<String> all = new ArrayList<>(List.of("sh", "-c", ONLY_LOCALHOST, "sh"));
    all.addAll(List.of(command));
    return new ProcessBuilder(all).redirectErrorStream(true).start();
  }

  static final class TwoClusters {
    private TwoClusters() {}

    public static void main(String[] args) {
      try (TestCluster first = TestCluster.start();
          TestCluster second = TestCluster.start(1, (name, builder) -> {})) {
        flags(first.member("n1")).put("dark-mode", "on").join();
        first.restart("n2");
        first.awaitLeader();
        System.out.println(
            "first: "
                + flags(first.member("n2")).get("dark-mode")
                + ", second: "
                + flags(second.member("n1")).get("dark-mode"));
      }
    }

    private static ReplicatedMap<String, String> flags(ClusterMember member) {
      return member.map("flags", Codec.UTF8, Codec.UTF8);
    }
  }
}
