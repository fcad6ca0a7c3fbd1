package io.ssyncd.system.routines;

import io.ssyncd.system.routines.Script.Kind;
import io.ssyncd.system.routines.Script.Step;
import java.util.List;
import java.util.stream.IntStream;

/** What happens to the site with ssyncd in the middle of a routine. The plain site is spared. */
enum Disturbance {
  NONE,
  STOP_DAEMON,
  KILL_DAEMON,
  PARTITION;

  /** Inserts this disturbance before a random change, and its repair after a later one. */
  void insertInto(Script script) {
    if (this == NONE) {
      return;
    }
    List<Integer> changes = indexesOf(Kind.CHANGE, script);
    int first = script.random.nextInt(changes.size());
    int last = Math.min(first + script.random.nextInt(10), changes.size() - 1);
    int lb = script.anyBalancer();
    // A script that continues at once races with the daemon's return.
    Script.Action repair = script.random.nextBoolean() ? Round::repair : Round::awaitWholeCluster;
    script.steps.add(changes.get(last) + 1, new Step(Kind.WAIT, "", repair));
    script.steps.add(
        changes.get(first),
        new Step(Kind.WAIT, Sites.name(lb) + ": " + this, round -> round.disturb(lb, this)));
  }

  /** Reloads or kills an HAProxy after some checkpoints. */
  static void insertNewProcesses(Script script) {
    if (script.way == Way.OWN_SOCKETS || script.usesTables() || script.usesStateFile()) {
      // Only overrides are meant to survive any new process.
      return;
    }
    List<Integer> checkpoints = indexesOf(Kind.CHECKPOINT, script);
    for (int i = checkpoints.size() - 1; i >= 0; i--) {
      if (script.random.nextInt(3) == 0) {
        int lb = script.anyBalancer();
        boolean kill = script.random.nextInt(3) == 0;
        script.steps.add(
            checkpoints.get(i) + 1,
            new Step(Kind.WAIT, "", round -> round.replaceProcess(lb, kill)));
      }
    }
  }

  private static List<Integer> indexesOf(Kind kind, Script script) {
    return IntStream.range(0, script.steps.size())
        .filter(i -> script.steps.get(i).kind() == kind)
        .boxed()
        .toList();
  }
}
