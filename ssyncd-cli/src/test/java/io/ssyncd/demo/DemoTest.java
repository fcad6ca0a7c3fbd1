package io.ssyncd.demo;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.ByteArrayOutputStream;
import java.io.PrintStream;
import java.nio.charset.StandardCharsets;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** What {@code ./try-it} shows to whoever looks at the product for the first time. */
@Tag("long")
class DemoTest {
  @Test
  void theMastersSessionsAreInTheNextOnesPound() throws Exception {
    ByteArrayOutputStream said = new ByteArrayOutputStream();
    int status = new Demo(new PrintStream(said, true, StandardCharsets.UTF_8)).run();
    assertThat(said.toString(StandardCharsets.UTF_8))
        .containsPattern("Its Pound has ([\\d.,]+) of \\1 sessions")
        .contains("lost: 0");
    assertThat(status).isZero();
  }
}
