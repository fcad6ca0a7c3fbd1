package io.ssyncd.daemon.files;

import io.ssyncd.files.ConflictDismissalResult;
import io.ssyncd.files.FileSet;
import io.ssyncd.files.FileSetStatus;
import io.ssyncd.files.FileSetVersion;
import io.ssyncd.files.FileSets;
import io.ssyncd.files.Hash;
import io.ssyncd.files.Manifest;
import io.ssyncd.files.TreeEntry;
import io.ssyncd.files.UnpublishablePath;
import io.ssyncd.node.Warning;
import java.io.FileNotFoundException;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.Nullable;

/**
 * A fake service with one in-memory file set. Returns the values that a test has set and records
 * the calls it receives.
 */
final class FakeFileSets implements FileSets {
  List<ConflictDismissalResult> dismissals = List.of();
  static final Hash MANIFEST = Hash.of(new byte[0]);

  FileSet set;
  @Nullable FileSetVersion current;
  @Nullable FileSetVersion pendingVersion;
  List<FileSetStatus.MemberCopyStatus> members = new ArrayList<>();
  final List<FileSetVersion> history = new ArrayList<>();
  final Map<String, Manifest> trees = new HashMap<>();
  final Map<Hash, byte[]> contents = new HashMap<>();
  final SortedMap<String, Long> counters = new TreeMap<>();
  final List<String> receivedCalls = new ArrayList<>();

  /** The future that publish and restore calls return. */
  CompletableFuture<FileSetVersion> nextResult = new CompletableFuture<>();

  FakeFileSets(Path path) {
    set =
        new FileSet(
            "web",
            path,
            List.of(),
            List.of(),
            List.of(),
            true,
            List.of(),
            Duration.ZERO,
            10,
            List.of());
  }

  static FileSetVersion version(
      long number, long base, FileSetVersion.RolloutState state, @Nullable String why) {
    return new FileSetVersion(
        number, base, MANIFEST, "lb1", "a note", 1_767_225_600_000L, state, why);
  }

  /** Returns a manifest entry for a file and stores the file's content for later reads. */
  TreeEntry file(String path, int mode, String text) {
    return file(path, mode, text.getBytes(StandardCharsets.UTF_8));
  }

  TreeEntry file(String path, int mode, byte[] bytes) {
    Hash hash = Hash.of(bytes);
    contents.put(hash, bytes);
    return new TreeEntry(
        path, TreeEntry.Type.FILE, mode, "root", "root", 0, bytes.length, hash, null);
  }

  static TreeEntry directory(String path, int mode) {
    return new TreeEntry(path, TreeEntry.Type.DIRECTORY, mode, "root", "root", 0, 0, null, null);
  }

  @Override
  public List<FileSetStatus> status() {
    return List.of(new FileSetStatus(set, current, pendingVersion, members));
  }

  @Override
  public CompletableFuture<FileSetStatus> rescanOnReachableMembers(String name) {
    receivedCalls.add("verify " + name);
    return CompletableFuture.completedFuture(status().get(0));
  }

  @Override
  public List<FileSetVersion> history(String name) {
    return history;
  }

  @Override
  public CompletableFuture<FileSetVersion> publish(
      String name, Optional<Path> from, String note, boolean dryRun, boolean force) {
    receivedCalls.add("publish " + name + " " + from + " " + note + " " + dryRun + " " + force);
    return nextResult;
  }

  @Override
  public CompletableFuture<FileSetVersion> republishEarlierVersion(String name, long version) {
    receivedCalls.add("restore " + name + " " + version);
    return nextResult;
  }

  @Override
  public CompletableFuture<FileSetVersion> installLastLocallyStoredVersion(String name) {
    receivedCalls.add("last known " + name);
    return nextResult;
  }

  @Override
  public CompletableFuture<Manifest> manifest(String name, String of) {
    return CompletableFuture.completedFuture(trees.getOrDefault(of, Manifest.EMPTY));
  }

  @Override
  public byte[] readFileContent(String name, Hash hash, int most) throws IOException {
    byte[] bytes = contents.get(hash);
    if (bytes == null) {
      throw new FileNotFoundException(hash.toString());
    }
    return Arrays.copyOf(bytes, Math.min(most, bytes.length));
  }

  @Override
  public List<Warning> warnings() {
    return List.of();
  }

  @Override
  public SortedMap<String, Long> counters() {
    return counters;
  }

  @Override
  public void reconfigure(FileSet next) {
    set = next;
  }

  @Override
  public void close() {}

  @Override
  public CompletableFuture<List<ConflictDismissalResult>> dismissConflictCopies(String set) {
    return CompletableFuture.completedFuture(dismissals);
  }

  @Override
  public SortedMap<String, List<UnpublishablePath>> unpublishablePaths() {
    return new TreeMap<>();
  }

  @Override
  public SortedMap<String, Integer> conflictCopyCounts() {
    return new TreeMap<>();
  }
}
