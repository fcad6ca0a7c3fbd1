package io.ssyncd.ctl.view;

import static org.assertj.core.api.Assertions.assertThat;

import io.ssyncd.cli.JsonText;
import io.ssyncd.cli.response.DataDropResponse;
import io.ssyncd.cli.response.DataStatusResponse;
import io.ssyncd.cli.response.ResponseJson;
import io.ssyncd.cli.response.StatusResponse;
import java.io.IOException;
import java.time.Instant;
import org.junit.jupiter.api.Test;

/** Tests the human-readable output of the dataset commands. */
class DatasetTextTest {
  private static final String SETS =
      """
      [{"name": "www", "live": "lb1", "serving": true, "origin": "live from 3-9, 40 s old",
        "generations": [{"name": "7-812", "at": "2026-01-01T12:04:10.5Z"}], "aside": ["www.lost-3"],
        "copies": [
          {"member": "lb2", "reachable": true, "state": "same", "holds": "7-812", "ageSeconds": 4},
          {"member": "lb3", "state": "behind", "holds": "3-9", "ageSeconds": 518400, "bytesBehind": 512},
          {"member": "lb4", "reachable": true, "state": "none", "holds": null, "ageSeconds": null}]},
       {"name": "old", "live": "lb3", "serving": false},
       {"name": "new", "live": null}]
      """;

  @Test
  void dataStatusHasOneRowPerReplica() throws IOException {
    assertThat(
            DatasetText.formatStatus(
                ResponseJson.read(
                    JsonText.parse("{\"sets\": " + SETS + "}"), DataStatusResponse.class)))
        .isEqualTo(
            """
            www: live on lb1, newest snapshot 7-812 taken at 2026-01-01T12:04:10Z
              live from 3-9, 40 s old

            MEMBER             UP  REPLICA  GENERATION                   AGE  BYTES BEHIND
            lb2                yes same     7-812                        4 s             0
            lb3                NO  behind   3-9                      6 d 0 h           512
            lb4                yes none     -                              -             0
            ! Preserved copy on this host: www.lost-3

            old: NOT LIVE, was last live on lb3

            new: NOT STARTED. Move leadership to the host with the data. On that host, run:
              ssyncdctl data start new
            """);
  }

  @Test
  void statusShowsTheAgeOfEachReplica() throws IOException {
    assertThat(
            StatusText.format(
                ResponseJson.read(JsonText.parse("{\"data\": " + SETS + "}"), StatusResponse.class),
                0,
                Instant.EPOCH,
                10,
                /* verbose= */ false))
        .containsIgnoringWhitespaces(
            "Dataset www: live on lb1; lb2 up to date, 4 s old; lb3 behind, 6 d 0 h old,"
                + " unreachable;",
            "lb4 has no replica",
            "Dataset new: NOT STARTED");
  }

  @Test
  void dataDropDryRunPrintsWhatWouldBeDestroyed() throws IOException {
    assertThat(
            DatasetText.formatDropResult(
                ResponseJson.read(
                    JsonText.parse("{\"dryRun\": true, \"dropped\": [\"t/c/x\"]}"),
                    DataDropResponse.class)))
        .isEqualTo("would destroy t/c/x\n");
  }
}
