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

  /**
   * Creates the installer.
   *
   * @param tell publishes this member's state to the other members; called before slow operations
   */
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

  /** Returns the progress of the newest version that this member had to stage and check. */
  Progress prepared() {
    return installer.preparationProgress();
  }

  /** Returns the progress of the newest version that the local service had to reload. */
  Progress reloaded() {
    return reloadState.progress();
  }

  /**
   * Returns why this member cannot reach the cluster's version, or an empty string if there is no
   * obstacle.
   */
  String behind() {
    return behind;
  }

  /**
   * Allows this member to reload its service for a version that is live but not yet proven. Members
   * reload one at a time. Any thread may call this method.
   *
   * @return false if the permission had already been granted
   */
  boolean turn(long version) {
    return reloadState.permit(version);
  }

  /**
   * Returns the staged version if there is one, otherwise the current version, or null if neither
   * exists.
   */
  private @Nullable SetVersion wanted() {
    Versions now = shared.table().of(name);
    SetVersion open = now.open();
    return open != null && open.state() == State.STAGED ? open : now.current();
  }

  /**
   * Performs the next pending installation step, if any. After a failure, does nothing until the
   * retry delay has passed.
   */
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
        reloadState
            .reset(); // The version that failed on this member was rolled back, so clear the
                      // failure.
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

  /**
   * Verifies the stored contents of the live version, and rebuilds damaged contents from the live
   * directory.
   */
  void verify() {
    installer.verifyRollbackCopy();
  }

  /**
   * Returns a problem description if the installed version failed but has no earlier version to
   * roll back to; otherwise an empty string.
   */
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

  /**
   * Interrupts the given thread, but waits for a running version switch to finish first. Any thread
   * may call this method.
   */
  void interrupt(Thread thread) {
    installer.interrupt(thread);
  }

  /**
   * Returns the manifest hash of a version that is or was installed on this member, or null if it
   * is unknown.
   */
  @Nullable Hash manifestOf(long version) {
    return installer.manifestOf(version);
  }

  /**
   * Installs the newest proven version whose contents are completely stored on this host. Needs no
   * quorum.
   *
   * @throws IOException if there is no such version, or if the installation fails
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
