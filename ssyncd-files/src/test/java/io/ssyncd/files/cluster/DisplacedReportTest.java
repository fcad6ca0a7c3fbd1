package io.ssyncd.files.cluster;

import static org.assertj.core.api.Assertions.assertThat;

import io.ssyncd.files.Displaced;
import io.ssyncd.files.FileSet;
import io.ssyncd.log.ReplicatedLog;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Arrays;
import java.util.Collections;
import java.util.List;
import java.util.SortedMap;
import java.util.TreeMap;
import org.junit.jupiter.api.Test;

class DisplacedReportTest {
  private static final Path ROOT = Path.of("/srv/web");

  private static DisplacedReport report(String path, int copies) {
    Displaced copy = new Displaced(path, ".ssyncd/aside/8/" + path, Displaced.Cause.CONFLICT, 7, 8);
    return DisplacedReport.of(ROOT, Collections.nCopies(copies, copy));
  }

  private static SortedMap<String, MemberState> states(int sets, DisplacedReport report) {
    Setup setup =
        Setup.of(
            new FileSet(
                "web", ROOT, List.of(), List.of(), List.of(), true, List.of(), Duration.ZERO, 1));
    SortedMap<String, MemberState> states = new TreeMap<>();
    for (int set = 0; set < sets; set++) {
      states.put(
          "set" + set,
          new MemberState(
              8, true, null, null, 0, Progress.NONE, Progress.NONE, setup, "", report, ""));
    }
    return states;
  }

  @Test
  void aResponseOfTheFirstReleaseEndsBeforeTheReports() throws Exception {
    SortedMap<String, MemberState> none = states(1, DisplacedReport.NONE);
    byte[] empty = MemberState.encode(none);
    byte[] released = Arrays.copyOf(empty, empty.length - Integer.BYTES - 1 - Short.BYTES);
    assertThat(MemberState.decode(released)).isEqualTo(none);
    assertThat(MemberState.encode(states(1, report("a", 1)))).startsWith(released);
  }

  @Test
  void theLargestReportsFitIntoOneResponse() throws Exception {
    for (int length : new int[] {1, 60, 1_024}) {
      SortedMap<String, MemberState> all =
          states(FileSet.MOST_SETS, report("x".repeat(length), 500));
      byte[] response = MemberState.encode(all);
      assertThat(response.length).isLessThan(ReplicatedLog.MAX_TALK_BYTES * 3 / 5);
      assertThat(MemberState.decode(response)).isEqualTo(all);
    }
  }

  @Test
  void anUndoneChangeIsNamedWithoutACopy() {
    Displaced.Cause cause = Displaced.Cause.ROLLED_BACK;
    List<Displaced> undone =
        List.of(
            new Displaced("key", "", cause, 8, 7, "mode 0600 and owner root:root"),
            new Displaced("old", "", cause, 8, 7, "deleted"));
    assertThat(DisplacedReport.of(ROOT, undone).newest())
        .satisfiesExactly(
            line -> assertThat(line).startsWith("the deletion of old was undone because"),
            line ->
                assertThat(line)
                    .startsWith("the change of key to mode 0600 and owner root:root was undone"))
        .noneMatch(line -> line.contains("copy"));
  }

  @Test
  void controlCharactersDoNotReachTheTerminal() {
    assertThat(report("a\u001b[2J", 1).newest())
        .singleElement()
        .asString()
        .startsWith("the edit of a?[2J was");
  }
}
