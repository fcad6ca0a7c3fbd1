package io.ssyncd.demo;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.ByteArrayOutputStream;
import java.io.PrintStream;
import java.nio.charset.StandardCharsets;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Runs the failover demo that {@code ./try-it} shows to new users. */
@Tag("commands")
class DemoTest {
  @Test
  void demoFailsOverWithoutLosingReplicatedSessions() throws Exception {
    ByteArrayOutputStream outputBytes = new ByteArrayOutputStream();
    int status = new Demo(new PrintStream(outputBytes, true, StandardCharsets.UTF_8)).run();
    String output = outputBytes.toString(StandardCharsets.UTF_8);

    // The demo may kill the leader before its last batch is committed, so a few sessions may be
    // missing.
    long replicated = lastNumberAfter("replicated: lb1 ", output);
    assertThat(replicated).as(output).isPositive();
    assertThat(lastNumberAfter("Its Pound has ", output))
        .as(output)
        .isGreaterThanOrEqualTo(replicated);
    assertThat(output).contains("lost: 0");
    assertThat(status).isZero();
  }

  private static long lastNumberAfter(String label, String output) {
    String number = output.substring(output.lastIndexOf(label) + label.length()).split(" ", 2)[0];
    return Long.parseLong(number.replaceAll("\\D", ""));
  }
}
