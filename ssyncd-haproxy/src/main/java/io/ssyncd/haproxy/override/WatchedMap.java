package io.ssyncd.haproxy.override;

import io.ssyncd.haproxy.admin.AdminSocket;
import io.ssyncd.haproxy.admin.LoadedFile;
import io.ssyncd.log.io.FieldReader;
import io.ssyncd.log.io.FieldWriter;
import io.ssyncd.session.Scope;
import java.io.IOException;
import java.time.Instant;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.function.Consumer;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;

/** One map or ACL of one HAProxy process. See {@link RuntimeState} for the methods' contracts. */
final class WatchedMap {
  /** The limit of a file, and of the output of {@code show map}. */
  static final int MAX_BYTES = 128 << 20;

  /** A map that changes during this many attempts to load a new version is edited in place. */
  private static final int MAX_NEW_VERSIONS = 3;

  /** Up to this many changed keys are saved without a new checkpoint. */
  private static final int MAX_UNSAVED_KEYS = 1000;

  final Scope scope;
  final MapCommands commands;

  /** Why changes from before the first read cannot be told from the file's entries, or empty. */
  String baselineProblem = "";

  /** Whether the file was unreadable and is taken to be empty, because HAProxy had no entries. */
  boolean assumesEmptyFile;

  boolean failed;

  private @Nullable MapFile file;
  private @Nullable MapFile previousFile;

  /** The entries as last read or written. */
  private List<MapEntry> entries = List.of();

  /** The dump that matches {@link #entries}, or null if a write has outdated it. */
  private @Nullable MapDump dump;

  /** The keys of a write that may have been interrupted. */
  private Set<String> plannedKeys = Set.of();

  /** The texts of the entries in which the end of the key is unknown. */
  private final Set<String> uncertainTexts = new HashSet<>();

  /** The keys that may not have their wanted values yet. Empty stands for the file's entries. */
  private Map<String, Optional<List<Occurrence>>> wanted = new HashMap<>();

  /** Caches {@link #entries} with {@link #wanted} applied. */
  private @Nullable List<MapEntry> wantedEntries;

  /** Whether {@link #entries} reflects {@link #wanted} as far as HAProxy accepts it. */
  private boolean written = true;

  /** The keys that may have changed since the last checkpoint, or null if one is due. */
  private @Nullable Set<String> unsavedKeys;

  private @Nullable MapWrite plan;
  private int abandonedWrites;

  /**
   * @param previousFile what the previous process had loaded, if it is known
   */
  WatchedMap(Scope scope, MapCommands commands, @Nullable MapFile previousFile) {
    this.previousFile = previousFile;
    this.scope = scope;
    this.commands = commands;
  }

  /** Returns what HAProxy loaded, or null before the first read. */
  @Nullable MapFile file() {
    return file;
  }

  Optional<MapFile> inheritableFile() {
    return Optional.ofNullable(file != null ? file : previousFile);
  }

  int size() {
    return entries.size();
  }

  /**
   * Returns whether the next dump can differ from the known entries without an operator's change.
   */
  boolean hasUnknownEntries() {
    return file == null || !plannedKeys.isEmpty();
  }

  /** Compares checksums, because a poll that keeps no output causes no garbage collection. */
  boolean isUnchanged(AdminSocket socket) throws IOException, InterruptedException {
    return dump != null && dump.isCurrent(socket, commands);
  }

  /**
   * Accepts a new dump, and reports the operators' changes.
   *
   * @param watchedSinceStart whether ssyncd has watched the process since its start
   */
  void update(
      AdminSocket socket,
      MapDump newDump,
      Instant started,
      boolean watchedSinceStart,
      Consumer<RuntimeState.Change> to)
      throws IOException, InterruptedException {
    MapFile loaded = file;
    boolean firstRead = loaded == null;
    if (loaded == null) {
      loaded = findLoadedFile(newDump, started, watchedSinceStart);
    }
    List<MapEntry> before = firstRead ? loaded.entries() : entries;
    List<MapEntry> after = loaded.place(before, parse(socket, newDump, before));
    Set<String> changed = MapFile.changedKeys(before, after);
    Map<String, List<Occurrence>> earlier = loaded.occurrences(before, changed);
    for (Map.Entry<String, List<Occurrence>> each : loaded.occurrences(after, changed).entrySet()) {
      String key = each.getKey();
      List<Occurrence> old = earlier.getOrDefault(key, List.of());
      // An interrupted write can also make the neighbours of its keys appear to have moved.
      boolean ownWrite =
          !plannedKeys.isEmpty()
              && (plannedKeys.contains(key)
                  || Occurrence.valuesOf(old).equals(Occurrence.valuesOf(each.getValue())));
      if (!ownWrite) {
        boolean writable =
            each.getValue().stream().allMatch(now -> canAdd(MapEntry.unplaced(key, now.value())));
        to.accept(
            new RuntimeState.Change(
                scope, key, loaded.valuesOf(key), old, each.getValue(), writable, firstRead));
      }
    }
    onKeysChanged(changed);
    file = loaded;
    previousFile = null;
    entries = after;
    wantedEntries = null;
    dump = newDump;
    plannedKeys = Set.of();
  }

  /** Prefers the file to the first dump, which may already include operators' changes. */
  private MapFile findLoadedFile(MapDump first, Instant started, boolean watchedSinceStart) {
    if (scope.name().startsWith("virt@")) {
      return new MapFile(List.of());
    }
    String problem;
    try {
      LoadedFile onDisk = LoadedFile.read(scope.name(), started, MAX_BYTES);
      MapFile parsed =
          previousFile != null && previousFile.isParsedFrom(onDisk.contents(), commands.acl())
              ? previousFile
              : MapFile.parse(onDisk.contents(), commands.acl());
      if (parsed != null && (!onDisk.changed() || isShown(parsed.entries(), first))) {
        return parsed;
      }
      problem =
          scope.name()
              + (parsed == null ? " has a very long line" : " has changed since HAProxy loaded it");
    } catch (IOException e) {
      assumesEmptyFile = first.size() == 0;
      problem = assumesEmptyFile ? "" : String.valueOf(e.getMessage());
    }
    baselineProblem = watchedSinceStart ? "" : problem;
    // The keys in a file have no blanks.
    return new MapFile(
        IntStream.range(0, first.size()).mapToObj(i -> split(first.text(i))).toList());
  }

  /** Gives some keys of a guessed file other values. HAProxy's entries stay as they are. */
  void correctFile(Map<String, List<String>> values) {
    MapFile corrected = Objects.requireNonNull(file).withValues(values);
    entries = corrected.place(corrected.entries(), entries);
    file = corrected;
    wantedEntries = null;
    unsavedKeys = null;
  }

  private static boolean isShown(List<MapEntry> list, MapDump dump) {
    return list.size() == dump.size()
        && IntStream.range(0, dump.size()).allMatch(i -> dump.shows(i, list.get(i)));
  }

  private MapEntry split(String text) {
    return commands.acl() ? MapEntry.unplaced(text, "") : MapKeyFinder.splitAtFirstBlank(text);
  }

  /** Returns the dump's entries, and reuses the known ones. */
  private List<MapEntry> parse(AdminSocket socket, MapDump from, List<MapEntry> known)
      throws IOException, InterruptedException {
    CommonEnds same =
        CommonEnds.of(from.size(), known.size(), (i, j) -> from.shows(i, known.get(j)));
    Map<String, MapEntry> byText = new HashMap<>();
    same.middleOf(known).forEach(each -> byText.put(from.textOf(each), each));
    List<MapEntry> contents = new ArrayList<>(known.subList(0, same.head()));
    Set<Integer> doubtful = new HashSet<>();
    for (int i = same.head(); i < from.size() - same.tail(); i++) {
      String text = from.text(i);
      MapEntry entry = byText.get(text);
      if (entry == null) {
        entry = split(text);
        uncertainTexts.remove(text);
        if (entry.value().indexOf(' ') >= 0) {
          doubtful.add(i);
        }
      }
      contents.add(entry);
    }
    contents.addAll(known.subList(known.size() - same.tail(), known.size()));
    MapKeyFinder.correct(socket, commands, contents, doubtful)
        .forEach(i -> uncertainTexts.add(from.text(i)));
    if (!uncertainTexts.isEmpty()) {
      uncertainTexts.retainAll(
          contents.stream()
              .map(from::textOf)
              .filter(uncertainTexts::contains)
              .collect(Collectors.toSet()));
    }
    return contents;
  }

  private boolean canAdd(MapEntry entry) {
    return commands.canAdd(entry)
        && (uncertainTexts.isEmpty()
            || !uncertainTexts.contains(entry.key() + " " + entry.value()));
  }

  Set<String> overriddenKeys() {
    Set<String> keys = new HashSet<>(wanted.keySet());
    keys.addAll(file == null ? Set.of() : MapFile.changedKeys(file.entries(), entries));
    return keys;
  }

  void setWanted(String key, @Nullable List<Occurrence> occurrences) {
    wanted.put(key, Optional.ofNullable(occurrences));
    wantedEntries = null;
    written = false;
  }

  boolean isOutdated() {
    if (!written && file != null) {
      List<MapEntry> merged = merge(file);
      if (CommonEnds.ofText(entries, merged).coversAll(entries, merged)) {
        onWritten(merged, /* incomplete= */ false);
      }
    }
    return !written && file != null;
  }

  private List<MapEntry> merge(MapFile loaded) {
    wantedEntries = wantedEntries != null ? wantedEntries : loaded.merge(entries, wanted);
    return wantedEntries;
  }

  private void onWritten(List<MapEntry> result, boolean incomplete) {
    onKeysChanged(wanted.keySet());
    entries = result;
    wantedEntries = null;
    written = true;
    failed = incomplete;
    // What HAProxy has refused is tried again with the next change.
    wanted = failed ? wanted : new HashMap<>();
  }

  private void onKeysChanged(Set<String> keys) {
    if (unsavedKeys != null && unsavedKeys.size() + keys.size() <= MAX_UNSAVED_KEYS) {
      unsavedKeys.addAll(keys);
    } else {
      unsavedKeys = null;
    }
  }

  void planWrite() {
    if (!written && file != null && dump != null) {
      plan = new MapWrite(commands, dump, entries, merge(file), this::canAdd);
      plannedKeys = plan.affectedKeys();
      dump = null;
    }
  }

  void write(AdminSocket socket) throws IOException, InterruptedException {
    MapWrite write = plan;
    plan = null;
    if (write != null) {
      List<MapEntry> result =
          abandonedWrites < MAX_NEW_VERSIONS && write.isCheaperAsNewVersion()
              ? write.commitNewVersion(socket)
              : write.editInPlace(socket, /* mayGiveUp= */ abandonedWrites == 0);
      plannedKeys = Set.of();
      abandonedWrites = result == null ? abandonedWrites + 1 : 0;
      if (result != null) {
        onWritten(result, write.hasFailed());
      }
    }
  }

  /** Discards a plan whose write has not started, because its dump is outdated by now. */
  void discardPlan() {
    plan = null;
  }

  boolean needsCheckpoint() {
    return unsavedKeys == null;
  }

  void encodeCheckpoint(FieldWriter to) {
    to.writeUtf8(baselineProblem)
        .writeAll(
            Objects.requireNonNull(file).entries(),
            each -> to.writeLatin1(each.key()).writeLatin1(each.value()));
    encodeKeys(MapFile.changedKeys(file.entries(), entries), to);
    unsavedKeys = new HashSet<>();
  }

  void decodeCheckpoint(FieldReader from) {
    baselineProblem = from.readUtf8();
    file = new MapFile(from.readAll(() -> MapEntry.unplaced(from.readLatin1(), from.readLatin1())));
    entries = file.entries();
    decodeKeys(from);
  }

  void encode(FieldWriter to) {
    encodeKeys(Objects.requireNonNull(unsavedKeys), to);
    to.writeAll(plannedKeys, to::writeLatin1).writeAll(uncertainTexts, to::writeLatin1);
  }

  void decode(FieldReader from) {
    decodeKeys(from);
    plannedKeys = Set.copyOf(from.readAll(from::readLatin1));
    uncertainTexts.addAll(from.readAll(from::readLatin1));
  }

  private void encodeKeys(Set<String> keys, FieldWriter to) {
    to.writeAll(
        Objects.requireNonNull(file).occurrences(entries, keys).entrySet(),
        each -> Occurrence.encode(each.getValue(), to.writeLatin1(each.getKey())));
  }

  private void decodeKeys(FieldReader from) {
    Map<String, Optional<List<Occurrence>>> saved = new LinkedHashMap<>();
    from.forEachItem(() -> saved.put(from.readLatin1(), Optional.of(Occurrence.decode(from))));
    entries = Objects.requireNonNull(file).merge(entries, saved);
  }
}
