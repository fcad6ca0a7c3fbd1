package io.ssyncd.haproxy.override;

import io.ssyncd.haproxy.admin.AdminSocket;
import io.ssyncd.haproxy.admin.LoadedFile;
import io.ssyncd.session.Scope;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.InvalidPathException;
import java.nio.file.Path;
import java.nio.file.attribute.FileTime;
import java.time.Duration;
import java.time.Instant;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** One map or ACL of one HAProxy process, and the entries that it has loaded. Not thread-safe. */
final class LoadedMap {
  /** No version has this number, so a dump of it only shows whether the name is known. */
  private static final String NO_VERSION = "@999999999";

  /** A file that has not changed for this long is not being written. */
  private static final Duration AT_REST = Duration.ofSeconds(2);

  private static final Logger log = LoggerFactory.getLogger(LoadedMap.class);

  final Scope scope;
  final MapCommands commands;

  /** What the process has loaded. */
  final MapContents file;

  private final Set<String> keysWithBlanks = new HashSet<>();
  private @Nullable MapContents version;
  private long versionId;

  /** The highest rank of any entry that was appended to this process's map. */
  private long lastRank;

  /** The change time of the file when it was last compared with the overrides. */
  private Instant compared;

  private LoadedMap(Pass pass, Scope scope, MapCommands commands)
      throws IOException, InterruptedException {
    this.scope = scope;
    this.commands = commands;
    this.compared = pass.process.started();
    pass.ledger.entriesOf(scope).keySet().forEach(this::noteKey);
    Applied head = pass.ledger.get(scope, MapVersions.HEAD);
    MapContents known =
        head != null && head.hasChangedHaproxy()
            ? new MapContents(head.base().get(0))
            : commands.name().startsWith("virt@")
                ? new MapContents("")
                : readFile(commands, pass.process.started());
    file = known != null ? known : guessFile(pass);
  }

  /** Returns null if the process has not loaded the file. */
  static @Nullable LoadedMap open(Pass pass, Scope scope) throws IOException, InterruptedException {
    String name = OverrideKind.nameOf(scope);
    // A file that is used in both ways has values.
    for (boolean acl : List.of(false, true)) {
      MapCommands commands = new MapCommands(name, acl);
      if (AdminSocket.isQuotable(name) && isKnown(pass.socket, commands)) {
        return new LoadedMap(pass, scope, commands);
      }
    }
    return null;
  }

  static boolean isKnown(AdminSocket socket, MapCommands commands)
      throws IOException, InterruptedException {
    return socket.call(commands.versioned("show", NO_VERSION)).isBlank();
  }

  /** Returns null if the file is unreadable, or has changed since the given time. */
  private static @Nullable MapContents readFile(MapCommands commands, Instant since) {
    try {
      LoadedFile loaded = LoadedFile.read(commands.path(), since, MapContents.MAX_BYTES);
      return loaded.changed() ? null : MapContents.parseFile(loaded.contents(), commands.acl());
    } catch (IOException e) {
      log.debug("HAProxy's entries stand in for their file: {}", e.getMessage());
      return null;
    }
  }

  /** Takes the current entries, and undoes the overrides that the ledger lists. */
  private MapContents guessFile(Pass pass) throws IOException, InterruptedException {
    if (pass.mayHaveUnlisted) {
      pass.records(scope).keySet().forEach(this::noteKey);
    }
    List<MapEntry> current = dump(pass, "").entries();
    Map<String, List<Occurrence>> bases = new HashMap<>();
    for (Applied entry : pass.ledger.entriesOf(scope).values()) {
      if (entry.hasChangedHaproxy()) {
        bases.put(entry.key(), inFile(entry.base()));
      }
    }
    MapContents seen = MapContents.of(current);
    if (pass.mayHaveUnlisted) {
      for (OverrideRecord record : pass.records(scope).values()) {
        if (!record.supersededOn().contains(pass.self())
            && seen.valuesOf(record.key()).equals(record.values())) {
          bases.put(record.key(), inFile(record.configured()));
        }
      }
    }
    return bases.isEmpty() ? seen : MapContents.of(seen.merge(current, bases));
  }

  private static List<Occurrence> inFile(List<String> values) {
    return IntStream.range(0, values.size())
        .mapToObj(i -> Occurrence.inFile(values.get(i), i))
        .toList();
  }

  /** Call before a key enters HAProxy, so that a dump can tell where it ends. */
  void noteKey(String key) {
    if (!commands.acl() && key.indexOf(' ') >= 0) {
      keysWithBlanks.add(key);
    }
  }

  /** Call when a record has been written. */
  void noteRanks(OverrideRecord record) {
    for (Occurrence each : record.occurrences()) {
      lastRank = each.isAppended() ? Math.max(lastRank, each.rank()) : lastRank;
    }
  }

  /** Returns whether a new entry belongs at the end. The order of an ACL has no effect. */
  boolean canAppend(Occurrence entry) {
    return commands.acl() || (entry.isAppended() && entry.rank() > lastRank && !entry.replaces());
  }

  MapDump dump(Pass pass, String ofVersion) throws IOException, InterruptedException {
    return MapDump.read(pass.socket, commands, ofVersion, keysWithBlanks);
  }

  /** Returns the entries to which the overrides of single keys refer: the version, or the file. */
  MapContents basis(Pass pass) {
    Applied head = pass.ledger.get(scope, MapVersions.HEAD);
    if (head == null || !head.isInForce()) {
      version = null;
      return file;
    }
    if (version == null || versionId != head.changeId()) {
      version = new MapContents(head.values().get(0));
      versionId = head.changeId();
      version.entries().forEach(entry -> noteKey(entry.key()));
    }
    return version;
  }

  Loaded loadVersion() {
    return new Loaded(
        List.of(file.text), List.of(file.digest()), Loaded.ANY_TARGET, commands.noun(), "", false);
  }

  /** The guard is the rank by which the start script sorts, or empty if it cannot be exact. */
  Loaded load(Pass pass, String key, List<Occurrence> occurrences) {
    noteKey(key);
    List<String> base = basis(pass).valuesOf(key);
    Occurrence first = occurrences.isEmpty() ? null : occurrences.get(0);
    boolean exact =
        base.size() <= 1
            && occurrences.size() <= 1
            && (first == null
                || (base.isEmpty() ? first.isAppended() : first.rank() == Occurrence.IN_FILE));
    String rank = first != null && first.isAppended() ? Long.toString(first.rank()) : "0";
    return Loaded.of(base, commands.noun(), exact ? rank : "");
  }

  /** Returns what a key should have now. */
  List<Occurrence> occurrencesOf(Pass pass, String key) {
    Applied entry = pass.ledger.get(scope, key);
    if (entry == null || !entry.isInForce()) {
      return basis(pass).occurrencesOf(key);
    }
    OverrideRecord record = pass.recordOf(entry);
    return record != null ? record.occurrences() : inFile(entry.values());
  }

  /** Returns the file on disk if it has been edited since the last call, and is at rest. */
  @Nullable MapContents pollEditedFile(Pass pass) {
    try {
      Instant changed =
          ((FileTime) Files.getAttribute(Path.of(commands.path()), "unix:ctime")).toInstant();
      if (!changed.isAfter(compared)
          || changed.plus(AT_REST).isAfter(Instant.ofEpochMilli(pass.nowMs))) {
        return null;
      }
      compared = changed;
      return readFile(commands, changed);
    } catch (IOException | InvalidPathException e) {
      log.trace("{} is not visible to the daemon.", commands.path(), e);
      return null;
    }
  }

  /** Makes {@link #pollEditedFile} return an edited file again. */
  void onOverrideChanged(Pass pass) {
    compared = pass.process.started();
  }
}
