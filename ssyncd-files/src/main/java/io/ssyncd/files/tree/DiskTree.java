package io.ssyncd.files.tree;

import io.ssyncd.files.Displaced;
import io.ssyncd.files.EditsRefusedException;
import io.ssyncd.files.FileSet;
import io.ssyncd.files.LocalTree;
import io.ssyncd.files.Manifest;
import io.ssyncd.files.ManifestCodec;
import io.ssyncd.files.RefusedException;
import io.ssyncd.files.ScanDepth;
import io.ssyncd.files.TreeRules;
import io.ssyncd.files.Withheld;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Path;
import java.util.List;
import java.util.Set;
import java.util.function.IntConsumer;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * A file set on the local disk. ssyncd keeps its own files in {@code .ssyncd} inside the file set's
 * directory, because renames work only within one mount:
 *
 * <ul>
 *   <li>{@code live}: the installed version and its manifest
 *   <li>{@code journal}: the version being installed; an interrupted switch is completed on the
 *       next access
 *   <li>{@code plan}: how that switch treats local edits
 *   <li>{@code VERSION/}: a staged version
 *   <li>{@code outgoing}: the file that a switch has just replaced; {@code outgoing.path} gives its
 *       path
 *   <li>{@code aside/}: the conflict copies
 *   <li>{@code displaced}: the list of conflict copies that are still reported
 * </ul>
 */
public final class DiskTree implements LocalTree {
  /**
   * The placeholder version number under which files are staged for the check command before they
   * are published.
   */
  private static final long CANDIDATE = 0;

  /**
   * The maximum number of runs of the check command before a reload. The check is repeated if files
   * change while it runs.
   */
  static final int MAX_CHECKS = 3;

  private static final Logger log = LoggerFactory.getLogger(DiskTree.class);

  private final FileSet set;
  private final DiskBlobs blobs;
  private final Steps steps;
  private final Path own;
  private final Excludes excludes;
  private final TreeReader reader;
  private final TreeWatch watch;
  private final Snapshots snapshots;
  private final Programs programs;
  private final Aside aside;
  private final Marks marks;
  private final Switching switching;

  /**
   * The manifest of the live directory that last passed the check command; null if there is none.
   */
  private @Nullable Manifest checked;

  private volatile List<Withheld> omitted = List.of();

  /** The result of the last scan; null once this process has changed the directory. */
  private @Nullable Found found;

  /** Creates the tree for a file set whose directory need not exist yet. */
  public DiskTree(FileSet set, DiskBlobs blobs) {
    this(set, blobs, Steps.UNHEARD, System::nanoTime);
  }

  DiskTree(FileSet set, DiskBlobs blobs, Steps steps, LongSupplier nanos) {
    this.set = set;
    this.blobs = blobs;
    this.steps = steps;
    this.own = set.path().resolve(TreeRules.OWN);
    this.excludes = new Excludes(set.exclude(), set.only());
    this.reader = new TreeReader(set.path(), set.path(), excludes, blobs.pace);
    this.watch = new TreeWatch(set.path(), excludes, set.settle(), nanos);
    this.snapshots = new Snapshots(set.path(), watch, new Collector(blobs));
    this.programs = new Programs(set);
    this.aside = new Aside(set.path(), steps);
    this.marks = new Marks(set.path(), own, steps);
    this.switching = new Switching(set, own, reader, blobs, marks, aside, steps);
  }

  @Override
  public FileSet set() {
    return set;
  }

  @Override
  public boolean isDue() {
    return watch.isDue();
  }

  @Override
  public boolean isSettled() {
    return watch.isSettled();
  }

  @Override
  public long dueInMs() {
    return watch.dueInMs();
  }

  @Override
  public void onChange(Runnable news) {
    watch.onChange(news);
  }

  @Override
  public boolean isWatched() {
    return watch.isComplete();
  }

  @Override
  public long overflows() {
    return watch.overflows();
  }

  /**
   * Returns when a path last changed, so that tests can wait for inotify events. See {@link
   * Settling#changedNanos}.
   */
  long changedNanos(String path) {
    watch.note();
    return watch.settling().changedNanos(path);
  }

  // ---- Publishing local files ----

  @Override
  public Manifest read() throws IOException, RefusedException {
    return snapshot().manifest();
  }

  private Snapshot snapshot() throws IOException, RefusedException {
    return snapshots.now(find(ScanDepth.CHANGED_FILES), marks.live());
  }

  @Override
  public List<Withheld> withheld() {
    return snapshots.withheld();
  }

  @Override
  public List<Withheld> omitted() {
    return omitted;
  }

  private Found find(ScanDepth depth) throws IOException, RefusedException {
    switching.end();
    found = null;
    Found now = reader.read(depth, marks.live().abandoned());
    found = now;
    switching.observe(now);
    return now;
  }

  @Override
  public void observe() throws IOException, RefusedException {
    if (watch.hasNews() && live() != 0) {
      switching.observe(reader.read(ScanDepth.CHANGED_FILES, marks.live().abandoned()));
    }
  }

  @Override
  public Manifest scan(ScanDepth depth) throws IOException, RefusedException {
    return snapshots.scan(() -> find(depth), marks::live).manifest();
  }

  @Override
  public Manifest collect(Manifest before, boolean force) throws IOException, RefusedException {
    Snapshot collected = collectLive(snapshot(), before, force);
    omitted = collected.withheld();
    return collected.manifest();
  }

  @Override
  public Manifest collectScanned(Manifest before) throws IOException, RefusedException {
    Snapshot last = snapshots.scanned(live());
    return collectLive(last == null ? snapshot() : last, before, /* force= */ false).manifest();
  }

  /** Returns the last scan if no change has been reported since; otherwise null. */
  private @Nullable Found current() {
    return watch.hasNews() ? null : found;
  }

  private Snapshot collectLive(Snapshot read, Manifest before, boolean force)
      throws IOException, RefusedException {
    aside.checkRoom();
    if (!force) {
      Collector.checkShrunk(excludes.selected(before), read.manifest());
    }
    Snapshot stored = snapshots.store(read);
    check(stored.manifest());
    checked = stored.manifest();
    return stored;
  }

  @Override
  public Manifest collect(Path from, Manifest before, boolean force)
      throws IOException, RefusedException {
    Manifest next =
        new TreeReader(from, set.path(), excludes, blobs.pace)
            .read(ScanDepth.ALL_FILES, Set.of())
            .manifest();
    if (!force) {
      Collector.checkShrunk(excludes.selected(before), next);
    }
    List<String> changed = new Collector(blobs).keep(from, next);
    if (!changed.isEmpty()) {
      throw Collector.changedWhileRead(changed.get(0));
    }
    check(next);
    return next;
  }

  /**
   * Runs the check command on a staged copy. In the live directory, a check that writes files would
   * cause edits and thus further checks.
   */
  private void check(Manifest next) throws IOException, RefusedException {
    checked = null;
    if (programs.haveCheck()) {
      stage(CANDIDATE, next);
      unstage(CANDIDATE);
    }
  }

  @Override
  public Manifest keepLive() throws IOException, RefusedException {
    Found now = find(ScanDepth.CHANGED_FILES);
    Manifest version = marks.live().manifest();
    new Collector(blobs).keepAgain(set.path(), version, now);
    return version;
  }

  // ---- Installing versions ----

  @Override
  public void stage(long version, Manifest next, IntConsumer done)
      throws IOException, RefusedException {
    boolean ready = next.equals(checked);
    checked = null;
    if (ready) {
      return; // This manifest was just collected from the live directory and checked, so nothing
              // needs
      // staging.
    }
    TreeRules.check(next.entries());
    Manifest selected = excludes.selected(next);
    TreeRules.checkLinks(selected.entries(), set.path().toString());
    TreeReader.checkNames(selected);
    Found live = current();
    if (live == null) {
      live = reader.read(ScanDepth.CHANGED_FILES, marks.live().abandoned());
    }
    live.checkReplaceable();
    switching.observe(live);
    if (version > live() && hasEdits(Manifest.of(live.entries.values()))) {
      aside.checkRoom();
    }
    blobs.checkRoom(set.path(), selected);
    switching.makeOwn();
    new Owners().check(selected, own);
    StagedTree staged = staged(version);
    try {
      staged.fill(selected, live, programs, done);
      blobs.sync();
      NativeFiles.sync(own);
    } catch (IOException | RefusedException e) {
      staged.delete();
      throw e;
    }
  }

  private StagedTree staged(long version) {
    return new StagedTree(own, version, blobs, steps);
  }

  @Override
  public void unstage(long version) throws IOException {
    staged(version).delete();
  }

  @Override
  public boolean switchTo(long version, Manifest next, Displaced.Cause cause, boolean preserveBase)
      throws IOException {
    // A switch that discards edits must scan again, to find edits that inotify did not report.
    Found last = version <= live() || !cause.merges() || marks.areBetween() ? null : current();
    found = null;
    return switching.go(new SwitchPlan(version, cause, preserveBase), next, last);
  }

  @Override
  public void preserveRolledBack(long version, Manifest rolledBack, Manifest before)
      throws IOException {
    switching.preserveRolledBack(version, rolledBack, before);
  }

  @Override
  public long resume() throws IOException {
    if (marks.areBetween()) {
      found = null;
      try {
        switching.end();
      } catch (IOException e) {
        log.warn(
            "File set {}: cannot complete the interrupted installation of a version: {}",
            set.name(),
            e.toString());
      }
    }
    return marks.live().version();
  }

  @Override
  public void acknowledge(long version, Manifest ours) throws IOException {
    Found last = current();
    found = null;
    switching.acknowledge(version, ours, last);
  }

  @Override
  public void reload() throws IOException, RefusedException {
    if (programs.haveCheck() || !set.reload().isEmpty()) {
      checkEdits();
    }
    programs.reload();
  }

  /**
   * Runs the check command on the installed version together with the local edits, because the
   * service will read both. Even without a check command, throws if a file is partly written.
   */
  private void checkEdits() throws IOException, RefusedException {
    try {
      Found passed = null;
      for (int checks = 0; ; checks++) {
        Found now = find(ScanDepth.CHANGED_FILES);
        now.tolerateStickyBits();
        Snapshot snapshot = snapshots.now(now, marks.live());
        if (!programs.haveCheck()
            || !hasEdits(Manifest.of(now.entries.values()))
            || (passed != null && !snapshots.editedBetween(passed, now))) {
          return;
        }
        if (checks == MAX_CHECKS) {
          log.warn(
              "File set {}: the files changed each time the check command ran, so the service is"
                  + " reloaded with files that may be unchecked.",
              set.name());
          return;
        }
        check(snapshots.storeWithWithheld(snapshot, now, marks.live()));
        passed = now;
      }
    } catch (RefusedException e) {
      if (e.reason() == RefusedException.Reason.SHRUNK) {
        throw e; // The file set's directory is missing.
      }
      if (programs.haveCheck() || e.reason() == RefusedException.Reason.BUSY) {
        throw new EditsRefusedException(e);
      }
      log.debug(
          "File set {}: the local edits cannot be published, but the service is reloaded anyway.",
          set.name(),
          e);
    }
  }

  private boolean hasEdits(Manifest now) throws IOException {
    return !ManifestCodec.digest(now)
        .equals(ManifestCodec.digest(excludes.selected(marks.live().manifest())));
  }

  // ---- Local state ----

  @Override
  public long live() {
    try {
      return marks.areBetween() ? 0 : marks.live().version();
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  @Override
  public List<Path> aside() {
    try {
      return aside.list();
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  @Override
  public List<Displaced> displaced() throws IOException {
    return aside.displaced();
  }

  @Override
  public boolean releaseCopiesIn(long version, Manifest proven) throws IOException {
    // During an interrupted switch, a conflict copy may still be a hard link to the live file.
    return !marks.areBetween() && aside.releaseCopiesIn(version, proven);
  }

  @Override
  public void dismiss() throws IOException {
    switching.makeOwn();
    aside.dismiss();
  }

  @Override
  public void close() {
    watch.close();
  }
}
