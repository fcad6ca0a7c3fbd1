package io.ssyncd.system.conventions;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import io.ssyncd.testkit.ExternalCommand;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Tests {@code scripts/check-shell}. The everyday tier does not install ShellCheck. */
@Tag("build")
class CheckShellTest {
  private static final Path SCRIPT = Path.of("../scripts/check-shell").toAbsolutePath();
  private static final String UNQUOTED_VARIABLE = "\nrm $1\n";

  @TempDir Path checkout;

  @BeforeEach
  void exemptOneScript() throws IOException {
    assumeTrue(ExternalCommand.findExecutable("shellcheck").isPresent(), "ShellCheck is installed");
    write("build/shellcheck-exempt.txt", "scripts/old\n");
  }

  @ParameterizedTest
  @CsvSource({
    "scripts/new, #!/bin/sh",
    "scripts/with a space, #!/usr/bin/env bash",
    ".ci/hidden, #!/bin/bash -e",
    "lib/sourced, # shellcheck shell=sh",
    "lib/sourced.sh, # no interpreter line"
  })
  void rejectsNonExemptScriptWithShellcheckWarning(String path, String firstLine)
      throws IOException {
    write(path, firstLine + UNQUOTED_VARIABLE);

    ExternalCommand.ExitCodeAndOutput result = check();

    assertThat(result.exitCode()).isEqualTo(1);
    assertThat(result.stdout()).contains(path, "SC2086");
  }

  @Test
  void skipsExemptScriptsBuildOutputAndOtherLanguages() throws IOException {
    write("scripts/old", "#!/bin/sh" + UNQUOTED_VARIABLE);
    write("module/target/copied.sh", "#!/bin/sh" + UNQUOTED_VARIABLE);
    write("scripts/other", "#!/usr/bin/env fish" + UNQUOTED_VARIABLE);
    write("scripts/clean", "#!/bin/sh\nrm \"$1\"\n");

    assertThat(check().assertSuccess().stdout()).contains("no findings in 1 ");
  }

  private ExternalCommand.ExitCodeAndOutput check() {
    return ExternalCommand.run(List.of(SCRIPT.toString(), checkout.toString()));
  }

  private void write(String path, String text) throws IOException {
    Path file = checkout.resolve(path);
    Files.createDirectories(file.getParent());
    Files.writeString(file, text);
  }
}
