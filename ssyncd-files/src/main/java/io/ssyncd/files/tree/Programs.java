package io.ssyncd.files.tree;

import io.ssyncd.files.FileSet;
import io.ssyncd.files.RefusedException;
import io.ssyncd.files.RefusedException.Reason;
import io.ssyncd.source.program.ProgramFile;
import io.ssyncd.source.program.ProgramRun;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;

/** Runs a set's {@code check} and {@code reload}, as hooks are run. */
final class Programs {
  /** Less than the cluster waits for a member's word. */
  private static final Duration CHECK_TIME = Duration.ofSeconds(50);

  private static final Duration RELOAD_TIME = Duration.ofSeconds(60);

  private static final int MOST_TEXT = 1_000;

  /**
   * In a mount namespace of its own: the live tree is mounted into the staged one, whose links to
   * what no version has lead there; then the staged one takes its place. Constant: what differs are
   * arguments.
   */
  private static final String AT_THE_REAL_PATH =
      "[ ! -d \"$1/.ssyncd\" ] || mount --bind \"$2\" \"$1/.ssyncd\" || exit 125; "
          + "mount --rbind \"$1\" \"$2\" || exit 125; "
          + "shift 2; exec \"$@\"";

  private final FileSet set;

  Programs(FileSet set) {
    this.set = set;
  }

  boolean haveCheck() {
    return !set.check().isEmpty();
  }

  /** Checks a staged tree as if it were live; what else runs on this host sees nothing of it. */
  void check(Path staged) throws RefusedException {
    List<String> command =
        new ArrayList<>(
            List.of(
                "/usr/bin/unshare",
                "--mount",
                "--propagation",
                "private",
                "/bin/sh",
                "-c",
                AT_THE_REAL_PATH,
                "ssyncd-check",
                staged.toString(),
                set.path().toString()));
    command.addAll(set.check());
    run(Reason.CHECK, set.check(), command, CHECK_TIME);
  }

  void reload() throws RefusedException {
    run(Reason.RELOAD, set.reload(), set.reload(), RELOAD_TIME);
  }

  /**
   * Runs a program, if there is one.
   *
   * @param configured as the configuration has it
   * @param command that, or what runs it
   */
  private void run(Reason reason, List<String> configured, List<String> command, Duration time)
      throws RefusedException {
    if (configured.isEmpty()) {
      return;
    }
    String objection = ProgramFile.objection(configured.get(0)).orElse(null);
    if (objection != null) {
      throw new RefusedException(reason, objection);
    }
    try {
      ProgramRun.End end = new ProgramRun(command, Map.of("SET", set.name()), time).run();
      if (end.result() != ProgramRun.Result.OK) {
        String said = String.join("; ", end.output());
        String who =
            said.startsWith("unshare: ") || said.startsWith("mount: ")
                ? "cannot set up a mount namespace for " + configured.get(0)
                : configured.get(0);
        String text = who + ": " + end.text() + (said.isEmpty() ? "" : ": " + said);
        throw new RefusedException(reason, text.substring(0, Math.min(text.length(), MOST_TEXT)));
      }
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      throw new RefusedException(
          reason, configured.get(0) + " was killed because the daemon is stopping");
    }
  }
}
