package io.ssyncd.files.cluster;

import io.ssyncd.files.Displaced.Cause;
import io.ssyncd.files.Hash;
import io.ssyncd.files.LocalTree;
import io.ssyncd.files.RefusedException;
import io.ssyncd.files.SetVersion;
import io.ssyncd.files.SetVersion.State;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Decides this member's next step towards the cluster's version of a file set, and retries after a
 * failure. {@link VersionInstaller} puts the files in place, and {@link ServiceReloader} reloads
 * the service. Runs on the file set's thread, unless a method says otherwise.
 */
final class MemberSteps {
  private static final Logger log = LoggerFactory.getLogger(MemberSteps.class);

  private final String name;
  private final LocalTree tree;
  private final SetMemory memory;
  private final Shared shared;
  private final Contents contents;
  private final Proposals proposals;
  private final OwnVersions ownVersions;
  private final ReloadState reloadState;
  private final VersionInstaller installer;
  private final ServiceReloader reloader;

  private String behind = "";
  private long stuck;
  private long againNanos;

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
    this.reloadState = new ReloadState(memory);
    this.installer =
        new VersionInstaller(tree, memory, shared, proposals, ownVersions, reloadState, tell);
    this.reloader = new ServiceReloader(tree, memory, shared, installer, reloadState, tell);
  }

  /** The newest version that was to be written and checked here. */
  Progress prepared() {
    return installer.preparationProgress();
  }

  /** The newest one that the service was to read. */
  Progress reloaded() {
    return reloadState.progress();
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
    return reloadState.permit(version);
  }

  /** One version at a time: the staged one, or else the current one. */
  private @Nullable SetVersion wanted() {
    Versions now = shared.table().of(name);
    SetVersion open = now.open();
    return open != null && open.state() == State.STAGED ? open : now.current();
  }

  /** One step further, if there is one to make. */
  void follow() {
    installer.ensureLiveManifest();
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
      installer.discardStagedUnless(number);
      ownVersions.settle();
      SetVersion own = shared.table().of(name).of(memory.unproven());
      if (own != null && own.state() == State.PROVEN) {
        memory.unproven(0);
      }
      Progress reloaded = reloadState.progress();
      if (reloaded.version() != number && reloaded.version() != tree.live()) {
        reloadState.reset(); // what it could not switch to was taken back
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
    installer.verifyRollbackCopy();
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
        : wanted.number() != tree.live() || reloadState.isDue(wanted);
  }

  private void bring(SetVersion wanted) throws IOException, RefusedException {
    if (wanted.number() != tree.live()) {
      installer.prepare(wanted);
      if (wanted.state() == State.STAGED) {
        return;
      }
      installer.switchOrRefuse(wanted);
    }
    if (reloadState.isDue(wanted)) {
      reloader.reload(wanted);
    }
  }

  /** Has a thread give up what it waits for, but no switch. By any thread. */
  void interrupt(Thread thread) {
    installer.interrupt(thread);
  }

  /** The manifest of a version that is live here, or was; null if nobody remembers it. */
  @Nullable Hash manifestOf(long version) {
    return installer.manifestOf(version);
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
        installer.discardStagedUnless(0);
        installer.prepare(each);
        proposals.withdraw();
        installer.switchTo(each, Cause.LAST_KNOWN);
        reloader.reload(each);
        return each;
      }
    }
    throw new IOException(
        "this member has no complete version of file set " + name + " to restore");
  }
}
