package io.ssyncd.files.cluster;

import io.ssyncd.files.BlobStore;
import io.ssyncd.files.DirectoryAccess;
import io.ssyncd.files.FileSet;
import io.ssyncd.files.FileSetRefusedException;
import io.ssyncd.files.FileSetRefusedException.RefusalReason;
import io.ssyncd.files.Hash;
import io.ssyncd.files.LocalEditHistory;
import io.ssyncd.files.LocalFileSetDirectory;
import io.ssyncd.files.Manifest;
import io.ssyncd.files.OverwrittenLocalEdit;
import io.ssyncd.files.ReloadBlockedByLocalEditsException;
import io.ssyncd.files.ScanDepth;
import io.ssyncd.files.ThreeWayMerge;
import io.ssyncd.files.TreeEntry;
import io.ssyncd.files.UnpublishablePath;
import java.io.IOException;
import java.io.InputStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collection;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.function.BooleanSupplier;
import java.util.function.IntConsumer;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * Simulates a host's file set in memory. The files survive daemon restarts, and each daemon run
 * accesses them through its own {@link Process}. A file with the text {@code refuse NAME} fails the
 * check command on host NAME. A file with {@code crash NAME} fails the reload on that host.
 */
final class FakeHost {
  static final String CHECK_FAILED = "check: the program exited with code 1: ";

  final String name;

  /** The contents of the files in the live directory, by path. */
  final SortedMap<String, String> live = new TreeMap<>();

  /** The file contents that the simulated service loaded at its last successful reload, by path. */
  SortedMap<String, String> service = new TreeMap<>();

  final List<Map<String, String>> conflictCopies = new ArrayList<>();
  private final Map<OverwrittenLocalEdit, String> displaced = new LinkedHashMap<>();

  /** The paths that this host reports as excluded from publishing. */
  volatile List<UnpublishablePath> withheld = List.of();

  volatile RefusalReason scanRefusalReason = RefusalReason.UNSAFE;

  /** If set, staging a version fails with this exception. */
  volatile @Nullable FileSetRefusedException stagingRefusal;

  /** Whether staging fails with an I/O error. */
  volatile boolean diskFull;

  final Map<Hash, byte[]> blobs = new HashMap<>();
  private final List<String> reloads;
  private long version;
  private Manifest appliedManifest = Manifest.EMPTY;
  private @Nullable Manifest journal;
  private long journalVersion;
  private final Map<String, String> journalTexts = new TreeMap<>();
  private boolean edited = true;
  private boolean immutable;
  private boolean copying;
  private String rejectedContent = "";
  private String scanFailure = "";
  private @Nullable Process process;
  private @Nullable String crashOperation;
  private boolean died;

  /** Creates a host that appends its name to {@code reloads} each time its service reloads. */
  FakeHost(String name, List<String> reloads) {
    this.name = name;
    this.reloads = reloads;
  }

  synchronized void edit(String path, String text) {
    live.put(path, text);
    edited = true;
    // As on a real disk, an edit made during an interrupted version switch becomes a conflict copy.
    if (journal != null) {
      conflictCopies.add(new TreeMap<>(Map.of(path, text)));
    }
  }

  synchronized void delete(String path) {
    live.remove(path);
    edited = true;
  }

  synchronized SortedMap<String, String> liveFiles() {
    return new TreeMap<>(live);
  }

  synchronized SortedMap<String, String> filesLoadedByService() {
    return new TreeMap<>(service);
  }

  synchronized long version() {
    return version;
  }

  /** Returns the contents of all live files, conflict copies and blobs on this host. */
  synchronized Set<String> allStoredContents() {
    Set<String> texts = new HashSet<>(live.values());
    conflictCopies.forEach(some -> texts.addAll(some.values()));
    blobs.values().forEach(bytes -> texts.add(new String(bytes, StandardCharsets.UTF_8)));
    return texts;
  }

  /**
   * Schedules a daemon crash during the named operation: stage, switch, acknowledge, reload or
   * collect. Null cancels the crash.
   */
  synchronized void scheduleCrashAt(@Nullable String operation) {
    crashOperation = operation;
  }

  /** Returns whether the crash scheduled with {@link #scheduleCrashAt} has occurred. */
  synchronized boolean isDead() {
    return died;
  }

  /** Sets whether attempts to apply a version to the live directory fail with an I/O error. */
  synchronized void setImmutable(boolean enabled) {
    immutable = enabled;
  }

  /** Sets whether a user is still copying files into the live directory. */
  synchronized void setCopyInProgress(boolean enabled) {
    copying = enabled;
    edited = true;
  }

  /** Makes the check command reject files with the given content, as an upgraded service might. */
  synchronized void rejectInCheck(String text) {
    rejectedContent = text;
  }

  /**
   * Makes scans of the live directory fail with the given message. An empty message lets scans
   * succeed again.
   */
  synchronized void setScanFailure(String why) {
    scanFailure = why;
    edited = true;
  }

  /** Deletes all files and state, as if the disk had been replaced. */
  synchronized void wipeDisk() {
    live.clear();
    blobs.clear();
    conflictCopies.clear();
    displaced.clear();
    appliedManifest = Manifest.EMPTY;
    service = new TreeMap<>();
    version = 0;
    journal = null;
  }

  /** Deletes all blobs but keeps the live directory, as if the data directory had been lost. */
  synchronized void deleteBlobs() {
    blobs.clear();
  }

  /** Deletes the blob with the given content. */
  synchronized void deleteBlob(String text) {
    blobs.remove(Hash.of(text.getBytes(StandardCharsets.UTF_8)));
  }

  /** Corrupts all blobs but leaves the live directory intact. */
  synchronized void corruptBlobs() {
    blobs.replaceAll((hash, bytes) -> new byte[] {1});
  }

  /**
   * Simulates a daemon start. Kills the previous process and completes any version switch that it
   * left unfinished.
   */
  synchronized Process start(FileSet set) {
    if (process != null) {
      process.dead = true;
    }
    if (journal != null) {
      apply(journal, journalVersion);
    }
    edited = true;
    died = false;
    process = new Process(set);
    return process;
  }

  private void apply(Manifest next, long number) {
    live.clear();
    live.putAll(journalTexts);
    version = number;
    appliedManifest = next;
    journal = null;
  }

  static Manifest manifest(SortedMap<String, String> files) {
    List<TreeEntry> entries = new ArrayList<>();
    files.forEach(
        (path, text) -> {
          byte[] bytes = text.getBytes(StandardCharsets.UTF_8);
          entries.add(
              new TreeEntry(
                  path,
                  TreeEntry.Type.FILE,
                  0644,
                  "root",
                  "root",
                  0,
                  bytes.length,
                  Hash.of(bytes),
                  null));
        });
    return new Manifest(entries);
  }

  /**
   * The live directory and blob store as seen by one run of the daemon. Most operations fail after
   * the simulated process has died.
   */
  final class Process implements LocalFileSetDirectory, BlobStore {
    private FileSet set;
    private final Map<Long, Manifest> staged = new HashMap<>();
    private final LocalEditHistory history = new LocalEditHistory();
    private volatile boolean dead;

    Process(FileSet set) {
      this.set = set;
    }

    /** Reopens this process's view of the files with a new file set configuration. */
    Process reopenWith(FileSet next) {
      set = next;
      dead = false;
      return this;
    }

    @Override
    public Optional<DirectoryAccess> readTopDirectoryAccess() {
      return Optional.empty();
    }

    @Override
    public void restrictTopDirectory(DirectoryAccess original) {
      throw new AssertionError("the simulated directory has no permissions");
    }

    private void checkAlive() {
      if (dead) {
        throw new IllegalStateException(name + " has died");
      }
    }

    private void crashIfScheduled(String operation) {
      checkAlive();
      if (operation.equals(crashOperation)) {
        crashOperation = null;
        died = true;
        dead = true;
        checkAlive();
      }
    }

    private void runCheckCommand(Manifest tree) throws FileSetRefusedException {
      for (TreeEntry entry : tree.entries()) {
        byte[] bytes = blobs.get(Objects.requireNonNull(entry.hash()));
        String text = new String(bytes, StandardCharsets.UTF_8);
        if (text.equals("refuse " + name) || text.equals(rejectedContent)) {
          throw new FileSetRefusedException(
              RefusalReason.CHECK, CHECK_FAILED + entry.path() + " is bad");
        }
      }
    }

    @Override
    public FileSet fileSetConfig() {
      return set;
    }

    @Override
    public boolean isScanDue() {
      synchronized (FakeHost.this) {
        return edited;
      }
    }

    @Override
    public boolean haveFilesStoppedChanging() {
      synchronized (FakeHost.this) {
        return !copying;
      }
    }

    @Override
    public Manifest readManifestOfLiveDirectory() {
      synchronized (FakeHost.this) {
        checkAlive();
        return manifest(live);
      }
    }

    @Override
    public long millisUntilScanDue() {
      return Long.MAX_VALUE;
    }

    @Override
    public void throttleCpuAndDiskWhile(BooleanSupplier traffic) {}

    @Override
    public void setFileChangeListener(Runnable listener) {}

    @Override
    public boolean receivesFileChangeEvents() {
      return true;
    }

    @Override
    public long fileEventQueueOverflowCount() {
      return 0;
    }

    @Override
    public Manifest scan(ScanDepth depth) throws FileSetRefusedException {
      synchronized (FakeHost.this) {
        checkAlive();
        edited = false;
        if (!scanFailure.isEmpty()) {
          throw new FileSetRefusedException(scanRefusalReason, scanFailure);
        }
        return manifest(live);
      }
    }

    @Override
    public Manifest prepareFilesForPublishing(Manifest before, boolean force)
        throws FileSetRefusedException {
      synchronized (FakeHost.this) {
        Manifest tree = manifest(live);
        if (!force && tree.entries().size() * 2 < before.entries().size()) {
          throw new FileSetRefusedException(RefusalReason.SHRUNK, "more than half is gone");
        }
        live.values().forEach(text -> addBlob(text.getBytes(StandardCharsets.UTF_8)));
        crashIfScheduled("collect");
        runCheckCommand(tree);
        return tree;
      }
    }

    @Override
    public Manifest prepareFilesForPublishing(Path from, Manifest before, boolean force) {
      throw new UnsupportedOperationException();
    }

    private void addBlob(byte[] bytes) {
      blobs.put(Hash.of(bytes), bytes);
    }

    @Override
    public Manifest copyInstalledVersionToBlobStore() {
      synchronized (FakeHost.this) {
        checkAlive();
        live.values().forEach(text -> addBlob(text.getBytes(StandardCharsets.UTF_8)));
        return appliedManifest;
      }
    }

    @Override
    public List<Hash> findMissing(Collection<Hash> some) {
      return some.stream().filter(hash -> !has(hash)).toList();
    }

    @Override
    public void stageAndCheckVersion(long number, Manifest next, IntConsumer done)
        throws IOException, FileSetRefusedException {
      synchronized (FakeHost.this) {
        crashIfScheduled("stage");
        FileSetRefusedException refusal = stagingRefusal;
        if (refusal != null) {
          throw refusal;
        }
        if (diskFull) {
          throw new IOException("No space left on device");
        }
        if (!findMissing(next.contentHashes()).isEmpty()) {
          throw new IOException("contents are missing");
        }
        runCheckCommand(next);
        staged.put(number, next);
      }
    }

    @Override
    public boolean installVersion(
        long number, Manifest next, OverwrittenLocalEdit.OverwriteCause cause, boolean preserveBase)
        throws IOException {
      synchronized (FakeHost.this) {
        checkAlive();
        if (immutable) {
          throw new IOException("not permitted");
        }
        if (!next.equals(staged.get(number))) {
          throw new IllegalStateException("version " + number + " was not staged");
        }
        Map<String, TreeEntry> base = appliedManifest.byPath();
        Map<String, TreeEntry> local = manifest(live).byPath();
        history.recordLocalEditsAndDeletions(base, local);
        Manifest merged =
            cause.keepsNonConflictingLocalEdits() && version != 0
                ? ThreeWayMerge.mergeTrees(base, local, next.byPath(), history)
                : next;
        journalTexts.clear();
        for (TreeEntry entry : merged.entries()) {
          journalTexts.put(
              entry.path(),
              entry.equalsIgnoringTime(local.get(entry.path()))
                  ? live.get(entry.path())
                  : new String(blobs.get(entry.hash()), StandardCharsets.UTF_8));
        }
        Map<String, String> edits = new TreeMap<>(live);
        edits.entrySet().removeAll(journalTexts.entrySet());
        edits
            .keySet()
            .removeIf(path -> !preserveBase && local.get(path).equalsIgnoringTime(base.get(path)));
        edits.forEach(
            (path, text) ->
                displaced.put(
                    new OverwrittenLocalEdit(
                        path,
                        "aside/" + conflictCopies.size() + "/" + path,
                        cause,
                        version,
                        number,
                        ""),
                    text));
        if (!edits.isEmpty()) {
          conflictCopies.add(edits);
        }
        journal = next;
        journalVersion = number;
        crashIfScheduled("switch");
        apply(next, number);
        return !edits.isEmpty();
      }
    }

    @Override
    public void saveRolledBackChangesAsConflictCopies(
        long number, Manifest rolledBack, Manifest before) {
      synchronized (FakeHost.this) {
        checkAlive();
        for (TreeEntry entry : rolledBack.entries()) {
          String path = entry.path();
          byte[] bytes = blobs.get(entry.hash());
          String text = bytes == null ? null : new String(bytes, StandardCharsets.UTF_8);
          if (text != null
              && !before.entries().contains(entry)
              && !text.equals(live.get(path))
              && displaced.entrySet().stream()
                  .noneMatch(
                      copy -> copy.getKey().path().equals(path) && copy.getValue().equals(text))) {
            String copy = "aside/" + conflictCopies.size() + "/" + path;
            displaced.put(
                new OverwrittenLocalEdit(
                    path,
                    copy,
                    OverwrittenLocalEdit.OverwriteCause.ROLLED_BACK,
                    number,
                    version,
                    ""),
                text);
            conflictCopies.add(Map.of(path, text));
          }
        }
      }
    }

    @Override
    public long resumeInterruptedInstall() {
      return installedVersion();
    }

    @Override
    public void recordLocalEditsInHistory() {}

    @Override
    public void bindToCluster(Supplier<Optional<String>> identity, BooleanSupplier fromBackup) {}

    @Override
    public void checkProposedVersionWithService(Manifest next) {}

    @Override
    public Manifest prepareScannedFilesForPublishing(Manifest previousVersion)
        throws IOException, FileSetRefusedException {
      return prepareFilesForPublishing(previousVersion, false);
    }

    @Override
    public List<UnpublishablePath> pathsOmittedFromLastPublish() {
      return List.of();
    }

    @Override
    public List<UnpublishablePath> pathsWithheldFromPublishing() {
      return withheld;
    }

    @Override
    public List<OverwrittenLocalEdit> listOverwrittenLocalEdits() {
      synchronized (FakeHost.this) {
        return List.copyOf(displaced.keySet());
      }
    }

    @Override
    public boolean deleteRedundantConflictCopies(long number, Manifest proven) {
      synchronized (FakeHost.this) {
        displaced
            .entrySet()
            .removeIf(
                copy ->
                    number >= copy.getKey().previousVersion()
                        && proven
                            .entries()
                            .containsAll(
                                manifest(
                                        new TreeMap<>(
                                            Map.of(copy.getKey().path(), copy.getValue())))
                                    .entries()));
        return true;
      }
    }

    @Override
    public void dismissConflictCopies() {
      synchronized (FakeHost.this) {
        displaced.clear();
      }
    }

    @Override
    public void markPublishedVersionAsInstalled(long number, Manifest ours) {
      synchronized (FakeHost.this) {
        crashIfScheduled("acknowledge");
        version = number;
        appliedManifest = ours;
      }
    }

    @Override
    public void discardStagedVersion(long number) {
      checkAlive();
      staged.remove(number);
    }

    @Override
    public void runReloadCommand() throws IOException, FileSetRefusedException {
      synchronized (FakeHost.this) {
        crashIfScheduled("reload");
        if (!manifest(live).equals(appliedManifest) && live.containsValue("refuse " + name)) {
          throw new ReloadBlockedByLocalEditsException(
              new FileSetRefusedException(RefusalReason.CHECK, "an edit is bad"));
        }
        reloads.add(name);
        for (Map.Entry<String, String> file : live.entrySet()) {
          if (file.getValue().equals("crash " + name)) {
            throw new FileSetRefusedException(RefusalReason.RELOAD, file.getKey() + " is bad");
          }
        }
        service = new TreeMap<>(live);
      }
    }

    @Override
    public long installedVersion() {
      synchronized (FakeHost.this) {
        checkAlive();
        return version;
      }
    }

    @Override
    public List<Path> conflictDirectories() {
      synchronized (FakeHost.this) {
        return conflictCopies.stream().map(each -> Path.of("aside", name)).toList();
      }
    }

    @Override
    public void close() {
      dead = true;
    }

    @Override
    public void markUnverified(Collection<Hash> some) {
      synchronized (FakeHost.this) {
        some.forEach(
            hash ->
                blobs.computeIfPresent(
                    hash, (storedHash, bytes) -> Hash.of(bytes).equals(storedHash) ? bytes : null));
      }
    }

    @Override
    public BlobBatch newBatch() {
      List<byte[]> received = new ArrayList<>();
      return new BlobBatch() {
        @Override
        public void put(Hash expectedHash, InputStream from) throws IOException {
          byte[] bytes = from.readAllBytes();
          if (!Hash.of(bytes).equals(expectedHash)) {
            throw new IOException("not what was promised");
          }
          received.add(bytes);
        }

        @Override
        public void close() {
          synchronized (FakeHost.this) {
            checkAlive();
            received.forEach(Process.this::addBlob);
          }
        }
      };
    }

    @Override
    public byte[] read(Hash hash, long offset, int maxBytes) throws IOException {
      synchronized (FakeHost.this) {
        byte[] bytes = blobs.get(hash);
        if (bytes == null) {
          throw new IOException("it is not here");
        }
        int from = (int) Math.min(offset, bytes.length);
        return Arrays.copyOfRange(bytes, from, Math.min(bytes.length, from + maxBytes));
      }
    }

    @Override
    public long size(Hash hash) {
      synchronized (FakeHost.this) {
        byte[] bytes = blobs.get(hash);
        return bytes == null ? -1 : bytes.length;
      }
    }

    @Override
    public void retainOnly(Collection<Hash> named) {
      synchronized (FakeHost.this) {
        checkAlive();
        blobs.keySet().retainAll(named);
      }
    }
  }

  static List<String> newReloadLog() {
    return new CopyOnWriteArrayList<>();
  }
}
