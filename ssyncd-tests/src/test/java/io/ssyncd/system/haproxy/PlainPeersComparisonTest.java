package io.ssyncd.system.haproxy;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import io.ssyncd.system.ShowsLogsOnFailure;
import io.ssyncd.testkit.HaproxyProcess;
import io.ssyncd.testkit.NetworkNamespace;
import io.ssyncd.testkit.differential.PeersDrill;
import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.io.CleanupMode;
import org.junit.jupiter.api.io.TempDir;

/** A short run of {@code scripts/peers-drill}. Its seeds are fixed, so that CI is reproducible. */
@ExtendWith(ShowsLogsOnFailure.class)
class PlainPeersComparisonTest {
  private static final List<String> SITES =
      List.of(
          "tls-host-routing", "shared-table-other-names", "200-servers-long-keys", "rate-limit");

  private static final List<String> ACTIVE_SITES =
      List.of("rate-limit", "tracked-ban-list", "shared-table-other-names");

  @Test
  @Tag("haproxy")
  @Timeout(360)
  void treatsNoClientWorseThanPlainPeers(@TempDir(cleanup = CleanupMode.ON_SUCCESS) Path directory)
      throws IOException {
    assertRoundsPass(directory, /* active= */ false, SITES);
  }

  @Test
  @Tag("haproxy")
  @Timeout(360)
  void treatsNoClientWorseThanPlainPeersWhileAllBalancersServe(
      @TempDir(cleanup = CleanupMode.ON_SUCCESS) Path directory) throws IOException {
    assertRoundsPass(directory, /* active= */ true, ACTIVE_SITES);
  }

  private static void assertRoundsPass(Path directory, boolean active, List<String> sites)
      throws IOException {
    assumeTrue(HaproxyProcess.isInstalled(), "HAProxy is not installed");
    assumeTrue(NetworkNamespace.isRunningAsRoot(), "HAProxy's chroot needs root");

    try (PeersDrill drill = new PeersDrill(directory, active, /* busyHost= */ false, System.out)) {
      assertThat(drill.run(0, sites.size(), sites)).isEmpty();
    }
  }
}
