package io.ssyncd.ctl.view;

import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.ObjectMapper;
import io.ssyncd.cli.response.DrillResponse;
import io.ssyncd.cli.response.ResponseJson;
import org.junit.jupiter.api.Test;

class DrillTextTest {
  private static String format(String json) throws Exception {
    return DrillText.format(
        ResponseJson.read(new ObjectMapper().readTree(json), DrillResponse.class));
  }

  @Test
  void showsEachStandbyAndWhyOneWasSkipped() throws Exception {
    assertThat(
            format(
                """
                {"text": "The handover to lb3 failed.", "standbys": [
                  {"name": "lb2", "result": "passed", "probes": 2, "interruptionMs": 104, "sessionsComplete": true},
                  {"name": "lb3", "result": "failed", "probes": 2, "interruptionMs": 1900, "sessionsComplete": false},
                  {"name": "lb4", "result": "skipped", "why": "the drill had already stopped", "probes": 0}]}
                """))
        .isEqualTo(
            """
            STANDBY                  RESULT   PROBES  INTERRUPTION  SESSIONS
            lb2                      passed        2         0.1 s  complete
            lb3                      FAILED        2         1.9 s  INCOMPLETE
            lb4                      skipped       0             -  -

            The handover to lb3 failed.
            lb4 was skipped, because the drill had already stopped.
            """);
  }

  @Test
  void saysWhatADrillWithoutProbesDidNotCheckAndEscapesControlCharacters() throws Exception {
    assertThat(
            format(
                """
                {"text": "Passed.\\u001b[2J", "standbys": [{"name": "lb2", "result": "passed", "probes": 0}]}
                """))
        .contains("did not check the path to clients")
        .doesNotContain("\u001b");
  }
}
