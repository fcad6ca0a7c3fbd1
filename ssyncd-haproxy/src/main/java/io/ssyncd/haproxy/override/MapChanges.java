package io.ssyncd.haproxy.override;

import io.ssyncd.haproxy.admin.AdminSocket;
import io.ssyncd.haproxy.admin.CliCommand;
import io.ssyncd.haproxy.admin.RefusedCommandException;
import io.ssyncd.session.Scope;
import java.io.IOException;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * Runs commands for maps and ACLs in one HAProxy process, and turns their results into records. A
 * prepared version exists only in that process until its commit. Not thread-safe.
 */
public final class MapChanges {
  private static final Set<String> VERBS =
      Set.of("add", "set", "del", "clear", "prepare", "commit");
  private static final Pattern NEW_VERSION = Pattern.compile("New version created: (\\d+)");

  /** Ranks follow the log, and exceed those of release 1.3.0. */
  private static final long FIRST_RANK = 1L << 50;

  private static final int RANK_BITS_PER_INDEX = 20;

  /** The last version that a client has prepared for each map. */
  private final Map<Scope, String> prepared = new HashMap<>();

  /** Returns whether a command changes a map or an ACL. */
  public static boolean isChange(CliCommand command) {
    return VERBS.contains(command.word(0))
        && (command.word(1).equals("map") || command.word(1).equals("acl"));
  }

  private static String versionOf(CliCommand command) {
    return command.word(2).startsWith("@") ? command.word(2) : "";
  }

  private static int indexOfName(CliCommand command) {
    return versionOf(command).isEmpty() ? 2 : 3;
  }

  static Scope scopeOf(AdminSocket socket, CliCommand command)
      throws IOException, InterruptedException, RefusedCommandException {
    String name = command.word(indexOfName(command));
    if (!name.startsWith("#")) {
      return OverrideKind.MAPS.scopeOf(name.replaceFirst("^(opt|file)@", ""));
    }
    MapListing listed =
        MapListing.read(socket).stream()
            .filter(line -> name.equals("#" + line.id()))
            .findFirst()
            .orElseThrow(
                () ->
                    new RefusedCommandException(
                        "HAProxy lists no file with this number, and only a file's name means the"
                            + " same on all balancers"));
    return OverrideKind.MAPS.scopeOf(listed.name());
  }

  void run(Pass pass, LoadedMap map, Change change)
      throws IOException, InterruptedException, RefusedCommandException {
    CliCommand command = change.call.command();
    String verb = command.word(0);
    if (verb.equals("add")) {
      entriesOf(command).forEach(entry -> map.noteKey(entry.key()));
    }
    if (verb.equals("commit")) {
      commit(pass, map, change);
    } else if (verb.equals("prepare") || isForOtherVersion(pass, map, command)) {
      Matcher created = NEW_VERSION.matcher(change.runOn(pass.socket));
      if (created.find()) {
        prepared.put(map.scope, "@" + created.group(1));
      }
    } else if (verb.equals("add")) {
      add(pass, map, change);
    } else if (!verb.equals("clear")) {
      setOrDelete(pass, map, change);
    } else if (change.runOn(pass.socket).isEmpty()) {
      addVersion(pass, map, change, new MapContents(""));
    }
  }

  private boolean isForOtherVersion(Pass pass, LoadedMap map, CliCommand command)
      throws IOException, InterruptedException {
    String version = versionOf(command);
    return !version.isEmpty()
        && (version.equals(prepared.get(map.scope))
            || MapListing.read(pass.socket).stream()
                .noneMatch(
                    line ->
                        line.name().equals(map.commands.name())
                            && version.equals("@" + line.version())));
  }

  private void commit(Pass pass, LoadedMap map, Change change)
      throws IOException, InterruptedException, RefusedCommandException {
    String version = versionOf(change.call.command());
    List<MapEntry> entries = version.isEmpty() ? List.of() : map.dump(pass, version).entries();
    requireWritable(map, entries);
    MapContents contents = MapContents.of(entries);
    if (contents.text.length() > MapContents.MAX_BYTES) {
      throw new RefusedCommandException(
          "the version exceeds " + (MapContents.MAX_BYTES >> 20) + " MiB");
    }
    if (change.runOn(pass.socket).isEmpty()) {
      prepared.remove(map.scope);
      addVersion(pass, map, change, contents);
    }
  }

  private static void addVersion(Pass pass, LoadedMap map, Change change, MapContents contents) {
    Loaded loaded = map.loadVersion();
    OverrideRecord head = MapVersions.addTo(change, pass, contents, loaded);
    MapWriter.forgetKeys(pass, map.scope);
    pass.adopt(MapVersions.HEAD, head, loaded, List.of(contents.text));
  }

  private static void requireWritable(LoadedMap map, List<MapEntry> entries)
      throws RefusedCommandException {
    if (!entries.stream().allMatch(map.commands::canAdd)) {
      throw new RefusedCommandException(
          "an entry has a line break or more than " + MapCommands.MAX_ENTRY_BYTES + " bytes");
    }
  }

  /** Parses the arguments or the payload of {@code add} as HAProxy does. */
  private static List<MapEntry> entriesOf(CliCommand command) {
    boolean acl = command.word(1).equals("acl");
    String payload = command.payload();
    if (payload == null) {
      int key = indexOfName(command) + 1;
      return command.word(key).isEmpty()
          ? List.of()
          : List.of(new MapEntry(command.word(key), acl ? "" : command.word(key + 1)));
    }
    return payload
        .lines()
        .map(line -> line.split("[ \t]+", 2))
        .map(words -> new MapEntry(words[0], acl || words.length < 2 ? "" : words[1]))
        .toList();
  }

  private static void add(Pass pass, LoadedMap map, Change change)
      throws IOException, InterruptedException, RefusedCommandException {
    CliCommand command = change.call.command();
    List<MapEntry> entries = entriesOf(command);
    requireWritable(map, entries);
    long rank = FIRST_RANK + (pass.replica().appliedIndex() << RANK_BITS_PER_INDEX);
    Map<String, List<Occurrence>> results = new LinkedHashMap<>();
    for (MapEntry entry : entries) {
      List<Occurrence> its =
          results.computeIfAbsent(
              entry.key(), key -> new ArrayList<>(map.occurrencesOf(pass, key)));
      // The order of an ACL's patterns has no effect.
      its.add(
          map.commands.acl() && its.size() < map.basis(pass).indexesOf(entry.key()).size()
              ? Occurrence.inFile("", its.size())
              : Occurrence.appended(entry.value(), rank++));
    }
    List<OverrideRecord> records = toRecords(pass, map, change, results);
    if (records.stream().anyMatch(each -> each.toRecord().value().length() > Proposal.MAX_BYTES)) {
      throw new RefusedCommandException(
          "the duplicates of its key would exceed " + Proposal.MAX_BYTES + " bytes");
    }
    if (change.runOn(pass.socket).isEmpty()) {
      adopt(pass, map, change, records);
    } else if (entries.size() > 1) {
      // HAProxy keeps the lines before the rejected one.
      var unused = MapWriter.rewrite(pass, map, results.keySet());
    }
  }

  private static void setOrDelete(Pass pass, LoadedMap map, Change change)
      throws IOException, InterruptedException, RefusedCommandException {
    CliCommand command = change.call.command();
    boolean deletes = command.word(0).equals("del");
    String selector = command.word(3);
    boolean byReference = MapCommands.looksLikeReference(selector);
    // Releases differ in which duplicates a command affects, so those are read back.
    MapDump before =
        byReference || map.occurrencesOf(pass, selector).size() > 1 ? map.dump(pass, "") : null;
    int index =
        before != null && byReference ? before.references().indexOf(selector.substring(1)) : -1;
    if (byReference && index < 0) {
      throw new RefusedCommandException("no entry has this reference");
    }
    String key = before != null && index >= 0 ? before.entries().get(index).key() : selector;
    if (!key.isEmpty()) {
      requireWritable(map, List.of(new MapEntry(key, deletes ? "-" : command.word(4))));
    }
    if (!change.runOn(pass.socket).isEmpty()) {
      return;
    }
    List<Occurrence> held = map.occurrencesOf(pass, key);
    long rank = FIRST_RANK + (pass.replica().appliedIndex() << RANK_BITS_PER_INDEX);
    List<Occurrence> result = new ArrayList<>();
    if (before != null) {
      List<String> references = List.copyOf(before.valuesByReference(key).keySet());
      for (Map.Entry<String, String> each : map.dump(pass, "").valuesByReference(key).entrySet()) {
        int position = references.size() == held.size() ? references.indexOf(each.getKey()) : -1;
        result.add(
            position < 0
                ? Occurrence.replacing(each.getValue(), rank++)
                : held.get(position).withValue(each.getValue()));
      }
    } else if (!deletes) {
      String value = command.word(4);
      result.add(held.isEmpty() ? Occurrence.replacing(value, rank) : held.get(0).withValue(value));
    }
    adopt(pass, map, change, toRecords(pass, map, change, Map.of(key, result)));
  }

  private static List<OverrideRecord> toRecords(
      Pass pass, LoadedMap map, Change change, Map<String, List<Occurrence>> results) {
    OverrideRecord head = pass.record(map.scope, MapVersions.HEAD);
    List<OverrideRecord> records = new ArrayList<>();
    results.forEach(
        (key, its) ->
            records.add(pass.newRecord(change, key, its, map.load(pass, key, its), head)));
    return records;
  }

  private static void adopt(Pass pass, LoadedMap map, Change change, List<OverrideRecord> records) {
    for (OverrideRecord record : records) {
      change.records.add(record);
      map.noteRanks(record);
      pass.adopt(
          record.key(),
          record,
          map.load(pass, record.key(), record.occurrences()),
          record.values());
    }
  }
}
