package io.ssyncd.daemon.legacy;

import static org.assertj.core.api.Assertions.assertThat;

import io.ssyncd.sink.pound.PoundEndpoints;
import io.ssyncd.source.pound.PoundLinkConfig;
import java.nio.file.Path;
import java.util.Map;
import java.util.Optional;
import org.junit.jupiter.api.Test;

class LegacyCompatibilityServicesTest {
  private static final PoundEndpoints POUND =
      new PoundEndpoints(
          PoundLinkConfig::of, Map.of(), "/etc/pound/%s.cfg", Map.of(), Optional.empty());

  /**
   * Regression test: such a farm name aborted the import. With LANG=C, every non-ASCII name is
   * invalid in a path.
   */
  @Test
  void invalidFarmNameYieldsNoPoundConfigPath() {
    assertThat(LegacyCompatibilityServices.farmConfigPath(POUND, "shop"))
        .contains(Path.of("/etc/pound/shop.cfg"));
    assertThat(LegacyCompatibilityServices.farmConfigPath(POUND, "sh\0p")).isEmpty();
  }
}
