package io.ssyncd.testkit.site;

import static org.assertj.core.api.Assertions.assertThat;

import io.ssyncd.testkit.site.Recorder.Client;
import io.ssyncd.testkit.site.Verdict.Observation;
import java.util.List;
import java.util.Set;
import org.junit.jupiter.api.Test;

class RecorderTest {
  private static final Client ESTABLISHED = new Client("c1", false);
  private static final Client LATE = new Client("c2", true);

  private final Recorder recorder = new Recorder(0, text -> {});

  @Test
  void addsUpOutagesIncludingOneThatStillLasts() {
    recorder.onResponse(25, ESTABLISHED, "web1");
    recorder.onResponse(525, ESTABLISHED, "web1");
    assertThat(recorder.finishStep(2_525))
        .isEqualTo(new Observation(2_500, 2_000, 0, 0, 0, Set.of()));
    assertThat(recorder.finishStep(2_550).downMs()).isZero();
  }

  @Test
  void measuresAnOverlapOfHoldersAcrossSteps() {
    recorder.onHolders(0, Set.of(0));
    recorder.onHolders(100, Set.of(0, 1));
    recorder.finishStep(700);
    recorder.onHolders(800, Set.of(0, 2));
    recorder.onHolders(1_300, Set.of(2));
    Observation seen = recorder.finishStep(2_000);
    assertThat(seen.twoHoldersMs()).isEqualTo(1_200);
    assertThat(seen.newHolders()).containsExactly(2);
  }

  @Test
  void countsEachMovedClientOnceInItsGroup() {
    for (String server : List.of("web1", "web2", "web1")) {
      recorder.onResponse(0, ESTABLISHED, server);
      recorder.onResponse(0, LATE, server);
    }
    assertThat(recorder.finishStep(0)).isEqualTo(new Observation(0, 0, 0, 1, 1, Set.of()));
  }

  @Test
  void requiresASettledHolderToServeEveryClient() {
    recorder.onHolders(0, Set.of(0));

    recorder.onHolders(20, Set.of(1));
    for (long ms = 100; ms <= 1_000; ms += 100) {
      recorder.onResponse(ms, ESTABLISHED, "web1");
    }
    recorder.onResponse(1_030, LATE, "web1");
    assertThat(recorder.hasServed(List.of(ESTABLISHED, LATE), 0)).isFalse();
    recorder.onResponse(1_040, ESTABLISHED, "web1");
    assertThat(recorder.hasServed(List.of(ESTABLISHED, LATE), 0)).isTrue();
  }
}
