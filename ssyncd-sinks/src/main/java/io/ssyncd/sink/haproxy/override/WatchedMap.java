package io.ssyncd.sink.haproxy.override;

import io.ssyncd.session.Scope;
import io.ssyncd.source.haproxy.AdminSocket;
import io.ssyncd.source.haproxy.LoadedFile;
import java.io.IOException;
import java.time.Instant;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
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

  final Scope scope;
  final MapCommands commands;

  /** Why changes from before the first read cannot be told from the file's entries, or empty. */
  String baselineProblem = "";

  boolean failed;

  private @Nullable MapFile file;

  /** The entries as last read or written. */
  private List<MapEntry> entries = List.of();

  /** The dump that matches {@link #entries}, or null if a write has outdated it. */
  private @Nullable MapDump dump;

  /** The keys of a write that may have been interrupted. */
  private Set<String> plannedKeys = Set.of();

  /** The texts of the entries in which the end of the key is unknown. */
  private final Set<String> uncertainTexts = new HashSet<>();

  private Map<String, List<Occurrence>> wanted = Map.of();

  /** Whether {@link #entries} reflects {@link #wanted} as far as HAProxy accepts it. */
  private boolean written;

  private @Nullable MapWrite plan;
  private int abandonedVersions;

  WatchedMap(Scope scope, MapCommands commands) {
    this.scope = scope;
    this.commands = commands;
  }

  /** Returns what HAProxy loaded, or null before the first read. */
  @Nullable MapFile file() {
    return file;
  }

  int size() {
    return entries.size();
  }

  boolean matches(String output) {
    return dump != null && dump.output().equals(output);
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
    written &= changed.isEmpty();
    file = loaded;
    entries = after;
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
      MapFile parsed = MapFile.parse(onDisk.contents(), commands.acl());
      if (parsed != null && (!onDisk.changed() || isShown(parsed.entries(), first))) {
        return parsed;
      }
      problem =
          scope.name()
              + (parsed == null ? " has a very long line" : " has changed since HAProxy loaded it");
    } catch (IOException e) {
      problem = first.size() == 0 ? "" : String.valueOf(e.getMessage());
    }
    baselineProblem = watchedSinceStart ? "" : problem;
    // The keys in a file have no blanks.
    return new MapFile(
        IntStream.range(0, first.size()).mapToObj(i -> split(first.text(i))).toList());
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

  /** Returns whether the map must be written. */
  boolean setWanted(Map<String, List<Occurrence>> overrides) {
    written &= overrides.equals(wanted);
    wanted = overrides;
    if (!written && file != null) {
      List<MapEntry> merged = file.merge(wanted);
      if (CommonEnds.ofText(entries, merged).coversAll(entries, merged)) {
        entries = merged;
        written = true;
        failed = false;
      }
    }
    return !written && file != null;
  }

  void planWrite() {
    if (!written && file != null && dump != null) {
      plan = new MapWrite(commands, dump, entries, file.merge(wanted), this::canAdd);
      plannedKeys = plan.affectedKeys();
      dump = null;
    }
  }

  void write(AdminSocket socket) throws IOException, InterruptedException {
    MapWrite write = plan;
    plan = null;
    if (write != null) {
      List<MapEntry> result =
          abandonedVersions < MAX_NEW_VERSIONS && write.isCheaperAsNewVersion()
              ? write.commitNewVersion(socket)
              : write.editInPlace(socket);
      plannedKeys = Set.of();
      abandonedVersions = result == null ? abandonedVersions + 1 : 0;
      if (result != null) {
        entries = result;
        written = true;
        failed = write.hasFailed();
      }
    }
  }

  /** Discards a plan whose write has not started, because its dump is outdated by now. */
  void discardPlan() {
    plan = null;
  }

  void encodeBaseline(Encoder to) {
    to.putName(baselineProblem)
        .putAll(
            Objects.requireNonNull(file).entries(),
            each -> to.putText(each.key()).putText(each.value()));
  }

  void decodeBaseline(Decoder from) {
    baselineProblem = from.getName();
    file = new MapFile(from.getAll(() -> MapEntry.unplaced(from.getText(), from.getText())));
  }

  void encode(Encoder to) {
    MapFile loaded = Objects.requireNonNull(file);
    to.putAll(
        loaded.occurrences(entries, MapFile.changedKeys(loaded.entries(), entries)).entrySet(),
        each -> Occurrence.encode(each.getValue(), to.putText(each.getKey())));
    to.putAll(plannedKeys, to::putText).putAll(uncertainTexts, to::putText);
  }

  void decode(Decoder from) {
    Map<String, List<Occurrence>> differences = new HashMap<>();
    from.forEachItem(() -> differences.put(from.getText(), Occurrence.decode(from)));
    entries = Objects.requireNonNull(file).merge(differences);
    plannedKeys = Set.copyOf(from.getAll(from::getText));
    uncertainTexts.addAll(from.getAll(from::getText));
  }
}
