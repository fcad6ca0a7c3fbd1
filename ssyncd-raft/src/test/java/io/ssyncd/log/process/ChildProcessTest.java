package io.ssyncd.log.process;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

@Timeout(60)
class ChildProcessTest {
  private static final int KILLED = 128 + 9;

  private static ProcessLauncher shell(String script) {
    return new ProcessLauncher(List.of("/bin/sh", "-c", script));
  }

  private static String output(ChildProcess child) throws IOException {
    return new String(child.process().getInputStream().readAllBytes(), UTF_8);
  }

  @Test
  void childUsesGivenWorkingDirectoryEnvironmentAndRedirections(@TempDir Path directory)
      throws Exception {
    Path file = directory.resolve("output");
    try (ChildProcess child =
        shell("cat; pwd; echo $LC_ALL $A $B >&2")
            .useRootAsWorkingDirectory()
            .useCLocale()
            .withEnvironmentVariable("A", "a")
            .withEnvironmentVariable("B", "b")
            .editEnvironment(environment -> environment.remove("B"))
            .readInputFromDevNull()
            .mergeErrorsIntoOutput()
            .redirectOutputTo(file)
            .start()) {
      assertThat(child.process().waitFor()).isZero();
    }
    assertThat(Files.readAllLines(file)).containsExactly("/", "C a");
  }

  @Test
  void hidesSystemdVariablesOnlyFromTrackedProcesses() throws Exception {
    ProcessLauncher launcher =
        shell("echo $WATCHDOG_USEC").withEnvironmentVariable("WATCHDOG_USEC", "1");
    try (ChildProcess untracked = launcher.start();
        ChildProcess tracked = launcher.trackDescendantsForLaterKill().start()) {
      assertThat(output(untracked)).isEqualTo("1\n");
      assertThat(output(tracked)).isEqualTo("\n");
    }
  }

  @Test
  void killsTheProgramWhenTheTimeoutExpires() throws Exception {
    try (ChildProcess child = shell("exec cat").start()) {
      assertThat(child.awaitExit(Duration.ZERO)).isFalse();
      assertThat(child.hasKillTimeoutExpired()).isFalse();
      child.killAfter(Duration.ofMillis(1));
      assertThat(child.process().waitFor()).isEqualTo(KILLED);
      assertThat(child.hasKillTimeoutExpired()).isTrue();
    }
  }

  @Test
  void closeKillsOrphanedProcessesIfDescendantsAreTracked() throws Exception {
    Path orphan;
    try (ChildProcess child =
        shell("sleep 1000 >/dev/null & echo $!").trackDescendantsForLaterKill().start()) {
      orphan = Path.of("/proc", child.process().inputReader(UTF_8).readLine(), "exe");
      assertThat(child.process().waitFor()).isZero();
      assertThat(orphan).exists();
    }
    assertThat(Files.exists(orphan)).isFalse();
  }

  @Test
  void processSurvivesCloseAndTimeoutIfAutomaticKillIsDisabled() throws Exception {
    ChildProcess child = shell("exec cat").trackDescendantsForLaterKill().start();
    child.disableAutomaticKill();
    child.killAfter(Duration.ZERO);
    child.close();
    child.process().getOutputStream().close();
    assertThat(child.process().waitFor()).isZero();
    assertThat(child.hasKillTimeoutExpired()).isFalse();
  }

  /** Starts a wrapper script, reports that its child runs, and waits. */
  static final class Parent {
    private Parent() {}

    public static void main(String[] arguments) throws Exception {
      try (ChildProcess child =
          shell("sleep 1000 & echo started; wait").killWhenThisProcessEnds().start()) {
        System.out.println(child.process().inputReader(UTF_8).readLine());
        child.process().waitFor();
      }
    }
  }

  @Test
  void guardedProgramAndItsChildrenEndWhenTheParentIsKilled() throws Exception {
    String java = System.getProperty("java.home") + "/bin/java";
    try (ChildProcess parent =
        new ProcessLauncher(
                List.of(java, "-cp", System.getProperty("java.class.path"), Parent.class.getName()))
            .start()) {
      assertThat(parent.process().inputReader(UTF_8).readLine()).isEqualTo("started");
      List<ProcessHandle> descendants = parent.process().descendants().toList();
      try {
        assertThat(descendants).as("the guard, the script and its child").hasSize(3);
        parent.process().destroyForcibly();
        await()
            .until(
                () ->
                    descendants.stream()
                        .noneMatch(each -> Files.exists(Path.of("/proc/" + each.pid() + "/exe"))));
      } finally {
        descendants.forEach(ProcessHandle::destroyForcibly);
      }
    }
  }
}
