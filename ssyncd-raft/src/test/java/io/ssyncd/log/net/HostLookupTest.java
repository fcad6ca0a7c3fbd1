package io.ssyncd.log.net;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.net.InetAddress;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class HostLookupTest {
  /** Simulates the JVM's cache, with one lookup a second. */
  @ParameterizedTest
  @CsvSource({"ssyncd-0.flags.svc, 0", "store-1, 0", "node1, 2", "web-0, 4", "lb1, 10"})
  void cachedResultsAreNeverOlderThanTheNamesLettersAllow(String name, int maxAgeSeconds) {
    Map<String, Integer> cachedAt = new HashMap<>();
    for (int second = 0; second < 200; second++) {
      int now = second;
      cachedAt.values().removeIf(since -> now - since > 30);
      String spelling = HostLookup.spell(name, TimeUnit.SECONDS.toNanos(now));

      assertThat(spelling).isEqualToIgnoringCase(name).isNotEqualTo(name);
      assertThat(now - cachedAt.computeIfAbsent(spelling, unused -> now))
          .isLessThanOrEqualTo(maxAgeSeconds);
    }
  }

  @Test
  void readsTheAddressesThatGetentPrints() throws Exception {
    assertThat(HostLookup.askGetent("localhost"))
        .startsWith(InetAddress.getByName("127.0.0.1"))
        .doesNotHaveDuplicates();
  }

  @Test
  void seesAnEditedHostsFileWhileTheJvmStillCachesTheOldAddress(@TempDir Path directory)
      throws Exception {
    Path hosts =
        Files.writeString(directory.resolve("hosts"), "127.0.0.1 localhost\n127.0.0.2 n1\n");
    Process program =
        new ProcessBuilder(
                Path.of(System.getProperty("java.home"), "bin", "java").toString(),
                "-Djdk.net.hosts.file=" + hosts,
                "-cp",
                System.getProperty("java.class.path"),
                EmbeddingProgram.class.getName(),
                hosts.toString())
            .redirectErrorStream(true)
            .start();

    assertThat(new String(program.getInputStream().readAllBytes(), StandardCharsets.UTF_8))
        .contains("members: [/127.0.0.3, /0:0:0:0:0:0:0:1], JVM: n1/127.0.0.2");
    assertThat(program.waitFor()).isZero();
  }

  static final class EmbeddingProgram {
    private EmbeddingProgram() {}

    public static void main(String[] args) throws IOException {
      var unused = InetAddress.getAllByName("n1");
      Files.writeString(
          Path.of(args[0]), "#127.0.0.2 n1\n::1 n1\n 127.0.0.3\tother N1 # moved\n127.0.0.4 n11\n");
      System.out.println(
          "members: " + HostLookup.resolve("n1") + ", JVM: " + InetAddress.getAllByName("n1")[0]);
    }
  }
}
