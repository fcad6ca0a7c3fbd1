package io.ssyncd.files.cluster;

import io.ssyncd.files.Displaced.Cause;
import io.ssyncd.files.Hash;
import io.ssyncd.files.LocalTree;
import io.ssyncd.files.Manifest;
import io.ssyncd.files.RefusedException;
import io.ssyncd.files.SetVersion;
import io.ssyncd.files.SetVersion.State;
import java.io.IOException;
import java.io.InterruptedIOException;
import java.util.concurrent.locks.Lock;
import java.util.concurrent.locks.ReentrantLock;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Switches the live directory to a prepared version, and decides whether the previous version's
 * files must be saved as conflict copies. Runs on the file set's thread.
 */
final class VersionSwitch {
  private static final Logger log = LoggerFactory.getLogger(VersionSwitch.class);

  private final String name;
  private final LocalTree tree;
  private final SetMemory memory;
  private final Shared shared;
  private final Contents contents;
  private final Proposals proposals;
  private final OwnVersions ownVersions;

  /** Held during a switch, so that no interrupt leaves the directory between two versions. */
  private final Lock switching = new ReentrantLock();

  /**
   * The installed version if this member published it with {@code --from} or by a restore;
   * otherwise 0.
   */
  private long imported;

  VersionSwitch(
      LocalTree tree,
      SetMemory memory,
      Shared shared,
      Proposals proposals,
      OwnVersions ownVersions) {
    this.name = tree.set().name();
    this.tree = tree;
    this.memory = memory;
    this.shared = shared;
    this.contents = shared.contents();
    this.proposals = proposals;
    this.ownVersions = ownVersions;
  }

  /** Switches to a prepared version. {@link #interrupt} waits until this returns. */
  void switchTo(SetVersion next, Cause cause) throws IOException {
    switching.lock();
    try {
      if (Thread.currentThread().isInterrupted()) {
        throw new InterruptedIOException("the daemon is stopping");
      }
      switchNow(next, cause);
    } finally {
      switching.unlock();
    }
  }

  /**
   * Interrupts the given thread as soon as no version switch is in progress. Any thread may call
   * this method.
   */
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
      memory.reloaded(
          0); // The service may have started with an empty directory, so force a reload.
    }
    long base = tree.resume();
    Versions versions = shared.table().of(name);
    SetVersion own = ownVersions.madeFrom(versions, base);
    // A locally reverted file looks unedited if this member's own proposal cannot serve as the
    // merge base. That happens if the cluster has pruned the proposed version, or if the directory
    // has no version and may be on another disk.
    boolean inDoubt = base == 0 ? own != null : ownVersions.mayBeForgotten(versions, base);
    if (base == 0) {
      own = null;
    }
    if (own != null && own.number() < next.number()) {
      // This member never recorded its own version as installed. Edits made since the proposal are
      // based on that version.
      Manifest proposed = shared.fetch().manifest(name, own.manifest(), "").manifest();
      memory.switching(base, own.number(), own.manifest());
      tree.acknowledge(own.number(), proposed);
      base = own.number();
    }
    boolean made = proposals.made(versions, next) || (own != null && own.number() == next.number());
    Manifest manifest = contents.load(next.manifest()).manifest();
    boolean preserveBase =
        holdsUnprovenEdits(versions, base) || rewroteRolledBackFile(versions.of(base), manifest);
    boolean duplicate =
        next.state() != State.PROVEN
            && !made
            && hasDuplicateEdit(base, manifest, DuplicateEdits::madeBeforeSwitch);
    if (duplicate && !preserveBase) {
      memory.unproven(
          next
              .number()); // Persist this before the switch, so that it survives a crash during the
                          // switch.
    }
    memory.switching(base, next.number(), next.manifest());
    boolean aside = false;
    if (cause.merges() && made) {
      tree.acknowledge(next.number(), manifest);
    } else {
      Cause actual = preserveBase && cause.merges() ? Cause.ROLLED_BACK : cause;
      aside = tree.switchTo(next.number(), manifest, actual, preserveBase || inDoubt);
      Hash forgotten = preserveBase && versions.of(base) == null ? memory.manifest(base) : null;
      if (forgotten != null && contents.blobs().has(forgotten)) {
        tree.preserveRolledBack(base, contents.load(forgotten).manifest(), manifest);
      }
    }
    if (next.number() != base) {
      imported = proposals.broughtIn(versions, next) ? next.number() : 0;
    }
    memory.unproven(duplicate || isUnprovenEdit(next) ? next.number() : 0);
    proposals.clear();
    contents.pin(name, "held", next.manifest());
    contents.unpin(name, "read");
    log.info(
        "File set {}: version {}, published by {}, is live.", name, next.number(), next.author());
    if (aside) {
      log.warn(
          "File set {}: version {} overwrote local edits. They are saved as conflict copies in"
              + " .ssyncd/aside.",
          name,
          next.number());
      shared.counters().add("aside", 1);
    }
  }

  /**
   * Returns whether the directory contains this member's edits from a version that was never
   * proven. A switch must preserve those files like unpublished edits.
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
            || (version.author().equals(shared.self()) && version.number() != imported));
  }

  private boolean rewroteRolledBackFile(@Nullable SetVersion held, Manifest next)
      throws IOException {
    return held != null
        && held.state() == State.BACK
        && hasDuplicateEdit(held.number(), next, DuplicateEdits::madeAfterSwitch);
  }

  /**
   * Returns whether {@code detector} finds a local edit that duplicates a change between the two
   * versions. Returns true if the comparison fails, because a false positive only costs a conflict
   * copy.
   */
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
      log.debug("File set {}: cannot compare the directory with version {}.", name, base, e);
      return true;
    }
  }

  /**
   * Returns the manifest hash of a version that is or was installed on this member, or null if it
   * is unknown.
   */
  @Nullable Hash manifestOf(long version) {
    SetVersion known = shared.table().of(name).of(version);
    return known == null ? memory.manifest(version) : known.manifest();
  }
}
