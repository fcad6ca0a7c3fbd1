package io.ssyncd.manual;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import io.ssyncd.daemon.settings.internal.SettingCatalog;
import io.ssyncd.source.settings.SettingGroup;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/**
 * Checks that the generated man pages render without warnings and that the completion scripts are
 * valid.
 */
class ManPageGeneratorTest {
  private static final Map<String, String> FILES =
      new ManPageGenerator("2026-01-01").generateFiles();

  @TempDir Path dir;

  @Test
  void manPagesCoverEveryCommandAndSetting() {
    String tool = file("man/man1/ssyncdctl.1");
    for (List<String> commands : io.ssyncd.ctl.Main.commandNamesByHeading().values()) {
      for (String commandName : commands) {
        assertThat(tool).contains("\\fBssyncdctl " + commandName);
      }
    }
    String conf = file("man/man5/ssyncd.conf.5");
    for (SettingGroup.Entry setting : SettingCatalog.all()) {
      assertThat(conf).contains("\\fB" + setting.path().replace("-", "\\-") + "\\fR");
    }
    assertThat(file("man/man8/ssyncd.8")).contains("\\fBssyncd tls init", "\\-\\-check");
  }

  @Test
  void generatedFilesContainNoBuildPathsOrPlaceholders() {
    FILES.forEach(
        (name, text) -> {
          assertThat(text).as(name).doesNotContain(System.getProperty("user.dir"));
          if (!name.startsWith("bash")) {
            assertThat(text).as(name).doesNotContain("${");
          }
        });
  }

  /**
   * man does not wrap example lines, so lines of 80 columns or more would overflow the terminal.
   */
  @Test
  void examplesFitIntoATerminal() {
    for (String name : List.of("man/man1/ssyncdctl.1", "man/man8/ssyncd.8")) {
      boolean example = false;
      for (String line : file(name).lines().toList()) {
        example = line.equals(".EX") || (example && !line.equals(".EE"));
        if (example) {
          String shown = line.replace("\\-", "-").replace("\\&", "").replace("\\e", "\\");
          assertThat(shown.length())
              .as(line)
              .isLessThanOrEqualTo(CommandManPageRenderer.EXAMPLE_WIDTH);
        }
      }
    }
  }

  @Test
  void manPagesRenderWithoutWarnings() throws Exception {
    assumeTrue(isInstalled("man"), "no man here");
    for (String name : FILES.keySet()) {
      if (name.startsWith("man/")) {
        Path page = writeToTempFile(name);
        assertThat(
                run(
                    "sh",
                    "-c",
                    "man --warnings -E UTF-8 -l \"$1\" >/dev/null",
                    "sh",
                    page.toString()))
            .as(name)
            .isEmpty();
      }
    }
  }

  @Test
  void mandocLintReportsNoWarnings() throws Exception {
    assumeTrue(isInstalled("mandoc"), "no mandoc here");
    for (String name : FILES.keySet()) {
      if (name.startsWith("man/")) {
        assertThat(run("mandoc", "-T", "lint", "-W", "warning", writeToTempFile(name).toString()))
            .as(name)
            .isEmpty();
      }
    }
  }

  @Test
  void completionScriptsHaveValidShellSyntax() throws Exception {
    for (String shell : List.of("bash", "zsh")) {
      assumeTrue(isInstalled(shell), shell + " is not installed");
      for (String name : FILES.keySet()) {
        if (name.startsWith(shell)) {
          assertThat(run(shell, "-n", writeToTempFile(name).toString())).as(name).isEmpty();
        }
      }
    }
  }

  @Test
  void bashCompletesCommandNames() throws Exception {
    assumeTrue(isInstalled("bash"), "no bash here");
    Path script = writeToTempFile("bash-completion/completions/ssyncdctl");
    String offered =
        run(
            "bash",
            "-c",
            ". "
                + script
                + "; COMP_WORDS=(ssyncdctl sta); COMP_CWORD=1; _complete_ssyncdctl 2>/dev/null;"
                + " echo ${COMPREPLY[@]}");
    assertThat(offered.strip().split("\\s+")).contains("status", "start");
  }

  private static String file(String name) {
    return FILES.getOrDefault(name, "");
  }

  private Path writeToTempFile(String name) throws IOException {
    Path file = dir.resolve(name.replace('/', '_'));
    return Files.writeString(file, file(name));
  }

  private static boolean isInstalled(String command) throws Exception {
    return new ProcessBuilder("sh", "-c", "command -v " + command)
            .redirectErrorStream(true)
            .redirectOutput(ProcessBuilder.Redirect.DISCARD)
            .start()
            .waitFor()
        == 0;
  }

  private static String run(String... command) throws Exception {
    ProcessBuilder builder = new ProcessBuilder(command).redirectErrorStream(true);
    builder.environment().put("LC_ALL", "C.UTF-8");
    Process process = builder.start();
    process.getOutputStream().close();
    String out = new String(process.getInputStream().readAllBytes(), StandardCharsets.UTF_8);
    assertThat(process.waitFor(60, TimeUnit.SECONDS)).isTrue();
    return out;
  }
}
