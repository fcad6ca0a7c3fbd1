package io.ssyncd.source.recent;

import static org.assertj.core.api.Assertions.assertThat;

import io.ssyncd.source.polled.SourceHealth;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class MissingConntrackEventsCheckTest {
  private static final long THEN = 7;
  private static final long LATER = THEN + MissingConntrackEventsCheck.MIN_DURATION_NANOS;

  private final SourceHealth health = new SourceHealth();
  private boolean silent = true;
  private MissingConntrackEventsCheck conntrack;

  @TempDir private Path dir;

  @BeforeEach
  void createCheck() {
    conntrack = new MissingConntrackEventsCheck(() -> silent, health, dir.resolve("events"));
  }

  @Test
  void warnsAboutMissingConntrackEventsUntilOneArrives() {
    conntrack.onScanComplete(2, THEN);
    conntrack.onScanComplete(1, LATER);
    assertThat(health.warnings())
        .singleElement()
        .satisfies(
            warning -> {
              assertThat(warning.code()).isEqualTo("conntrack-silent");
              assertThat(warning.text()).contains("uses conntrack");
            });

    conntrack.onScanComplete(0, LATER);
    assertThat(health.warnings()).hasSize(1);
    silent = false;
    conntrack.onScanComplete(0, LATER);
    assertThat(health.warnings()).isEmpty();
  }

  @Test
  void doesNotWarnForIdleTableOrVeryRecentClients() {
    for (long now = THEN; now < 9 * LATER; now += LATER) {
      conntrack.onScanComplete(0, now);
    }
    conntrack.onScanComplete(9, 9 * LATER);
    conntrack.onScanComplete(9, 9 * LATER + 1);

    assertThat(health.warnings()).isEmpty();
  }

  @Test
  void warnsImmediatelyWhenConntrackEventsAreDisabled() throws IOException {
    Files.writeString(dir.resolve("events"), "0\n");
    conntrack.onScanComplete(0, THEN);
    assertThat(health.warnings()).isEmpty();

    conntrack.onScanComplete(1, THEN);
    assertThat(health.warnings().get(0).text()).contains("nf_conntrack_events is 0");
  }
}
