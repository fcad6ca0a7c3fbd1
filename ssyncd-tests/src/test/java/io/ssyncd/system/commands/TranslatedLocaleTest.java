package io.ssyncd.system.commands;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeFalse;

import io.ssyncd.testkit.ExternalCommand;
import io.ssyncd.testkit.UnpackedDistribution;
import java.util.List;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** The daemon classifies I/O errors by libc's messages, so they must not be translated. */
@Tag("commands")
class TranslatedLocaleTest {
  private static final String OVERLONG_PATH = "/" + "x".repeat(300);
  private static final String ENAMETOOLONG = "File name too long";

  @Test
  void daemonGetsUntranslatedErrors() {
    assumeFalse(
        errorsInGerman("cat", OVERLONG_PATH).contains(ENAMETOOLONG), "libc-l10n is not installed");

    String daemon = UnpackedDistribution.currentBuild().ssyncdPath().toString();
    assertThat(errorsInGerman(daemon, "--check", "--config", OVERLONG_PATH)).contains(ENAMETOOLONG);
  }

  private static String errorsInGerman(String... command) {
    List<String> line =
        Stream.concat(Stream.of("env", "LC_ALL=C.UTF-8", "LANGUAGE=de"), Stream.of(command))
            .toList();
    return ExternalCommand.run(line).stderr();
  }
}
