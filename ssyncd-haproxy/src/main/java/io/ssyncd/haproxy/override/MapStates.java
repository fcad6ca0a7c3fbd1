package io.ssyncd.haproxy.override;

import io.ssyncd.haproxy.admin.AdminSocket;
import io.ssyncd.haproxy.override.MapListing.Listed;
import io.ssyncd.log.io.FieldReader;
import io.ssyncd.log.io.FieldWriter;
import io.ssyncd.node.Readiness;
import io.ssyncd.node.runtime.MemberRuntime;
import io.ssyncd.node.warning.HaproxyWarning;
import io.ssyncd.session.Kind;
import io.ssyncd.session.Scope;
import io.ssyncd.source.nft.MapGlobs;
import io.ssyncd.source.readiness.Findings;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.function.BiConsumer;
import java.util.function.Consumer;
import java.util.function.Predicate;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/**
 * The selected maps and ACLs of one HAProxy process, and the schedule for reading them.
 *
 * <p>A change is found within 0.5 s, or 0.25 s for every 100,000 selected entries if that is
 * longer. A change that keeps the number of entries, such as {@code set map}, takes 2 s for every
 * 100,000. So does any change to a file that HAProxy {@linkplain MapListing omits from its lists}.
 */
final class MapStates implements RuntimeState {
  /** The limit of all selected maps together. */
  static final int MAX_ENTRIES = 1_500_000;

  /**
   * The pause between two dumps, per entry. Listing an entry takes about 0.3 microseconds, so dumps
   * use 1.5% of a core.
   */
  private static final long PAUSE_NANOS_PER_ENTRY = 19_000;

  /** A map whose version or entry count has changed is read this many times sooner. */
  private static final int SPEED_UP = 8;

  private static final int MAX_READ_ATTEMPTS = 4;
  private static final Duration OVERSIZED_PAUSE = Duration.ofMinutes(1);

  private record LastRead(Listed listed, long nanos) {}

  private final MemberRuntime runtime;
  private final MapGlobs selection;
  private final MapListing listing;
  private final boolean watchedSinceStart;
  private final SortedMap<Scope, WatchedMap> maps = new TreeMap<>();
  private final Map<Scope, LastRead> lastReads = new HashMap<>();
  private final Set<Scope> oversized = new TreeSet<>();
  private int version;
  private boolean hasRead;
  private long startedMs;

  /**
   * Whether this process or its successor awaits its overrides. No file is read for its history
   * then.
   */
  private boolean mayHoldClients = true;

  private final Map<Scope, MapFileHistory> histories = new HashMap<>();

  /** The files of the previous process, until the first read. Most have not changed. */
  private final Map<Scope, MapFile> previousFiles = new HashMap<>();

  private final String self;

  /** Whether the state files were missing, so that only the records show what has ended here. */
  private final boolean historyLost;

  MapStates(MemberRuntime runtime, MapGlobs selection, Succession succession) {
    this.runtime = runtime;
    self = succession.member();
    historyLost =
        succession.predecessor() instanceof MapStates last
            && !last.hasRead
            && last.histories.isEmpty();
    if (succession.predecessor() instanceof MapStates before) {
      before.maps.forEach(
          (scope, map) -> map.inheritableFile().ifPresent(file -> previousFiles.put(scope, file)));
      histories.putAll(before.histories);
    }
    this.selection = selection;
    listing = new MapListing(selection);
    this.watchedSinceStart = succession.watchedSinceStart();
  }

  @Override
  public boolean read(
      AdminSocket socket,
      AdminSocket.ProcessInfo process,
      Predicate<Scope> force,
      Consumer<Change> to)
      throws IOException, InterruptedException {
    startedMs = process.started().toEpochMilli();
    mayHoldClients |= process.stopping();
    boolean changed = read(socket, process, force, to, MAX_READ_ATTEMPTS);
    hasRead = true;
    previousFiles.clear();
    histories.keySet().retainAll(maps.keySet());
    pollFiles();
    return changed || histories.values().stream().anyMatch(MapFileHistory::isUnsaved);
  }

  private boolean read(
      AdminSocket socket,
      AdminSocket.ProcessInfo process,
      Predicate<Scope> force,
      Consumer<Change> to,
      int attempts)
      throws IOException, InterruptedException {
    if (attempts == 0) {
      throw new IOException("a map is committed faster than it can be read");
    }
    Map<Scope, Listed> listed = listing.list(socket);
    boolean changed = maps.keySet().retainAll(listed.keySet());
    Map<WatchedMap, String> outputs = new LinkedHashMap<>();
    long pauseNanos = PAUSE_NANOS_PER_ENTRY * size();
    for (Map.Entry<Scope, Listed> each : listed.entrySet()) {
      WatchedMap map =
          maps.computeIfAbsent(
              each.getKey(),
              scope -> new WatchedMap(scope, each.getValue().commands(), previousFiles.get(scope)));
      map.discardPlan();
      if ((hasRead && isDue(map.scope, each.getValue(), pauseNanos))
          || (force.test(map.scope) && !oversized.contains(map.scope))) {
        LastRead last = lastReads.put(map.scope, new LastRead(each.getValue(), runtime.nanoTime()));
        if (last != null
            && last.listed().equals(each.getValue())
            && !oversized.contains(map.scope)
            && map.isUnchanged(socket)) {
          continue;
        }
        String output = socket.dump(map.commands.plain("show"), WatchedMap.MAX_BYTES);
        if (output == null) {
          changed |= oversized.add(map.scope);
        } else {
          outputs.put(map, output);
        }
      }
    }
    // A commit truncates a running dump. This also proves that no entry has imitated the prompt.
    Map<Scope, Listed> afterwards = outputs.isEmpty() ? listed : listing.list(socket);
    boolean repeat = false;
    for (Map.Entry<WatchedMap, String> each : outputs.entrySet()) {
      Scope scope = each.getKey().scope;
      Listed before = Objects.requireNonNull(listed.get(scope));
      MapDump dump = new MapDump(each.getValue(), before.commands().acl());
      if (isComplete(socket, dump, before, Objects.requireNonNull(afterwards.get(scope)))) {
        update(socket, each.getKey(), dump, process, to);
        changed = true;
      } else {
        lastReads.remove(scope);
        repeat = true;
      }
    }
    return (repeat && read(socket, process, force, to, attempts - 1)) || changed;
  }

  private static boolean isComplete(AdminSocket socket, MapDump dump, Listed before, Listed after)
      throws IOException, InterruptedException {
    if (!before.isOmitted()) {
      return before.version().equals(after.version());
    }
    String later = socket.dump(before.commands().plain("show"), WatchedMap.MAX_BYTES);
    return later != null && dump.isSameVersionAs(later);
  }

  private boolean isDue(Scope scope, Listed listed, long pauseNanos) {
    LastRead last = lastReads.get(scope);
    return last == null
        || runtime.nanoTime() - last.nanos()
            >= (oversized.contains(scope)
                ? OVERSIZED_PAUSE.toNanos()
                : last.listed().equals(listed) ? pauseNanos : pauseNanos / SPEED_UP);
  }

  private void update(
      AdminSocket socket,
      WatchedMap map,
      MapDump dump,
      AdminSocket.ProcessInfo process,
      Consumer<Change> to)
      throws IOException, InterruptedException {
    if (size() - map.size() + dump.size() > MAX_ENTRIES) {
      oversized.add(map.scope);
    } else {
      version += oversized.remove(map.scope) || map.hasUnknownEntries() ? 1 : 0;
      map.update(socket, dump, process.started(), watchedSinceStart, to);
    }
  }

  private MapFileHistory historyOf(Scope scope) {
    return histories.computeIfAbsent(scope, MapFileHistory::new);
  }

  private void pollFiles() {
    for (WatchedMap map : withinLimits()) {
      historyOf(map.scope).poll(map.commands.acl(), !mayHoldClients, runtime.currentTimeMillis());
    }
  }

  /**
   * Returns false, because an edit changes nothing before a reload. The next read requests the
   * save.
   */
  @Override
  public boolean review(Overrides overrides, boolean changed) {
    if (changed) {
      // An override that has arrived since the read must not be compared with an older file.
      pollFiles();
    }
    histories.values().forEach(history -> history.review(overrides, startedMs));
    return false;
  }

  @Override
  public boolean isGuessed(Scope scope) {
    WatchedMap map = maps.get(scope);
    return map != null && (!map.baselineProblem.isEmpty() || (historyLost && map.assumesEmptyFile));
  }

  @Override
  public boolean correctGuesses(List<OverrideRecord> overrides) {
    Map<Scope, Map<String, List<String>>> corrections = new HashMap<>();
    for (OverrideRecord each : overrides) {
      List<String> guess = configured(each.scope(), each.key());
      if (guess != null
          && !guess.equals(each.configured())
          && MapFileHistory.reflects(guess, each)) {
        corrections
            .computeIfAbsent(each.scope(), scope -> new TreeMap<>())
            .put(each.key(), each.configured());
      }
    }
    corrections.forEach((scope, keys) -> Objects.requireNonNull(maps.get(scope)).correctFile(keys));
    return !corrections.isEmpty();
  }

  @Override
  public Relevance relevanceOf(OverrideRecord override) {
    List<String> loaded = configured(override.scope(), override.key());
    if (loaded == null) {
      return Relevance.CURRENT;
    }
    MapFileHistory history = historyOf(override.scope());
    if (historyLost
        && override.supersededOn().contains(self)
        && !override.isReversion()
        && override.replaces(loaded)) {
      history.restoreEnded(override, startedMs);
    }
    if (!history.hasEnded(override, loaded, startedMs)) {
      return Relevance.CURRENT;
    }
    return override.member().equals(self) && !override.isReversion()
        ? Relevance.REPLACED
        : Relevance.ENDED;
  }

  @Override
  public @Nullable List<String> configured(Scope scope, String key) {
    WatchedMap map = maps.get(scope);
    MapFile file = map == null ? null : map.file();
    return file == null ? null : file.valuesOf(key);
  }

  @Override
  public boolean isTemporarilyAbsent(Scope scope, String key) {
    WatchedMap map = maps.get(scope);
    return map == null
        ? !selection.match(scope.name())
        : map.file() == null || oversized.contains(scope);
  }

  @Override
  public boolean lacks(Scope scope) {
    return !maps.containsKey(scope) || oversized.contains(scope);
  }

  @Override
  public int version() {
    return version;
  }

  @Override
  public void visitOverriddenKeys(BiConsumer<Scope, String> visitor) {
    withinLimits()
        .forEach(map -> map.overriddenKeys().forEach(key -> visitor.accept(map.scope, key)));
  }

  @Override
  public void setWanted(Scope scope, String key, @Nullable List<Occurrence> occurrences) {
    WatchedMap map = maps.get(scope);
    if (map != null && !oversized.contains(scope)) {
      map.setWanted(key, occurrences);
    }
  }

  @Override
  public Set<Scope> findOutdatedScopes() {
    Set<Scope> outdated =
        withinLimits().stream()
            .filter(WatchedMap::isOutdated)
            .map(map -> map.scope)
            .collect(Collectors.toSet());
    mayHoldClients &= !outdated.isEmpty();
    return outdated;
  }

  private List<WatchedMap> withinLimits() {
    return maps.values().stream().filter(map -> !oversized.contains(map.scope)).toList();
  }

  @Override
  public void planWrite() {
    withinLimits().forEach(WatchedMap::planWrite);
  }

  @Override
  public void write(AdminSocket socket) throws IOException, InterruptedException {
    for (WatchedMap map : withinLimits()) {
      map.write(socket);
    }
  }

  @Override
  public Set<Scope> failedScopes() {
    return maps.values().stream()
        .filter(map -> map.failed)
        .map(map -> map.scope)
        .collect(Collectors.toSet());
  }

  @Override
  public void report(Findings to) {
    List<String> problems = new ArrayList<>();
    List<String> unmatched =
        selection.findGlobsMatchingNoMap(
            maps.keySet().stream().map(Scope::name).collect(Collectors.toSet()));
    if (!unmatched.isEmpty()) {
      to.add(
          HaproxyWarning.HAPROXY_SELECTION_UNMATCHED,
          "haproxy.maps lists %s, but HAProxy has loaded no such file. Write each name as HAProxy's \"show map\" or \"show acl\" prints it."
              .formatted(Findings.list(unmatched)),
          Readiness.READY);
    }
    if (!oversized.isEmpty()) {
      problems.add(
          "%s is neither read nor written, because it exceeds %d MiB or the limit of %d entries in all maps."
              .formatted(
                  Findings.list(oversized.stream().map(Scope::name).toList()),
                  WatchedMap.MAX_BYTES >> 20,
                  MAX_ENTRIES));
    }
    List<String> unknown =
        maps.values().stream()
            .map(map -> map.baselineProblem)
            .filter(text -> !text.isEmpty())
            .toList();
    if (!unknown.isEmpty()) {
      problems.add(
          "Changes that were made before ssyncd began to watch this HAProxy process cannot be detected, because %s. Reload HAProxy, which discards them."
              .formatted(Findings.list(unknown)));
    }
    List<String> unreadable = new ArrayList<>();
    for (WatchedMap map : withinLimits()) {
      String problem = historyOf(map.scope).readProblem(runtime.currentTimeMillis());
      if (!problem.isEmpty() && !map.overriddenKeys().isEmpty()) {
        unreadable.add(problem);
      }
    }
    if (!unreadable.isEmpty()) {
      problems.add(
          "ssyncd cannot follow the edits of a file with run-time changes, so an entry that you remove from the file can stay in force. Correct this cause: %s."
              .formatted(Findings.list(unreadable)));
    }
    if (!problems.isEmpty()) {
      to.add(
          HaproxyWarning.HAPROXY_OVERRIDES_UNREPLICATED,
          String.join(" ", problems),
          Readiness.READY);
    }
  }

  @Override
  public int size() {
    return maps.values().stream().mapToInt(WatchedMap::size).sum();
  }

  private List<WatchedMap> loadedMaps() {
    return maps.values().stream().filter(map -> map.file() != null).toList();
  }

  @Override
  public boolean needsCheckpoint() {
    return loadedMaps().stream().anyMatch(WatchedMap::needsCheckpoint)
        || histories.values().stream().anyMatch(MapFileHistory::needsCheckpoint);
  }

  @Override
  public void encodeCheckpoint(FieldWriter to) {
    to.writeAll(
        loadedMaps(),
        map ->
            map.encodeCheckpoint(
                to.writeUtf8(map.scope.name())
                    .writeLatin1(map.commands.name())
                    .writeBoolean(map.commands.acl())));
    to.writeAll(
        histories.keySet(), scope -> historyOf(scope).encodeCheckpoint(to.writeUtf8(scope.name())));
  }

  @Override
  public void encode(FieldWriter to) {
    to.writeAll(loadedMaps(), map -> map.encode(to.writeUtf8(map.scope.name())));
    to.writeAll(histories.keySet(), scope -> historyOf(scope).encode(to.writeUtf8(scope.name())));
  }

  @Override
  public void decode(FieldReader checkpoint, FieldReader from) {
    Map<String, WatchedMap> saved = new HashMap<>();
    hasRead = true;
    mayHoldClients = false;
    checkpoint.forEachItem(
        () -> {
          WatchedMap map =
              new WatchedMap(
                  new Scope(Kind.HAPROXY_MAP, checkpoint.readUtf8()),
                  new MapCommands(checkpoint.readLatin1(), checkpoint.readBoolean()),
                  null);
          map.decodeCheckpoint(checkpoint);
          saved.put(map.scope.name(), map);
        });
    from.forEachItem(
        () -> {
          WatchedMap map = saved.get(from.readUtf8());
          if (map == null) {
            throw new IllegalArgumentException("a map is missing from the checkpoint");
          }
          map.decode(from);
          maps.put(map.scope, map);
          listing.remember(map.commands);
        });
    for (FieldReader part : List.of(checkpoint, from)) {
      if (part.hasRemaining()) {
        part.forEachItem(
            () -> historyOf(new Scope(Kind.HAPROXY_MAP, part.readUtf8())).decode(part));
      }
    }
  }
}
