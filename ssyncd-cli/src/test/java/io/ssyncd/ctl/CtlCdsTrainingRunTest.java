package io.ssyncd.ctl;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.PrintStream;
import org.junit.jupiter.api.Test;

class CtlCdsTrainingRunTest {
  /** A command that fails early leaves the classes of its output out of the archive. */
  @Test
  void commandsRenderTheirResponses() throws IOException {
    ByteArrayOutputStream out = new ByteArrayOutputStream();

    CtlCdsTrainingRun.run(new PrintStream(out, true, UTF_8));

    assertThat(out.toString(UTF_8)).contains("lb1", "two members", "10.0.0.9");
  }
}
