package io.ssyncd.files.cluster;

import io.ssyncd.files.Displaced.Cause;
import io.ssyncd.files.EditsRefusedException;
import io.ssyncd.files.Hash;
import io.ssyncd.files.LocalTree;
import io.ssyncd.files.Manifest;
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
import java.util.concurrent.locks.Lock;
import java.util.concurrent.locks.ReentrantLock;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * What a member does for its set's versions: fetches, writes and checks the one that is staged, has
 * the current one live, and its service read it. On the set's thread, unless a method says
 * otherwise.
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
  private final WayBack wayBack;
  private final Runnable tell;

  private final Lock switching = new ReentrantLock();
  private int failures;
  private int unwritten;

  /** The last version that it told to be ready for. */
  private long agreed;

  /** The last version that is known to be no edit of this host's live tree. */
  private long brought;

  private Progress prepared = Progress.NONE;
  private Progress reloaded;
  private String behind = "";

  /** The version whose reload local edits hold up, and since when. */
  private long blocked;

  private long blockedNanos;
  private long stuck;
  private long againNanos;
  private long toldNanos;
  private volatile long turn;

  /** Runs {@code tell} before what may take long, so that others know of it. */
  MemberSteps(LocalTree tree, SetMemory memory, Shared shared, Proposals proposals, Runnable tell) {
    this.name = tree.set().name();
    this.tree = tree;
    this.memory = memory;
    this.shared = shared;
    this.contents = shared.contents();
    this.proposals = proposals;
    this.wayBack = new WayBack(tree, contents, shared.tuning().retryRefused());
    this.tell = tell;
    this.reloaded = Progress.ready(memory.reloaded());
  }

  /** The newest version that was to be written and checked here. */
  Progress prepared() {
    return prepared;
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
      forget(number);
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
            + " was taken back, and there is none before it: its files stay, and what they"
            + " replaced is in "
            + tree.set().path().resolve(".ssyncd/aside");
  }

  private void stuckWith(long version, Duration pause, Exception why) {
    stuck = version;
    againNanos = System.nanoTime() + pause.toNanos();
    String text = "version " + version + " is not taken: " + Shared.reason(why);
    if (!text.equals(behind)) {
      log.warn("{}: {}", name, text);
    }
    behind = text;
  }

  private boolean isToDo(SetVersion wanted) {
    return wanted.state() == State.STAGED
        ? !prepared.is(wanted.number(), Progress.State.READY)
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
    long number = version.number();
    if (prepared.is(number, Progress.State.READY)) {
      return;
    }
    forget(number);
    working(number, 0);
    try {
      if (version.state() == State.STAGED
          && proposals.isWithdrawn(shared.table().of(name), version)) {
        throw new RefusedException(
            RefusedException.Reason.CONFLICT, "it was undone by files restore --last-known");
      }
      Hash its = version.manifest();
      String author = version.author();
      Manifest next =
          contents.adding(
              () -> {
                Contents.Named named = shared.fetch().manifest(name, its, author);
                wayBack.keepAll(held(), hash -> !named.contents().contains(hash));
                Manifest manifest = named.manifest();
                int all = manifest.entries().size() + 1;
                shared
                    .fetch()
                    .bring(
                        name, its, named.contents(), author, left -> working(number, all - left));
                return manifest;
              });
      stage(number, next);
      agreed = number;
      prepared = Progress.ready(number);
    } catch (RefusedException e) {
      prepared = Progress.refused(number, Shared.reason(e));
      throw e;
    } catch (IOException e) {
      // It is tried again: whoever has the contents may come back before it is too late.
      prepared = Progress.working(number, prepared.done(), Shared.reason(e));
      throw e;
    }
  }

  private void working(long version, int done) {
    // What held the last try up is the reason, if this one comes too late.
    prepared = Progress.working(version, done, prepared.version() == version ? prepared.why() : "");
    // Telling looks at the disk, and the leader asks no more often.
    if (done == 0 || System.nanoTime() - toldNanos > shared.tuning().tick().toNanos()) {
      toldNanos = System.nanoTime();
      tell.run();
    }
  }

  /** A disk that does not take it will not do so in a minute, for which all would wait. */
  private void stage(long number, Manifest next) throws IOException, RefusedException {
    try {
      int fetched = next.entries().size() + 1;
      tree.stage(number, next, written -> working(number, fetched + written));
      unwritten = 0;
    } catch (InterruptedIOException e) {
      throw e;
    } catch (IOException e) {
      if (++unwritten >= MOST_FAILURES) {
        unwritten = 0;
        String why = "its files cannot be written: " + Shared.reason(e);
        if (agreed == number) {
          reloaded = Progress.refused(number, why); // as one that cannot switch
        }
        throw new RefusedException(RefusedException.Reason.BOUND, why);
      }
      throw e;
    }
  }

  /** Lets go of another version that was staged, and is not to go live. */
  private void forget(long wanted) throws IOException {
    long last = prepared.version();
    if (last != 0 && last != wanted) {
      if (last != tree.live()) {
        tree.unstage(last);
      }
      prepared = Progress.NONE;
    }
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
      prepared = Progress.NONE; // what was staged may be damaged
      if (++failures >= MOST_FAILURES) {
        String why = "its files cannot be put in their place: " + Shared.reason(e);
        reloaded = Progress.refused(next.number(), why);
        failures = 0;
      }
      throw e;
    }
  }

  /** Nobody interrupts it: the tree is neither one version nor the other meanwhile. */
  private void switchTo(SetVersion next, Cause cause) throws IOException {
    switching.lock();
    try {
      if (Thread.currentThread().isInterrupted()) {
        throw new InterruptedIOException("this node ends");
      }
      switchNow(next, cause);
    } finally {
      switching.unlock();
    }
  }

  /** Has a thread give up what it waits for, but no switch. By any thread. */
  void interrupt(Thread thread) {
    switching.lock();
    try {
      thread.interrupt();
    } finally {
      switching.unlock();
    }
  }

  private void switchNow(SetVersion next, Cause cause) throws IOException {
    if (tree.live() == 0) {
      memory.reloaded(0); // it may have begun with an empty directory
    }
    long base = tree.resume();
    Versions versions = shared.table().of(name);
    Manifest manifest = contents.load(next.manifest()).manifest();
    boolean preserveBase =
        holdsUnprovenEdits(versions, base) || rewroteRolledBackFile(versions.of(base), manifest);
    boolean duplicate =
        next.state() != State.PROVEN
            && !proposals.made(versions, next)
            && hasDuplicateEdit(base, manifest, DuplicateEdits::madeBeforeSwitch);
    if (duplicate && !preserveBase) {
      memory.unproven(next.number()); // A crash during the switch must not lose this.
    }
    memory.switching(base, next.number(), next.manifest());
    boolean aside = false;
    if (cause.merges() && proposals.made(versions, next)) {
      tree.acknowledge(next.number(), manifest);
    } else {
      Cause actual = preserveBase && cause.merges() ? Cause.ROLLED_BACK : cause;
      aside = tree.switchTo(next.number(), manifest, actual, preserveBase);
    }
    if (next.number() != base) {
      brought = proposals.broughtIn(versions, next) ? next.number() : 0;
    }
    memory.unproven(duplicate || isUnprovenEdit(next) ? next.number() : 0);
    proposals.clear();
    prepared = Progress.NONE;
    reloaded = Progress.ready(memory.reloaded());
    contents.pin(name, "held", next.manifest());
    contents.unpin(name, "read");
    log.info("{}: version {} of {} is live", name, next.number(), next.author());
    if (aside) {
      log.warn("{}: what was edited here is put aside for version {}", name, next.number());
      shared.counters().add("aside", 1);
    }
  }

  /**
   * Returns whether the directory holds files that were edited on this member and never proven.
   * They are in no version that counts, so a switch must preserve them like edits.
   */
  private boolean holdsUnprovenEdits(Versions versions, long base) {
    SetVersion held = versions.of(base);
    if (held == null ? base != 0 && memory.unproven() == base : isUnprovenEdit(held)) {
      return true;
    }
    // An interrupted switch may have left files of a later version.
    return tree.live() != base
        && versions.all().stream()
            .anyMatch(
                each -> each.number() > base && each.state() == State.BACK && isUnprovenEdit(each));
  }

  private boolean isUnprovenEdit(SetVersion version) {
    return version.state() != State.PROVEN
        && (memory.unproven() == version.number()
            || (version.author().equals(shared.self()) && version.number() != brought));
  }

  private boolean rewroteRolledBackFile(@Nullable SetVersion held, Manifest next)
      throws IOException {
    return held != null
        && held.state() == State.BACK
        && hasDuplicateEdit(held.number(), next, DuplicateEdits::madeAfterSwitch);
  }

  /** Compares the directory with two versions. In doubt there is an edit, which costs a copy. */
  private boolean hasDuplicateEdit(long base, Manifest next, DuplicateEdits.Detector detector)
      throws IOException {
    Hash held = base == 0 ? null : manifestOf(base);
    if (held == null) {
      return base != 0;
    }
    try {
      return detector.finds(shared.fetch().manifest(name, held, "").manifest(), tree.read(), next);
    } catch (InterruptedIOException e) {
      throw e;
    } catch (IOException | RefusedException e) {
      log.debug("{}: the directory cannot be compared with version {}", name, base, e);
      return true;
    }
  }

  /** The manifest of a version that is live here, or was; null if nobody remembers it. */
  @Nullable Hash manifestOf(long version) {
    SetVersion known = shared.table().of(name).of(version);
    return known == null ? memory.manifest(version) : known.manifest();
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
        "{}: version {} cannot be reloaded with the local edits, so they are set aside: {}",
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
        forget(0);
        prepare(each);
        proposals.withdraw();
        switchTo(each, Cause.LAST_KNOWN);
        reload(each);
        return each;
      }
    }
    throw new IOException("this host has no version of " + name + " whole");
  }
}
