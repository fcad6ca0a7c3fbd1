package io.ssyncd.files.cluster;

import io.ssyncd.files.Displaced.Cause;
import io.ssyncd.files.EditsRefusedException;
import io.ssyncd.files.Hash;
import io.ssyncd.files.LocalTree;
import io.ssyncd.files.ManifestCodec;
import io.ssyncd.files.RefusedException;
import io.ssyncd.files.SetVersion;
import io.ssyncd.files.SetVersion.State;
import java.io.IOException;
import java.io.InterruptedIOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Brings this member to the cluster's version of a set, step by step: {@link Preparation}, {@link
 * VersionSwitch}, then the reload. Runs on the set's thread, unless a method says otherwise.
 */
final class MemberSteps {
  /** Somebody may be editing: what fails so often, one after the other, fails for good. */
  private static final int MOST_FAILURES = 3;

  private static final Logger log = LoggerFactory.getLogger(MemberSteps.class);

  private final String name;
  private final LocalTree tree;
  private final SetMemory memory;
  private final Shared shared;
  private final Contents contents;
  private final Proposals proposals;
  private final OwnVersions ownVersions;
  private final WayBack wayBack;
  private final Preparation preparation;
  private final VersionSwitch versionSwitch;
  private final Runnable tell;

  private int failures;

  private Progress reloaded;
  private String behind = "";

  /** The version whose reload local edits hold up, and since when. */
  private long blocked;

  private long blockedNanos;
  private long stuck;
  private long againNanos;
  private volatile long turn;

  /** Runs {@code tell} before what may take long, so that others know of it. */
  MemberSteps(
      LocalTree tree,
      SetMemory memory,
      Shared shared,
      Proposals proposals,
      OwnVersions ownVersions,
      Runnable tell) {
    this.name = tree.set().name();
    this.tree = tree;
    this.memory = memory;
    this.shared = shared;
    this.contents = shared.contents();
    this.proposals = proposals;
    this.ownVersions = ownVersions;
    this.wayBack = new WayBack(tree, contents, shared.tuning().retryRefused());
    this.preparation =
        new Preparation(tree, shared, proposals, tell, refusal -> reloaded = refusal);
    this.versionSwitch = new VersionSwitch(tree, memory, shared, proposals, ownVersions);
    this.tell = tell;
    this.reloaded = Progress.ready(memory.reloaded());
  }

  /** The newest version that was to be written and checked here. */
  Progress prepared() {
    return preparation.progress();
  }

  /** The newest one that the service was to read. */
  Progress reloaded() {
    return reloaded;
  }

  /** Why this host is not where the cluster is; empty if it is, or gets there. */
  String behind() {
    return behind;
  }

  /**
   * It is this host's turn to reload a version that is live and not proven. By any thread.
   *
   * @return whether that is news
   */
  boolean turn(long version) {
    boolean news = turn != version;
    turn = version;
    return news;
  }

  /** One version at a time: the staged one, or else the current one. */
  private @Nullable SetVersion wanted() {
    Versions now = shared.table().of(name);
    SetVersion open = now.open();
    return open != null && open.state() == State.STAGED ? open : now.current();
  }

  /** One step further, if there is one to make. */
  void follow() {
    wayBack.keepManifest(held());
    SetVersion wanted = wanted();
    long number = wanted == null ? 0 : wanted.number();
    if (number != 0 && stuck == number && System.nanoTime() - againNanos < 0) {
      return;
    }
    try {
      if (wanted != null && isToDo(wanted)) {
        shared.catchUp();
        if (!wanted.equals(wanted())) {
          return;
        }
        bring(wanted);
      }
      preparation.discardUnless(number);
      ownVersions.settle();
      SetVersion own = shared.table().of(name).of(memory.unproven());
      if (own != null && own.state() == State.PROVEN) {
        memory.unproven(0);
      }
      if (reloaded.version() != number && reloaded.version() != tree.live()) {
        reloaded = Progress.ready(memory.reloaded()); // what it could not switch to was taken back
      }
      stuck = 0;
      behind = wanted == null ? withoutWayBack() : "";
    } catch (RefusedException e) {
      shared.counters().refused(e.reason());
      stuckWith(number, shared.tuning().retryRefused(), e);
    } catch (IOException e) {
      stuckWith(number, shared.tuning().retry(), e);
    }
  }

  /** Reads what is kept of the live version, and keeps anew what is damaged. */
  void verify() {
    wayBack.keepAll(held(), hash -> true);
  }

  /** The manifest of the version that is live here. */
  private @Nullable Hash held() {
    long live = tree.live();
    return live == 0 ? null : manifestOf(live);
  }

  /** A first version that was taken back: nobody has another one to go to. */
  private String withoutWayBack() {
    SetVersion live = shared.table().of(name).of(tree.live());
    return live == null || live.state() != State.BACK
        ? ""
        : "version "
            + live.number()
            + " failed to reload, but there is no earlier version to roll back to. The new files"
            + " stay in place. The previous files are in "
            + tree.set().path().resolve(".ssyncd/aside");
  }

  private void stuckWith(long version, Duration pause, Exception why) {
    stuck = version;
    againNanos = System.nanoTime() + pause.toNanos();
    String text = "version " + version + " cannot be applied: " + Shared.reason(why);
    if (!text.equals(behind)) {
      log.warn("File set {}: {}", name, text);
    }
    behind = text;
  }

  private boolean isToDo(SetVersion wanted) {
    return wanted.state() == State.STAGED
        ? !prepared().is(wanted.number(), Progress.State.READY)
        : wanted.number() != tree.live() || isToReload(wanted);
  }

  /** Until a version is proven members reload in turn; who comes later does so at once. */
  private boolean isToReload(SetVersion current) {
    return memory.reloaded() != current.number()
        && (current.state() == State.PROVEN || turn == current.number());
  }

  private void bring(SetVersion wanted) throws IOException, RefusedException {
    if (wanted.number() != tree.live()) {
      prepare(wanted);
      if (wanted.state() == State.STAGED) {
        return;
      }
      switchOrSay(wanted);
    }
    if (isToReload(wanted)) {
      reload(wanted);
    }
  }

  private void prepare(SetVersion version) throws IOException, RefusedException {
    preparation.prepare(
        version, next -> wayBack.keepAll(held(), hash -> !next.contents().contains(hash)));
  }

  /**
   * A member that has agreed, and cannot do it, takes the version back from all: to the leader that
   * is a reload that has failed.
   */
  private void switchOrSay(SetVersion next) throws IOException {
    try {
      boolean replaces = proposals.broughtIn(shared.table().of(name), next);
      switchTo(next, replaces ? Cause.REPLACED : Cause.CONFLICT);
      failures = 0;
    } catch (InterruptedIOException e) {
      throw e;
    } catch (IOException e) {
      preparation.reset(); // what was staged may be damaged
      if (++failures >= MOST_FAILURES) {
        String why = "the new files cannot be moved into place: " + Shared.reason(e);
        reloaded = Progress.refused(next.number(), why);
        failures = 0;
      }
      throw e;
    }
  }

  private void switchTo(SetVersion next, Cause cause) throws IOException {
    versionSwitch.switchTo(next, cause);
    preparation.reset();
    reloaded = Progress.ready(memory.reloaded());
  }

  /** Has a thread give up what it waits for, but no switch. By any thread. */
  void interrupt(Thread thread) {
    versionSwitch.interrupt(thread);
  }

  /** The manifest of a version that is live here, or was; null if nobody remembers it. */
  @Nullable Hash manifestOf(long version) {
    return versionSwitch.manifestOf(version);
  }

  private void reload(SetVersion current) throws IOException, RefusedException {
    long number = current.number();
    boolean retry = reloaded.is(number, Progress.State.REFUSED);
    reloaded = Progress.working(number, 0, "");
    tell.run();
    // Nobody knows what a service has read whose reload failed, or was cut off.
    memory.reloaded(0);
    try {
      reloadWithEdits(current, retry);
    } catch (RefusedException e) {
      reloaded = Progress.refused(number, Shared.reason(e));
      throw e;
    }
    memory.reloaded(number);
    reloaded = Progress.ready(number);
  }

  /**
   * Reloads the service. Local edits must not keep it from reading a good version, so they are
   * displaced if they fail the check, or if a proven version fails to reload with them.
   *
   * @param retry whether this reload failed before. Edits made since then may be the repair
   */
  private void reloadWithEdits(SetVersion current, boolean retry)
      throws IOException, RefusedException {
    try {
      tree.reload();
    } catch (EditsRefusedException e) {
      if (blocked != current.number()) {
        blocked = current.number();
        blockedNanos = System.nanoTime();
      }
      // A writer may still complete the edits. Give up well before the leader does.
      long patience = shared.tuning().reloadMost().toNanos() / 4;
      if ((e.isBusy() || !tree.isSettled()) && System.nanoTime() - blockedNanos < patience) {
        throw e;
      }
      reloadWithoutEdits(current, Cause.CHECK_FAILED, e);
    } catch (RefusedException e) {
      if (retry
          || current.state() != State.PROVEN
          || Thread.currentThread().isInterrupted()
          || contents.load(current.manifest()).digest().equals(digestOrNull())) {
        throw e;
      }
      reloadWithoutEdits(current, Cause.RELOAD_FAILED, e);
    }
    blocked = 0;
  }

  private @Nullable Hash digestOrNull() throws IOException {
    try {
      return ManifestCodec.digest(tree.read());
    } catch (RefusedException e) {
      return null; // The directory holds something that no version has.
    }
  }

  private void reloadWithoutEdits(SetVersion current, Cause cause, Exception why)
      throws IOException, RefusedException {
    log.warn(
        "File set {}: the service failed to reload version {} together with the local edits, so the"
            + " edits are moved to conflict copies: {}",
        name,
        current.number(),
        Shared.reason(why));
    prepare(current);
    switchTo(current, cause);
    tree.reload();
  }

  /**
   * Writes the newest version that is whole on this host, whoever else is in reach.
   *
   * @throws IOException also if there is none
   */
  SetVersion lastKnown() throws IOException, RefusedException {
    verify();
    List<SetVersion> all = new ArrayList<>(shared.table().of(name).all());
    Collections.reverse(all);
    for (SetVersion each : all) {
      if (each.state() == State.PROVEN && contents.isWhole(each.manifest())) {
        preparation.discardUnless(0);
        prepare(each);
        proposals.withdraw();
        switchTo(each, Cause.LAST_KNOWN);
        reload(each);
        return each;
      }
    }
    throw new IOException(
        "this member has no complete version of file set " + name + " to restore");
  }
}
