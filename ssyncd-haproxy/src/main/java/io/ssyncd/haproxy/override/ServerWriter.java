package io.ssyncd.haproxy.override;

import io.ssyncd.haproxy.admin.CliCommand;
import io.ssyncd.haproxy.admin.RefusedCommandException;
import io.ssyncd.session.Scope;
import io.ssyncd.source.nft.MapGlobs;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashSet;
import java.util.Iterator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.function.Function;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/**
 * Applies the overrides of servers, one backend at a time. It adds and enables servers before it
 * disables and deletes others, so that a balancer that catches up keeps one in service.
 */
final class ServerWriter implements Subjects {
  static final String NEEDS_RELOAD = "only a reload of HAProxy can restore the configured value";

  /** Part of HAProxy's refusal to delete a server that it can delete later. */
  static final String IN_USE = "still has connections";

  /** HAProxy does not report that DNS has filled a slot, so only a poll can follow the address. */
  private static final Duration SLOT_INTERVAL = Duration.ofMillis(500);

  private static final Duration INTERVAL = Duration.ofSeconds(2);
  private static final Duration INTERVAL_PER_SERVER = Duration.ofMillis(20);
  private static final Pattern ADDRESS = Pattern.compile("[\\p{XDigit}.:]+:\\d+");

  private final MapGlobs perHostAddresses;

  ServerWriter(MapGlobs perHostAddresses) {
    this.perHostAddresses = perHostAddresses;
  }

  private Backend read(Pass pass, Scope scope) throws IOException, InterruptedException {
    return new Backend(pass, scope, perHostAddresses.match(scope.name()));
  }

  @Override
  public void sync(Pass pass, Scope scope, @Nullable Set<String> keys)
      throws IOException, InterruptedException {
    var unused = sync(pass, read(pass, scope), pass.records(scope));
  }

  /** Returns whether anything was written. */
  private boolean sync(Pass pass, Backend before, Map<String, OverrideRecord> records)
      throws IOException, InterruptedException {
    for (OverrideRecord record : List.copyOf(records.values())) {
      String server = ServerSetting.serverOf(record.key());
      if (isDefinition(record.key())) {
        judgeDefinition(pass, before, record);
      } else if (record.isVoidedBy(
          records.get(ServerSetting.keyOf(server, ServerSetting.DEFINITION)))) {
        pass.discard(record);
        records.remove(record.key());
      }
    }
    for (String key : List.copyOf(pass.ledger.entriesOf(before.scope).keySet())) {
      Applied entry = pass.ledger.get(before.scope, key);
      if (entry != null && isDefinition(key) && !records.containsKey(key)) {
        if (entry.isInForce()) {
          // Their base is maintenance, and this server may have to stand in for the file's.
          before.forgetSettings(entry.subject());
        }
        pass.withdraw(before.scope, key);
      }
    }
    boolean written = writeDefinitions(pass, before, /* deletions= */ false);
    Backend backend = written ? before.readAgain() : before;
    Map<String, OverrideRecord> byLocalKey = judgeSettings(pass, backend, records);
    written |= writeSettings(pass, backend);
    written |= writeDefinitions(pass, backend, /* deletions= */ true);
    byLocalKey.forEach(pass::report);
    return written;
  }

  private static boolean isDefinition(String key) {
    return ServerSetting.wordOf(key).equals(ServerSetting.DEFINITION);
  }

  private static void judgeDefinition(Pass pass, Backend backend, OverrideRecord record) {
    String key = record.key();
    if (pass.isJudged(key, record)) {
      return;
    }
    Loaded loaded = backend.loadDefinition(ServerSetting.serverOf(key));
    Applied entry = pass.ledger.get(backend.scope, key);
    boolean untouched = entry == null || !entry.hasChangedHaproxy();
    if (untouched && loaded.base().isEmpty() && record.occurrences().isEmpty()) {
      pass.lack(record);
    } else if (untouched
        && !loaded.base().isEmpty()
        && record.configured().isEmpty()
        && !record.occurrences().isEmpty()) {
      if (pass.mayHaveWritten(key, record)) {
        pass.adopt(key, record, Backend.absent(loaded.subject()), record.values());
      } else {
        // This balancer's files have the added server already.
        pass.end(key, record, loaded);
      }
    } else {
      pass.judge(key, record, loaded, record.values());
    }
  }

  private static List<Applied> unwritten(Pass pass, Backend backend) {
    return pass.ledger.entriesOf(backend.scope).values().stream()
        .filter(entry -> !entry.written())
        .toList();
  }

  private static boolean writeDefinitions(Pass pass, Backend backend, boolean deletions)
      throws IOException, InterruptedException {
    boolean any = false;
    for (Applied entry : unwritten(pass, backend)) {
      if (isDefinition(entry.key()) && entry.values().isEmpty() == deletions) {
        any = true;
        pass.ledger.save();
        String failure = writeDefinition(pass, backend, entry);
        if (entry.isInForce() && failure.startsWith("No such backend")) {
          pass.ledger.put(entry.with(Applied.Status.LACKING, /* isWritten= */ true));
        } else {
          pass.ledger.onAttempted(entry, failure);
        }
      }
    }
    return any;
  }

  /** Returns why HAProxy lacks the result, or an empty text. */
  private static String writeDefinition(Pass pass, Backend backend, Applied entry)
      throws IOException, InterruptedException {
    String server = backend.fullName(entry.subject());
    ServerRow row = backend.row(entry.subject());
    if (!entry.isInForce() && !entry.values().isEmpty()) {
      // The deletion of a file's server is withdrawn. It may have got only as far as maintenance.
      return row != null && row.address().equals(Backend.addressOf(entry))
          ? run(pass, CliCommand.of("set", "server", server, "state", row.configuredState()))
          : NEEDS_RELOAD;
    }
    backend.forgetSettings(entry.subject());
    if (row != null) {
      var unused = run(pass, CliCommand.of("set", "server", server, "state", "maint"));
      String response = run(pass, CliCommand.of("del", "server", server));
      if (!response.contains(ServerChanges.DELETED)) {
        return response;
      }
    }
    if (entry.values().isEmpty()) {
      return "";
    }
    String response = run(pass, ServerChanges.addition(server, entry.values().get(0)));
    return response.contains(ServerChanges.ADDED) ? "" : response;
  }

  private static String run(Pass pass, CliCommand command)
      throws IOException, InterruptedException {
    return pass.socket.call(command.encode()).strip().replace('\n', ' ');
  }

  /** Returns the records to report, by the keys of their entries. */
  private static Map<String, OverrideRecord> judgeSettings(
      Pass pass, Backend backend, Map<String, OverrideRecord> records)
      throws IOException, InterruptedException {
    Set<String> concerned = new HashSet<>();
    records.keySet().forEach(key -> concerned.add(ServerSetting.serverOf(key)));
    pass.ledger.entriesOf(backend.scope).values().forEach(each -> concerned.add(each.subject()));
    Map<String, OverrideRecord> byLocalKey = new LinkedHashMap<>();
    Set<String> used = new HashSet<>();
    for (ServerRow row : backend.rows) {
      backend.recogniseRestoredPort(row);
      if (concerned.contains(row.name()) || concerned.contains(row.address())) {
        for (ServerSetting setting : ServerSetting.values()) {
          OverrideRecord record = judgeSetting(pass, backend, row, setting, records);
          if (record != null) {
            byLocalKey.put(ServerSetting.keyOf(row.name(), setting.word), record);
            used.add(record.key());
          }
        }
      }
    }
    for (OverrideRecord record : records.values()) {
      if (isDefinition(record.key())) {
        byLocalKey.put(record.key(), record);
      } else if (!used.contains(record.key()) && !awaitsDns(backend, record)) {
        pass.lack(record);
        byLocalKey.put(record.key(), record);
      }
    }
    for (Applied entry : List.copyOf(pass.ledger.entriesOf(backend.scope).values())) {
      if (!isDefinition(entry.key())
          && !byLocalKey.containsKey(entry.key())
          && backend.row(entry.subject()) == null) {
        pass.ledger.remove(entry);
      }
    }
    return byLocalKey;
  }

  /** An address keeps its override while it is not in the DNS. */
  private static boolean awaitsDns(Backend backend, OverrideRecord record) {
    return isForAddress(record) && !record.isReversion() && backend.usesDns();
  }

  private static boolean isForAddress(OverrideRecord record) {
    return ADDRESS.matcher(ServerSetting.serverOf(record.key())).matches();
  }

  /** Returns the record that concerns the setting, if any. */
  private static @Nullable OverrideRecord judgeSetting(
      Pass pass,
      Backend backend,
      ServerRow row,
      ServerSetting setting,
      Map<String, OverrideRecord> records)
      throws IOException, InterruptedException {
    String key = ServerSetting.keyOf(row.name(), setting.word);
    OverrideRecord record = recordFor(backend, row, setting, records::get);
    Applied definition = backend.entry(row.name(), ServerSetting.DEFINITION);
    Applied entry = pass.ledger.get(backend.scope, key);
    if (definition != null && !definition.written() && definition.isInForce()) {
      // The row still shows the server that this definition replaces.
      if (record != null) {
        pass.postpone(record, definition);
      }
      return record;
    }
    if (record == null) {
      // A slot without an address keeps its state, because its machine may return to it.
      if (entry != null
          && (backend.identityOf(row) != null
              || !records.containsKey(
                  ServerSetting.keyOf(Backend.addressOf(entry), setting.word)))) {
        pass.withdraw(backend.scope, key);
      }
    } else if (!pass.isJudged(key, record) && record.occurrences().size() == 1) {
      Loaded loaded = backend.load(row, setting, isForAddress(record));
      if (pass.mayHaveWritten(key, record) && loaded.base().equals(record.values())) {
        loaded = Backend.beforeWrite(row, setting, loaded, record);
      }
      Applied earlier = pass.ledger.getEarlier(backend.scope, key);
      if (entry == null
          && earlier != null
          && earlier.hasChangedHaproxy()
          && earlier.changeId() != record.changeId()
          && earlier.values().contains(setting.read(pass.socket, row))) {
        // A server-state-file has passed on the override that this record replaces.
        pass.ledger.put(earlier);
      }
      String spareAddress = record.occurrences().get(0).anchor().key();
      if (!spareAddress.isEmpty() && !spareAddress.equals(row.address())) {
        // Enabling a placeholder would send clients nowhere.
        pass.end(key, record, loaded);
      } else {
        boolean present =
            pass.mayHaveUnlisted && record.values().contains(setting.read(pass.socket, row));
        pass.judge(key, record, loaded.withValue(present), record.values());
      }
    }
    return record;
  }

  /** Until DNS responds, all slots of a template can have one address, and follow its override. */
  static @Nullable OverrideRecord recordFor(
      Backend backend,
      ServerRow row,
      ServerSetting setting,
      Function<String, @Nullable OverrideRecord> records) {
    String identity = backend.identityOf(row);
    OverrideRecord own =
        identity == null ? null : records.apply(ServerSetting.keyOf(identity, setting.word));
    return own != null || identity == null || row.dnsName().isEmpty()
        ? own
        : records.apply(ServerSetting.keyOf(row.address(), setting.word));
  }

  private static boolean writeSettings(Pass pass, Backend backend)
      throws IOException, InterruptedException {
    List<Applied> sent = new ArrayList<>();
    List<String> commands = new ArrayList<>();
    List<Applied> due = new ArrayList<>(unwritten(pass, backend));
    due.removeIf(entry -> ServerSetting.ofWord(ServerSetting.wordOf(entry.key())) == null);
    due.sort(Comparator.comparing(ServerSetting::isHold).thenComparing(ServerWriter::settingOf));
    for (Applied entry : due) {
      ServerRow row = backend.row(entry.subject());
      CliCommand command =
          row == null ? null : settingOf(entry).command(row, entry.values().get(0));
      if (command != null) {
        sent.add(entry);
        commands.add(command.encode());
      } else {
        pass.ledger.onAttempted(entry, row == null ? "No such server." : NEEDS_RELOAD);
      }
    }
    if (commands.isEmpty()) {
      return false;
    }
    pass.ledger.save();
    Iterator<String> responses = pass.socket.runAll(commands).iterator();
    for (Applied entry : sent) {
      String response = responses.next();
      pass.ledger.onAttempted(entry, ServerSetting.isSuccess(response) ? "" : response);
    }
    return true;
  }

  private static ServerSetting settingOf(Applied entry) {
    return Objects.requireNonNull(ServerSetting.ofWord(ServerSetting.wordOf(entry.key())));
  }

  @Override
  public Comparison compare(Pass pass, Scope scope) throws IOException, InterruptedException {
    Map<String, OverrideRecord> records = pass.records(scope);
    Backend before = read(pass, scope);
    Backend backend = sync(pass, before, records) ? before.readAgain() : before;
    List<Applied> contradicted = new ArrayList<>();
    for (Applied entry : pass.ledger.entriesOf(scope).values()) {
      if (entry.isInForce() && entry.written() && isContradicted(pass, backend, entry)) {
        contradicted.add(entry);
      }
    }
    return new Comparison(
        contradicted,
        records.values().stream().anyMatch(record -> awaitsDns(backend, record))
            ? SLOT_INTERVAL
            : INTERVAL.plus(INTERVAL_PER_SERVER.multipliedBy(backend.rows.size())));
  }

  private static boolean isContradicted(Pass pass, Backend backend, Applied entry)
      throws IOException, InterruptedException {
    ServerRow row = backend.row(entry.subject());
    if (isDefinition(entry.key())) {
      return (row == null) != entry.values().isEmpty();
    }
    ServerSetting setting = settingOf(entry);
    String value = entry.values().get(0);
    return row == null
        || (setting.isComparable(row, value) && !setting.read(pass.socket, row).equals(value));
  }

  @Override
  public Scope scopeOf(Pass pass, CliCommand command)
      throws IOException, InterruptedException, RefusedCommandException {
    return ServerChanges.scopeOf(pass.socket, command);
  }

  @Override
  public void run(Pass pass, Change change)
      throws IOException, InterruptedException, RefusedCommandException {
    new ServerChanges(pass, read(pass, change.scope), change).run();
  }
}
