package io.ssyncd.haproxy.override;

import io.ssyncd.haproxy.admin.AdminSocket;
import io.ssyncd.haproxy.admin.CliCommand;
import io.ssyncd.haproxy.admin.RefusedCommandException;
import io.ssyncd.log.collect.Lists;
import io.ssyncd.session.OpaqueKey;
import io.ssyncd.session.Scope;
import io.ssyncd.session.SessionRecord;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.function.Predicate;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Applies the overrides of maps and ACLs. A usual change takes the command that its origin has
 * received. Anything else starts from a dump, and leaves the keys without a change as they are.
 */
final class MapWriter implements Subjects {
  private static final String REFUSED = "HAProxy refuses an entry";

  private static final Duration INTERVAL = Duration.ofSeconds(2);

  /** Keeps the comparison below a tenth of an idle daemon's CPU time. */
  private static final Duration INTERVAL_PER_ENTRY = Duration.ofMillis(2);

  /** By then, the origin of a version has committed its head, or has given up. */
  private static final Duration MAX_COMMIT = Duration.ofMinutes(10);

  private final Map<Scope, Optional<LoadedMap>> maps = new HashMap<>();

  /** The change of each map's head at the last look, so that its parts go when it does. */
  private final Map<Scope, Long> heads = new HashMap<>();

  private final MapChanges changes = new MapChanges();

  private @Nullable LoadedMap open(Pass pass, Scope scope)
      throws IOException, InterruptedException {
    Optional<LoadedMap> known = maps.get(scope);
    if (known == null) {
      known = Optional.ofNullable(LoadedMap.open(pass, scope));
      // A command can name any file, so only the absence of one with overrides is kept.
      if (known.isPresent() || pass.replica().counts().containsKey(scope)) {
        maps.put(scope, known);
      }
    }
    return known.orElse(null);
  }

  @Override
  public void sync(Pass pass, Scope scope, @Nullable Set<String> changed)
      throws IOException, InterruptedException {
    LoadedMap map = open(pass, scope);
    OverrideRecord head = pass.record(scope, MapVersions.HEAD);
    Long lastHead = head == null ? heads.remove(scope) : heads.put(scope, head.changeId());
    boolean newHead = !Objects.equals(lastHead, head == null ? null : head.changeId());
    if (newHead && lastHead != null) {
      MapVersions.discardParts(pass, scope, lastHead);
    }
    judgeHead(pass, scope, map, head);
    Applied version = pass.ledger.get(scope, MapVersions.HEAD);
    boolean rebuild = version != null && !version.written();
    boolean all = changed == null || newHead || rebuild;

    Map<String, @Nullable OverrideRecord> records = new LinkedHashMap<>();
    if (changed == null || all) {
      pass.ledger.entriesOf(scope).keySet().forEach(key -> records.put(key, null));
      records.putAll(pass.records(scope));
    } else {
      changed.forEach(key -> records.put(key, pass.record(scope, key)));
    }
    records.keySet().removeIf(MapVersions::isHeadOrPart);
    Map<String, List<String>> believed = new HashMap<>();
    boolean anyVoid = false;
    for (Map.Entry<String, @Nullable OverrideRecord> each : records.entrySet()) {
      OverrideRecord record = each.getValue();
      if (record != null && record.isVoidedBy(head)) {
        pass.discard(record);
        each.setValue(null);
        anyVoid = true;
      }
      judgeKey(pass, scope, map, each.getKey(), each.getValue(), believed);
    }
    if (map != null && version != null && rebuild) {
      rebuild(pass, map, version);
    } else if (map != null) {
      write(pass, map, records.keySet(), believed);
    }
    for (OverrideRecord record : records.values()) {
      if (record != null) {
        pass.report(record.key(), record);
        if (map != null) {
          map.noteRanks(record);
        }
      }
    }
    Applied outcome = pass.ledger.get(scope, MapVersions.HEAD);
    if (head != null && all && !anyVoid) {
      pass.report(MapVersions.HEAD, head);
    } else if (head != null && outcome != null) {
      // The deletion of a head would revive the overrides that it has voided.
      boolean unused = pass.noteOutcome(head, outcome);
    }
  }

  private static void judgeHead(
      Pass pass, Scope scope, @Nullable LoadedMap map, @Nullable OverrideRecord head) {
    Applied before = pass.ledger.get(scope, MapVersions.HEAD);
    if (head == null) {
      pass.withdraw(scope, MapVersions.HEAD);
    } else if (map == null) {
      pass.lack(head);
    } else if (!pass.isJudged(MapVersions.HEAD, head)) {
      MapContents contents = MapVersions.read(pass, head);
      if (contents == null) {
        pass.end(MapVersions.HEAD, head, map.loadVersion());
      } else {
        pass.judge(MapVersions.HEAD, head, map.loadVersion(), List.of(contents.text));
      }
    }
    Applied after = pass.ledger.get(scope, MapVersions.HEAD);
    if (after != null
        && !after.written()
        && (before == null || before.changeId() != after.changeId())) {
      forgetKeys(pass, scope);
    }
  }

  /** Call when a map gets another version, because that is the new base of all its keys. */
  static void forgetKeys(Pass pass, Scope scope) {
    List.copyOf(pass.ledger.entriesOf(scope).values()).stream()
        .filter(entry -> !entry.key().equals(MapVersions.HEAD))
        .forEach(pass.ledger::remove);
  }

  /**
   * @param believed receives the values that HAProxy should have before the write, if they are
   *     known
   */
  private static void judgeKey(
      Pass pass,
      Scope scope,
      @Nullable LoadedMap map,
      String key,
      @Nullable OverrideRecord record,
      Map<String, List<String>> believed) {
    if (record != null && pass.isJudged(key, record)) {
      return;
    }
    Applied before = pass.ledger.get(scope, key);
    if (map != null && !pass.isFirst && (before == null || before.written())) {
      believed.put(
          key,
          before != null && before.isInForce() ? before.values() : map.basis(pass).valuesOf(key));
    }
    if (record == null) {
      pass.withdraw(scope, key);
    } else if (map == null) {
      pass.lack(record);
    } else {
      pass.judge(key, record, map.load(pass, key, record.occurrences()), record.values());
      map.onOverrideChanged(pass);
    }
  }

  private static void rebuild(Pass pass, LoadedMap map, Applied version)
      throws IOException, InterruptedException {
    List<Applied> entries = List.copyOf(pass.ledger.entriesOf(map.scope).values());
    Map<String, List<Occurrence>> overrides = new LinkedHashMap<>();
    for (Applied entry : entries) {
      if (entry.isInForce() && !entry.key().equals(MapVersions.HEAD)) {
        overrides.put(entry.key(), map.occurrencesOf(pass, entry.key()));
      }
    }
    MapContents basis = map.basis(pass);
    pass.ledger.save();
    if (new MapWrite(pass.socket, map.commands)
        .replace(basis.merge(basis.entries(), overrides), null)) {
      entries.stream().filter(entry -> !entry.written()).forEach(pass.ledger::onWritten);
    } else {
      pass.ledger.onAttempted(version, REFUSED);
    }
  }

  private static void write(
      Pass pass, LoadedMap map, Set<String> keys, Map<String, List<String>> believed)
      throws IOException, InterruptedException {
    List<Applied> due =
        keys.stream()
            .flatMap(key -> Stream.ofNullable(pass.ledger.get(map.scope, key)))
            .filter(entry -> !entry.written())
            .toList();
    if (due.isEmpty()) {
      return;
    }
    pass.ledger.save();
    if (writeBlindly(pass, map, due, believed)) {
      due.forEach(pass.ledger::onWritten);
    } else {
      Set<String> refused = rewrite(pass, map, new LinkedHashSet<>(Lists.map(due, Applied::key)));
      due.forEach(
          each -> pass.ledger.onAttempted(each, refused.contains(each.key()) ? REFUSED : ""));
    }
  }

  /** Returns false if the changes need a dump, even if some commands have run. */
  private static boolean writeBlindly(
      Pass pass, LoadedMap map, List<Applied> due, Map<String, List<String>> believed)
      throws IOException, InterruptedException {
    MapCommands commands = map.commands;
    Map<MapEntry, Long> additions = new LinkedHashMap<>();
    List<String> requests = new ArrayList<>();
    Set<Integer> deletions = new HashSet<>();
    Set<Integer> lastDeletions = new HashSet<>();
    for (Applied entry : due) {
      String key = entry.key();
      List<String> from = believed.get(key);
      List<Occurrence> to = map.occurrencesOf(pass, key);
      if (from == null || MapCommands.looksLikeReference(key) || !AdminSocket.isQuotable(key)) {
        return false;
      }
      Occurrence last = to.isEmpty() ? null : to.get(to.size() - 1);
      if (last == null) {
        for (int i = 0; i <= from.size(); i++) {
          (i < from.size() ? deletions : lastDeletions).add(requests.size());
          requests.add(commands.delete(key));
        }
      } else if (Occurrence.valuesOf(to.subList(0, to.size() - 1)).equals(from)
          && map.canAppend(last)) {
        additions.put(new MapEntry(key, last.value()), last.rank());
      } else if (from.size() == 1
          && to.size() == 1
          && !last.value().isEmpty()
          && map.load(pass, key, to).guard().length() > 0) {
        requests.add(commands.set(key, last.value()));
      } else {
        return false;
      }
    }
    long size = (long) map.basis(pass).size() + pass.ledger.entriesOf(map.scope).size();
    if ((requests.size() > 2 && requests.size() * size > MapWrite.MAX_SCANNED_ENTRIES)
        || !additions.keySet().stream().allMatch(commands::canAdd)) {
      return false;
    }
    additions.entrySet().stream()
        .sorted(Map.Entry.comparingByValue())
        .map(Map.Entry::getKey)
        .map(commands.adder(""))
        .forEach(requests::add);
    List<String> responses = pass.socket.runAll(requests);
    // The last deletion of a key must find nothing, or it may have further duplicates.
    return IntStream.range(0, responses.size())
        .allMatch(
            i -> deletions.contains(i) || responses.get(i).isEmpty() != lastDeletions.contains(i));
  }

  /** Gives the keys the entries that they should have, and returns those that HAProxy refuses. */
  static Set<String> rewrite(Pass pass, LoadedMap map, Set<String> keys)
      throws IOException, InterruptedException {
    MapDump dump = map.dump(pass, "");
    Map<String, Applied> entries = pass.ledger.entriesOf(map.scope);
    Map<String, List<String>> present = dump.valuesOf(entries.keySet());
    Map<String, List<Occurrence>> placed = new LinkedHashMap<>();
    keys.forEach(key -> placed.put(key, map.occurrencesOf(pass, key)));
    for (Applied entry : entries.values()) {
      // The other overrides keep their order relative to these keys.
      if (entry.isInForce() && entry.values().equals(present.get(entry.key()))) {
        placed.computeIfAbsent(entry.key(), key -> map.occurrencesOf(pass, key));
      }
    }
    MapContents basis = map.basis(pass);
    Predicate<MapEntry> known =
        each -> placed.containsKey(each.key()) || basis.valuesOf(each.key()).contains(each.value());
    MapWrite write = new MapWrite(pass.socket, map.commands);
    Set<String> refused = write.edit(dump, basis.merge(dump.entries(), placed), known);
    if (refused != null) {
      return refused;
    }
    // The keys go to the end, so that no other entry moves.
    List<MapEntry> wanted = new ArrayList<>(dump.entries());
    wanted.removeIf(each -> keys.contains(each.key()));
    for (String key : keys) {
      map.occurrencesOf(pass, key).forEach(each -> wanted.add(new MapEntry(key, each.value())));
    }
    return Objects.requireNonNullElse(write.edit(dump, wanted, known), keys);
  }

  @Override
  public Comparison compare(Pass pass, Scope scope) throws IOException, InterruptedException {
    OverrideRecord head = pass.record(scope, MapVersions.HEAD);
    Applied version = pass.ledger.get(scope, MapVersions.HEAD);
    if (version != null && !version.isInForce()) {
      sync(pass, scope, null);
    }
    List<SessionRecord> records = pass.replica().records(scope);
    for (SessionRecord each : records) {
      OverrideRecord part =
          MapVersions.isPart(((OpaqueKey) each.key()).key().latin1())
              ? OverrideRecord.of(each)
              : null;
      if (part != null
          && (head == null || head.changeId() != part.changeId())
          && pass.nowMs - part.changedMs() > MAX_COMMIT.toMillis()) {
        pass.discard(part);
      }
    }
    LoadedMap map = open(pass, scope);
    Map<String, Applied> entries = pass.ledger.entriesOf(scope);
    if (map == null || entries.values().stream().noneMatch(Applied::isInForce)) {
      return new Comparison(
          List.of(), INTERVAL.plus(INTERVAL_PER_ENTRY.multipliedBy(records.size())));
    }
    MapDump dump = map.dump(pass, "");
    Map<String, List<String>> present = dump.valuesOf(entries.keySet());
    List<Applied> contradicted = new ArrayList<>();
    for (Applied entry : entries.values()) {
      if (entry.isInForce()
          && entry.written()
          && (entry.key().equals(MapVersions.HEAD)
              ? lacksPartOfVersion(pass, map, dump)
              : !firstOf(entry.values())
                  .equals(firstOf(present.getOrDefault(entry.key(), List.of()))))) {
        contradicted.add(entry);
      }
    }
    return new Comparison(
        contradicted,
        INTERVAL.plus(
            INTERVAL_PER_ENTRY.multipliedBy(dump.entries().size() + (long) records.size())));
  }

  /** Only the first entry of a key can match. */
  private static List<String> firstOf(List<String> values) {
    return values.subList(0, Math.min(1, values.size()));
  }

  /** Further entries contradict nothing, because an agent may share the map. */
  private static boolean lacksPartOfVersion(Pass pass, LoadedMap map, MapDump dump) {
    Set<MapEntry> present = new HashSet<>(dump.entries());
    return map.basis(pass).entries().stream()
        .anyMatch(
            each -> !present.contains(each) && pass.ledger.get(map.scope, each.key()) == null);
  }

  /**
   * Scripts change both the process and the file, and later remove the line from the file alone.
   */
  @Override
  public void onTick(Pass pass) {
    for (Scope scope : List.copyOf(pass.ledger.scopes())) {
      LoadedMap map = maps.getOrDefault(scope, Optional.empty()).orElse(null);
      MapContents edited = map == null ? null : map.pollEditedFile(pass);
      if (map == null || edited == null) {
        continue;
      }
      for (Applied entry : List.copyOf(pass.ledger.entriesOf(scope).values())) {
        if (entry.status() == Applied.Status.IN_FORCE && isTakenOver(entry, map.file, edited)) {
          pass.ledger.put(entry.with(Applied.Status.IN_FILE, entry.written()));
        }
      }
    }
  }

  private static boolean isTakenOver(Applied entry, MapContents loaded, MapContents edited) {
    if (entry.key().equals(MapVersions.HEAD)) {
      return entry.values().contains(edited.text);
    }
    List<String> values = edited.valuesOf(entry.key());
    return !values.equals(loaded.valuesOf(entry.key()))
        && firstOf(values).equals(firstOf(entry.values()));
  }

  @Override
  public Scope scopeOf(Pass pass, CliCommand command)
      throws IOException, InterruptedException, RefusedCommandException {
    return MapChanges.scopeOf(pass.socket, command);
  }

  @Override
  public void run(Pass pass, Change change)
      throws IOException, InterruptedException, RefusedCommandException {
    LoadedMap map = open(pass, change.scope);
    if (map == null) {
      var unused = change.runOn(pass.socket);
    } else {
      changes.run(pass, map, change);
      map.onOverrideChanged(pass);
    }
  }
}
