package io.ssyncd.daemon;

import static org.assertj.core.api.Assertions.assertThat;

import io.ssyncd.daemon.control.api.ExitCode;
import io.ssyncd.testkit.ExternalCommand;
import java.io.PrintWriter;
import java.io.StringWriter;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import picocli.CommandLine;

@Tag("security")
class TlsCommandTest {
  /** The text of one flush of standard error, and the files that existed at that moment. */
  private record Progress(String text, List<String> files) {}

  @Test
  void tlsSubcommandsPrintProgressBeforeCreatingEachCertificate(@TempDir Path dir) {
    assertThat(run(dir, "init", "--cluster=prod", "--member=lb1", "--member=lb2", "--dir=" + dir))
        .satisfiesExactly(
            step -> assertStep(step, "CA of cluster prod"),
            step -> assertStep(step, "lb1 (1 of 2)", "ca.crt"),
            step -> assertStep(step, "lb2 (2 of 2)", "ca.crt", "lb1.crt"));

    assertThat(run(dir, "member", "lb3", "--dir=" + dir))
        .satisfiesExactly(step -> assertStep(step, "lb3 (1 of 1)", "ca.crt", "lb1.crt", "lb2.crt"));
  }

  @Test
  void needsNoTemporaryDirectory(@TempDir Path dir) {
    Path output = dir.resolve("tls");
    ExternalCommand.run(
            List.of(
                Path.of(System.getProperty("java.home"), "bin", "java").toString(),
                "-Djava.io.tmpdir=" + dir.resolve("missing"),
                "-cp",
                System.getProperty("java.class.path"),
                Main.class.getName(),
                "tls",
                "init",
                "--cluster=prod",
                "--member=lb1",
                "--dir=" + output))
        .assertSuccess();

    assertThat(output.toFile().list()).containsOnly("ca.crt", "ca.key", "lb1.crt", "lb1.key");
  }

  private static void assertStep(Progress step, String text, String... certificates) {
    assertThat(step.text()).contains(text).hasLineCount(1);
    assertThat(step.files())
        .filteredOn(name -> name.endsWith(".crt"))
        .containsExactlyInAnyOrder(certificates);
  }

  private static List<Progress> run(Path dir, String... arguments) {
    List<Progress> steps = new ArrayList<>();
    StringWriter err =
        new StringWriter() {
          @Override
          public void flush() {
            if (!getBuffer().isEmpty()) {
              steps.add(new Progress(toString(), List.of(dir.toFile().list())));
              getBuffer().setLength(0);
            }
          }
        };
    CommandLine command =
        new CommandLine(new TlsCommand())
            .setOut(new PrintWriter(new StringWriter()))
            .setErr(new PrintWriter(err));
    assertThat(command.execute(arguments)).isEqualTo(ExitCode.OK);
    return steps;
  }
}
