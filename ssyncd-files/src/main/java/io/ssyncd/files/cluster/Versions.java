package io.ssyncd.files.cluster;

import io.ssyncd.files.SetVersion;
import io.ssyncd.files.SetVersion.State;
import io.ssyncd.log.Outcome;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * The versions of one set, and what steps do to them. Immutable.
 *
 * <p>One version is open at a time: it is staged, or live and not proven. States only go forward,
 * so that a step which is committed twice counts once.
 *
 * @param all that are kept, the oldest first
 * @param keep how many that were proven, and how many that were not
 * @param dryRun whether the newest one is never to go live
 */
record Versions(List<SetVersion> all, int keep, boolean dryRun) {
  static final Versions NONE = new Versions(List.of(), 1, /* dryRun= */ false);

  Versions {
    all = List.copyOf(all);
  }

  /** The number of the newest one, whatever became of it; 0 if there was none. */
  long newest() {
    return all.isEmpty() ? 0 : all.get(all.size() - 1).number();
  }

  /** The one that is on its way; null if nothing is. */
  @Nullable SetVersion open() {
    SetVersion last = all.isEmpty() ? null : all.get(all.size() - 1);
    return last != null && (last.state() == State.STAGED || last.state() == State.LIVE)
        ? last
        : null;
  }

  /** The one that members are to hold; null if none ever was proven, and none is live. */
  @Nullable SetVersion current() {
    SetVersion current = null;
    for (SetVersion each : all) {
      if (each.state() == State.LIVE || each.state() == State.PROVEN) {
        current = each;
      }
    }
    return current;
  }

  /** The number of {@link #current}; 0 for none. */
  long currentNumber() {
    SetVersion current = current();
    return current == null ? 0 : current.number();
  }

  @Nullable SetVersion of(long number) {
    return all.stream().filter(each -> each.number() == number).findFirst().orElse(null);
  }

  /** The one that came next after a number; null if none did. */
  @Nullable SetVersion following(long number) {
    return all.stream().filter(each -> each.number() > number).findFirst().orElse(null);
  }

  /** What a step would do. */
  Outcome judge(Step step) {
    if (step instanceof Step.Stage stage) {
      SetVersion next = following(stage.after());
      if (next != null) {
        return isSame(next, stage) ? Outcome.DUPLICATE : Outcome.CONFLICT;
      }
      return open() == null && stage.after() == newest() ? Outcome.APPLIED : Outcome.CONFLICT;
    }
    Step.Move move = (Step.Move) step;
    SetVersion version = of(move.version());
    if (version == null) {
      return Outcome.CONFLICT;
    }
    if (version.state() == move.to()) {
      return Outcome.DUPLICATE;
    }
    boolean fits =
        switch (move.to()) {
          case LIVE -> version.state() == State.STAGED && !dryRun;
          case DROPPED -> version.state() == State.STAGED;
          case PROVEN, BACK -> version.state() == State.LIVE;
          case STAGED -> false;
        };
    return fits ? Outcome.APPLIED : Outcome.CONFLICT;
  }

  private static boolean isSame(SetVersion version, Step.Stage stage) {
    return version.author().equals(stage.author())
        && version.manifest().equals(stage.manifest())
        && version.note().equals(stage.note());
  }

  /**
   * What they are after a step that {@link #judge} let pass.
   *
   * @param index of its entry
   * @param atMs when that was proposed
   */
  Versions after(Step step, long index, long atMs) {
    List<SetVersion> next = new ArrayList<>(all);
    if (step instanceof Step.Stage stage) {
      next.add(
          new SetVersion(
              index,
              currentNumber(),
              stage.manifest(),
              stage.author(),
              stage.note(),
              atMs,
              State.STAGED,
              null));
      int keeps = Math.max(1, Math.min(stage.keep(), Step.MAX_KEEP));
      return new Versions(next, keeps, stage.dryRun()).pruned();
    }
    Step.Move move = (Step.Move) step;
    next.replaceAll(each -> each.number() == move.version() ? moved(each, move) : each);
    return new Versions(next, keep, dryRun).pruned();
  }

  private static SetVersion moved(SetVersion version, Step.Move move) {
    return new SetVersion(
        version.number(),
        version.base(),
        version.manifest(),
        version.author(),
        version.note(),
        version.atMs(),
        move.to(),
        move.why().isEmpty() ? version.why() : move.why());
  }

  /** Tries that were refused do not push out what can be restored. */
  private Versions pruned() {
    List<SetVersion> kept = new ArrayList<>(all);
    for (boolean proven : new boolean[] {true, false}) {
      List<SetVersion> some =
          all.stream().filter(each -> (each.state() == State.PROVEN) == proven).toList();
      kept.removeAll(some.subList(0, Math.max(0, some.size() - keep)));
    }
    return kept.size() == all.size() ? this : new Versions(kept, keep, dryRun);
  }
}
