package io.ssyncd.source.program;

import static org.assertj.core.api.Assertions.assertThat;

import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class ProgramRunTest {
  private static final Duration PATIENCE = Duration.ofSeconds(60);

  @TempDir Path dir;

  private ProgramRun.End run(String line) throws Exception {
    Path file = dir.resolve("program");
    Files.writeString(file, "#!/bin/sh\n" + line + "\n");
    Files.setPosixFilePermissions(file, PosixFilePermissions.fromString("rwxr-xr-x"));
    return new ProgramRun(List.of(file.toString()), Map.of(), PATIENCE).run();
  }

  @Test
  void excessiveOutputIsSanitizedAndTruncated() throws Exception {
    ProgramRun.End end = run("printf 'a\\033[31m\\nb\\n'; head -c 1000000 /dev/zero");
    assertThat(end.result()).isEqualTo(ProgramRun.Result.OK);
    assertThat(end.output()).startsWith("a?[31m", "b").last().asString().contains("more bytes");
    assertThat(String.join("", end.output())).hasSizeLessThan(2 * ProgramOutput.MAX_BYTES);
  }

  @Test
  void reportsTheExitCode() throws Exception {
    ProgramRun.End end = run("exit 3");
    assertThat(end.result()).isEqualTo(ProgramRun.Result.FAILED);
    assertThat(end.text()).contains("3");
  }
}
