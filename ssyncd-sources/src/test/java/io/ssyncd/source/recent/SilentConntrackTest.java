package io.ssyncd.source.recent;

import static org.assertj.core.api.Assertions.assertThat;

import io.ssyncd.source.polled.SourceHealth;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class SilentConntrackTest {
  private static final long THEN = 7;
  private static final long LATER = THEN + SilentConntrack.NANOS;

  private final SourceHealth health = new SourceHealth();
  private boolean silent = true;
  private SilentConntrack conntrack;

  @TempDir private Path dir;

  @BeforeEach
  void make() {
    conntrack = new SilentConntrack(() -> silent, health, dir.resolve("events"));
  }

  @Test
  void clientsThatNothingAnnouncesAreSaidUntilSomethingIsHeard() {
    conntrack.looked(2, THEN);
    conntrack.looked(1, LATER);
    assertThat(health.warnings())
        .singleElement()
        .satisfies(
            warning -> {
              assertThat(warning.code()).isEqualTo("conntrack-silent");
              assertThat(warning.text()).contains("uses conntrack");
            });

    conntrack.looked(0, LATER);
    assertThat(health.warnings()).hasSize(1);
    silent = false;
    conntrack.looked(0, LATER);
    assertThat(health.warnings()).isEmpty();
  }

  @Test
  void aTableThatNobodyComesToAndOneThatSomebodyJustCameToShowNothing() {
    for (long now = THEN; now < 9 * LATER; now += LATER) {
      conntrack.looked(0, now);
    }
    conntrack.looked(9, 9 * LATER);
    conntrack.looked(9, 9 * LATER + 1);

    assertThat(health.warnings()).isEmpty();
  }

  @Test
  void eventsThatAreSwitchedOffAreNamedAtOnce() throws IOException {
    Files.writeString(dir.resolve("events"), "0\n");
    conntrack.looked(0, THEN);
    assertThat(health.warnings()).isEmpty();

    conntrack.looked(1, THEN);
    assertThat(health.warnings().get(0).text()).contains("nf_conntrack_events is 0");
  }
}
