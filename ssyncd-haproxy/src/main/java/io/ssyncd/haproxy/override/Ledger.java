package io.ssyncd.haproxy.override;

import io.ssyncd.session.Scope;
import java.io.IOException;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * What the current HAProxy process has made of each override of one kind. An entry is saved before
 * it is written to HAProxy, so a restarted daemon can always restore the base. Not thread-safe.
 */
final class Ledger {
  private static final Logger log = LoggerFactory.getLogger(Ledger.class);

  private final StartFile file;
  private final Map<Scope, Map<String, Applied>> entries = new TreeMap<>();

  /** The entries of earlier processes, until all overrides have been judged for this one. */
  private final Map<Scope, Map<String, Applied>> earlier = new TreeMap<>();

  /** Why HAProxy has not accepted an entry. */
  private final Map<Scope, Map<String, String>> failures = new TreeMap<>();

  private String process = "";
  private boolean hasFile;
  private boolean lost;
  private boolean hasLinesOfEarlierProcesses;
  private boolean mustReplaceFile = true;
  private @Nullable String problem;

  Ledger(StartFile file) {
    this.file = file;
  }

  void load() {
    try {
      hasFile = file.read(new Replay());
    } catch (IOException e) {
      hasFile = true;
      log.warn("The rest of {} is ignored, because {}.", file.path(), e.getMessage());
    }
    file.discardUnsavedLines();
  }

  private final class Replay implements StartFile.Reader {
    @Override
    public void onProcess(String started) {
      turnTo(started);
    }

    @Override
    public void onPut(Applied entry) {
      put(entry);
    }

    @Override
    public void onWritten(Scope scope, String key) {
      Optional.ofNullable(get(scope, key)).ifPresent(Ledger.this::onWritten);
    }

    @Override
    public void onDrop(Scope scope, String key) {
      Optional.ofNullable(get(scope, key))
          .or(() -> Optional.ofNullable(getEarlier(scope, key)))
          .ifPresent(Ledger.this::remove);
    }
  }

  /** Identifies the process that the entries describe. */
  String process() {
    return process;
  }

  /** Returns false if the start script cannot have applied anything. */
  boolean hasFile() {
    return hasFile;
  }

  /** Returns whether the process may have overrides from a data directory that is gone. */
  boolean wasLost() {
    return lost;
  }

  boolean isEmpty() {
    return entries.isEmpty() && earlier.isEmpty();
  }

  /** Begins the entries of a new process. */
  void turnTo(String started) {
    entries.forEach(
        (scope, its) -> earlier.computeIfAbsent(scope, unused -> new HashMap<>()).putAll(its));
    entries.clear();
    failures.clear();
    lost = false;
    process = started;
    file.addProcess(started);
  }

  /** Accepts the start script's report of what it has applied. */
  void addRestored(String report) throws IOException {
    lost = !hasFile;
    file.parse(report, new Replay());
  }

  /** Call when all overrides have been judged. */
  void forgetEarlierProcesses() {
    for (Map<String, Applied> its : earlier.values()) {
      its.values().stream()
          .filter(each -> get(each.scope(), each.key()) == null)
          .forEach(file::addDrop);
    }
    hasLinesOfEarlierProcesses |= !earlier.isEmpty();
    earlier.clear();
    lost = false;
  }

  Set<Scope> scopes() {
    return entries.keySet();
  }

  /** Returns a view. */
  Map<String, Applied> entriesOf(Scope scope) {
    return entries.getOrDefault(scope, Map.of());
  }

  @Nullable Applied get(Scope scope, String key) {
    return entriesOf(scope).get(key);
  }

  @Nullable Applied getEarlier(Scope scope, String key) {
    return earlier.getOrDefault(scope, Map.of()).get(key);
  }

  void put(Applied entry) {
    store(entry);
    file.addPut(entry);
  }

  private void store(Applied entry) {
    entries.computeIfAbsent(entry.scope(), unused -> new LinkedHashMap<>()).put(entry.key(), entry);
    removeFrom(failures, entry);
  }

  void remove(Applied entry) {
    removeFrom(entries, entry);
    removeFrom(earlier, entry);
    removeFrom(failures, entry);
    file.addDrop(entry);
  }

  private static <T> void removeFrom(Map<Scope, Map<String, T>> all, Applied entry) {
    all.computeIfPresent(
        entry.scope(),
        (scope, its) -> its.remove(entry.key()) != null && its.isEmpty() ? null : its);
  }

  void onWritten(Applied entry) {
    if (entry.changeId() == Applied.WITHDRAWN) {
      remove(entry);
    } else {
      store(entry.with(entry.status(), /* isWritten= */ true));
      file.addWritten(entry);
    }
  }

  /**
   * @param failure empty if HAProxy has accepted the entry, and otherwise a reason without secrets
   */
  void onAttempted(Applied entry, String failure) {
    if (failure.isEmpty()) {
      onWritten(entry);
    } else {
      failures.computeIfAbsent(entry.scope(), unused -> new TreeMap<>()).put(entry.key(), failure);
    }
  }

  /** Returns a view. */
  Map<Scope, Map<String, String>> failures() {
    return failures;
  }

  /** Makes the next {@link #save} erase the lines of dropped entries. */
  void requestCompaction() {
    mustReplaceFile = true;
  }

  /** Like {@link #requestCompaction}, if that pays. Call only when no client waits. */
  void compactIfWasteful() {
    mustReplaceFile |= hasLinesOfEarlierProcesses || file.isWasteful();
  }

  /** A failure only sets {@link #problem}, because HAProxy must get the overrides regardless. */
  void save() {
    try {
      if (!hasFile && isEmpty()) {
        file.discardUnsavedLines();
      } else if (mustReplaceFile || (isEmpty() && file.isLarge())) {
        file.discardUnsavedLines();
        earlier.values().forEach(its -> its.values().forEach(file::addPut));
        file.addProcess(process);
        entries.values().forEach(its -> its.values().forEach(file::addPut));
        file.replace();
        hasFile = true;
        mustReplaceFile = false;
        hasLinesOfEarlierProcesses = false;
        problem = null;
      } else if (file.hasUnsavedLines()) {
        file.append();
      }
    } catch (IOException e) {
      onSaveFailed(e);
    }
  }

  /** See {@link StartFile#sync}. */
  void sync() {
    try {
      file.sync();
    } catch (IOException e) {
      onSaveFailed(e);
    }
  }

  private void onSaveFailed(IOException cause) {
    mustReplaceFile = true;
    problem = file.path() + " cannot be saved (" + cause + ")";
  }

  /** Returns why the last save has failed, or null. */
  @Nullable String problem() {
    return problem;
  }
}
