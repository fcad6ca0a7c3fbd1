package io.ssyncd.haproxy.override;

import io.ssyncd.haproxy.admin.AdminSocket;
import io.ssyncd.log.io.FieldReader;
import io.ssyncd.log.io.FieldWriter;
import io.ssyncd.node.Readiness;
import io.ssyncd.node.warning.HaproxyWarning;
import io.ssyncd.session.Scope;
import io.ssyncd.source.nft.MapGlobs;
import io.ssyncd.source.readiness.Findings;
import java.io.IOException;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.Iterator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.SortedSet;
import java.util.TreeSet;
import java.util.function.BiConsumer;
import java.util.function.BiPredicate;
import java.util.function.Consumer;
import java.util.function.Predicate;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/**
 * The administrative states and weights of the servers in the selected backends.
 *
 * <p>Addresses are not replicated. A {@code disabled} server is therefore enabled only where it has
 * the same address, and is left alone once {@code set server addr} has changed it. A server from
 * {@code add server} stays in maintenance until it is enabled on that balancer. If several servers
 * of a backend have the same DNS name and port, or the same SRV record, overrides belong to
 * addresses.
 *
 * <p>An override ends on each balancer that deletes or replaces its server; see {@link
 * ServerInstance}. The others keep it, because their old server may be switched off, and because
 * HAProxy deletes only a server in maintenance. {@link ServerReviewer} and {@link
 * ServerInstance#REPLACEMENT_GRACE} limit the harm if a script does not reach them soon.
 */
final class ServerStates implements RuntimeState {
  private static final Pattern ADDRESS_KEY = Pattern.compile("[\\p{XDigit}.:]+:\\d+ \\w+");

  private final OverrideConfig config;
  private final ServerReviewer reviewer;
  private final MapGlobs selection;

  private final ServerStateFileFilter stateFile;

  /** The selection at the last read, or empty before the first one. */
  private String readSelection = "";

  private Map<String, ServerSetting> settings = new LinkedHashMap<>();
  private Set<String> backends = Set.of();
  private List<ServerRow> rows = List.of();
  private Map<Scope, Map<String, String>> configuredByKey = Map.of();
  private final Map<Scope, Map<String, Occurrence>> wanted = new HashMap<>();
  private int version;
  private @Nullable Long fingerprint;

  /** The fingerprint on which the planned write rests. */
  private @Nullable Long plannedFingerprint;

  private boolean abandonedWrite;

  /** What most polls would otherwise derive from all settings again. */
  private record Summary(
      List<ServerSetting> outdated,
      Set<Scope> failed,
      List<String> held,
      SortedSet<String> excluded) {}

  private @Nullable Summary summary;

  private record SettingKey(Scope backend, String key) {}

  /**
   * The targets of the servers that this balancer no longer has, while their keys have overrides.
   */
  private final Map<SettingKey, String> removed = new HashMap<>();

  /** When to save {@link #lastReadMs} once more, to show that the last change has been stable. */
  private long saveDueMs = Long.MAX_VALUE;

  /** The settings of the previous process, until the first read. */
  private Map<String, ServerSetting> inherited = Map.of();

  private long lastReadMs;

  ServerStates(OverrideConfig config, Succession succession) {
    this.config = config;
    this.reviewer = new ServerReviewer(succession.member());
    this.selection = config.selection();
    if (succession.predecessor() instanceof ServerStates before) {
      stateFile =
          new ServerStateFileFilter(
              before.backends, succession.readAtReload() ? before.rows : List.of());
      inherited = before.readSelection.isEmpty() ? before.inherited : before.settings;
      removed.putAll(before.removed);
      lastReadMs = before.lastReadMs;
    } else {
      stateFile = new ServerStateFileFilter(Set.of(), List.of());
    }
  }

  @Override
  public boolean read(
      AdminSocket socket,
      AdminSocket.ProcessInfo process,
      Predicate<Scope> force,
      Consumer<Change> to)
      throws IOException, InterruptedException {
    long nowMs = config.clock().millis();
    String output = ServerListing.read(socket);
    if (lastReadMs == 0 && settings.isEmpty() && inherited.isEmpty()) {
      reviewer.onHistoryLost();
    }
    if (nowMs < lastReadMs) {
      // New changes would otherwise look older than their servers.
      (inherited.isEmpty() ? settings : inherited)
          .values()
          .forEach(each -> each.onClockSetBack(nowMs - lastReadMs));
      lastReadMs = nowMs;
      fingerprint = null;
    }
    Long newFingerprint = ServerListing.fingerprint(output);
    // The ages in a process's last rows matter to its successor.
    boolean changed = !newFingerprint.equals(fingerprint) || process.stopping();
    if (changed) {
      update(ServerListing.parseAll(output, selection), process, nowMs, to);
    }
    fingerprint = newFingerprint;
    lastReadMs = nowMs;
    if (!changed && nowMs < saveDueMs) {
      return false;
    }
    saveDueMs = changed ? nowMs + 2 * ServerInstance.SAME_STEP_MS : Long.MAX_VALUE;
    return true;
  }

  private void update(
      List<ServerRow> newRows, AdminSocket.ProcessInfo process, long nowMs, Consumer<Change> to) {
    Map<String, ServerSetting> updated = new LinkedHashMap<>();
    Map<ServerRow, String> identities = ServerRow.identify(newRows);
    BiPredicate<ServerRow, String> fromStateFile = stateFile.forFirstRead(newRows, process);
    Set<ServerRow> added = findAdded(newRows);
    boolean newSelection = !readSelection.equals(selection.toString());
    Map<String, Set<String>> recent = addedSince(nowMs - ServerInstance.NEXT_SERVER_MS);
    added.stream()
        .filter(row -> backends.contains(row.backend()))
        .forEach(
            row ->
                recent.computeIfAbsent(row.backend(), name -> new HashSet<>()).add(row.fullName()));
    for (ServerRow row : newRows) {
      ServerSetting.Read read =
          new ServerSetting.Read(
              lastReadMs,
              nowMs,
              newSelection && !backends.contains(row.backend()),
              recent.getOrDefault(row.backend(), Set.of()).stream()
                  .anyMatch(name -> !name.equals(row.fullName())));
      for (String name : row.replicatedSettings()) {
        String id = row.fullName() + " " + name;
        ServerSetting setting = settings.get(id);
        if (read.first()) {
          String removedTarget =
              removed.get(
                  new SettingKey(new Scope(config.kind(), row.backend()), row.name() + " " + name));
          setting =
              ServerSetting.loaded(
                  row, name, inherited.get(id), removedTarget, fromStateFile.test(row, name), read);
        } else if (setting == null || added.contains(row)) {
          setting = ServerSetting.added(row, name, setting, read);
        }
        setting.update(
            row,
            identities.getOrDefault(row, ""),
            reachOf(row),
            /* firstRow= */ !setting.equals(settings.get(id)),
            read,
            wantedFor(setting),
            to);
        updated.put(id, setting);
      }
    }
    (inherited.isEmpty() ? settings : inherited)
        .forEach(
            (id, old) -> {
              ServerSetting successor = updated.get(id);
              if (selection.match(old.backend.name())
                  && (successor == null || !successor.target().equals(old.target()))) {
                removed.put(new SettingKey(old.backend, old.key()), old.target());
              }
            });
    inherited = Map.of();
    rows = newRows;
    settings = updated;
    version++;
    summary = null;
    readSelection = selection.toString();
    backends = rows.stream().map(ServerRow::backend).collect(Collectors.toSet());
    configuredByKey = new HashMap<>();
    for (ServerSetting setting : settings.values()) {
      Map<String, String> configured =
          configuredByKey.computeIfAbsent(setting.backend, scope -> new HashMap<>());
      setting.keys().forEach(key -> configured.put(key, setting.configured));
    }
  }

  /**
   * Finds the servers that were added since the last read, even under a known name. HAProxy appends
   * them to their backend, so they begin with the first server that is unknown, out of order, or
   * has another configured weight.
   */
  private Set<ServerRow> findAdded(List<ServerRow> newRows) {
    Map<String, Integer> positions = new HashMap<>();
    settings.values().forEach(each -> positions.putIfAbsent(each.fullName(), positions.size()));
    Map<String, Integer> lastPositions = new HashMap<>();
    Set<ServerRow> added = new HashSet<>();
    for (ServerRow row : newRows) {
      if (row.replicatedSettings().isEmpty()) {
        continue;
      }
      int position = positions.getOrDefault(row.fullName(), -1);
      ServerSetting weight = settings.get(row.fullName() + " " + ServerSetting.WEIGHT);
      if (position <= lastPositions.getOrDefault(row.backend(), -1)
          || (weight != null && !weight.configured.equals(row.configuredWeight()))) {
        added.add(row);
        position = Integer.MAX_VALUE;
      }
      lastPositions.put(row.backend(), position);
    }
    return added;
  }

  /** Returns the full names of the servers that "add server" has created, by backend. */
  private Map<String, Set<String>> addedSince(long sinceMs) {
    Map<String, Set<String>> added = new HashMap<>();
    settings.values().stream()
        .filter(each -> each.wasAddedSince(sinceMs))
        .forEach(
            each ->
                added
                    .computeIfAbsent(each.backend.name(), name -> new HashSet<>())
                    .add(each.fullName()));
    return added;
  }

  private ServerSetting.Reach reachOf(ServerRow row) {
    boolean perHost = config.perHostAddresses().match(row.backend());
    if (selection.containsLiteral(row.backend())) {
      return perHost
          ? ServerSetting.Reach.ANY_ADDRESS
          : ServerSetting.Reach.SAME_OR_PERMANENT_ADDRESS;
    }
    return perHost || row.isLocal() ? ServerSetting.Reach.NONE : ServerSetting.Reach.SAME_ADDRESS;
  }

  @Override
  public boolean review(Overrides overrides, boolean changed) {
    long nowMs = config.clock().millis();
    if (!changed && !reviewer.isDue(nowMs)) {
      return false;
    }
    removed.keySet().removeIf(each -> overrides.find(each.backend(), each.key()) == null);
    reviewer.review(settings.values(), overrides, nowMs);
    summary = null;
    return true;
  }

  @Override
  public Relevance relevanceOf(OverrideRecord override) {
    return reviewer.relevanceOf(override);
  }

  private Map<String, Occurrence> wantedFor(ServerSetting setting) {
    return wanted.getOrDefault(setting.backend, Map.of());
  }

  @Override
  public @Nullable List<String> configured(Scope scope, String key) {
    String value = configuredByKey.getOrDefault(scope, Map.of()).get(key);
    return value == null ? null : List.of(value);
  }

  /** After a restart, a template's slots have no addresses until DNS responds. */
  @Override
  public boolean isTemporarilyAbsent(Scope scope, String key) {
    return lacks(scope)
        || (backends.contains(scope.name())
            && configured(scope, key) == null
            && ADDRESS_KEY.matcher(key).matches());
  }

  /** A server that this HAProxy lacks receives no clients, so only the selection matters. */
  @Override
  public boolean lacks(Scope scope) {
    return !selection.match(scope.name());
  }

  @Override
  public int version() {
    return version;
  }

  @Override
  public void visitOverriddenKeys(BiConsumer<Scope, String> visitor) {
    wanted.forEach((scope, values) -> values.keySet().forEach(key -> visitor.accept(scope, key)));
  }

  @Override
  public void setWanted(Scope scope, String key, @Nullable List<Occurrence> occurrences) {
    summary = null;
    Map<String, Occurrence> values = wanted.computeIfAbsent(scope, unused -> new HashMap<>());
    if (occurrences == null || occurrences.isEmpty()) {
      values.remove(key);
    } else {
      values.put(key, occurrences.get(0));
    }
  }

  @Override
  public Set<Scope> findOutdatedScopes() {
    return summarize().outdated().stream().map(each -> each.backend).collect(Collectors.toSet());
  }

  private Summary summarize() {
    if (summary == null) {
      Summary found =
          new Summary(new ArrayList<>(), new HashSet<>(), new ArrayList<>(), new TreeSet<>());
      for (ServerSetting setting : settings.values()) {
        if (setting.isOutdated(wantedFor(setting))) {
          found.outdated().add(setting);
        }
        if (setting.hasFailed(wantedFor(setting))) {
          found.failed().add(setting.backend);
        }
        setting.describeHold().ifPresent(found.held()::add);
        setting.describeExclusion().ifPresent(found.excluded()::add);
      }
      rows.stream()
          .filter(ServerRow::hasAgent)
          .forEach(row -> found.excluded().add(row.fullName() + " (agent check)"));
      summary = found;
    }
    return summary;
  }

  @Override
  public void planWrite() {
    summarize().outdated().forEach(each -> each.planWrite(wantedFor(each)));
    plannedFingerprint = fingerprint;
    // The next read must compare the settings, even if HAProxy's output is as before.
    fingerprint = null;
  }

  @Override
  public void write(AdminSocket socket) throws IOException, InterruptedException {
    List<ServerSetting> outdated = summarize().outdated();
    List<String> commands = outdated.stream().map(ServerSetting::plannedCommand).toList();
    abandonedWrite =
        !abandonedWrite
            && !Objects.equals(
                plannedFingerprint, ServerListing.fingerprint(ServerListing.read(socket)));
    if (abandonedWrite) {
      return;
    }
    Iterator<String> responses = socket.runAll(commands).iterator();
    outdated.forEach(each -> each.onWritten(responses.next().isEmpty()));
    summary = null;
  }

  @Override
  public Set<Scope> failedScopes() {
    return summarize().failed();
  }

  @Override
  public void report(Findings to) {
    List<String> held = summarize().held();
    if (!held.isEmpty()) {
      to.add(
          HaproxyWarning.HAPROXY_SERVERS_HELD,
          "An operator holds these servers in maintenance or drains them: "
              + Findings.list(held)
              + ".",
          Readiness.READY);
    }
    SortedSet<String> excluded = summarize().excluded();
    if (!excluded.isEmpty()) {
      to.add(
          HaproxyWarning.HAPROXY_SERVERS_EXCLUDED,
          "The states and weights of these servers are not replicated: "
              + Findings.list(excluded)
              + ".",
          Readiness.READY);
    }
    List<String> unmatched = selection.findGlobsMatchingNoMap(backends);
    if (!unmatched.isEmpty()) {
      to.add(
          HaproxyWarning.HAPROXY_SELECTION_UNMATCHED,
          "haproxy.server-states lists %s, but HAProxy has no such backend with servers."
              .formatted(Findings.list(unmatched)),
          Readiness.READY);
    }
  }

  @Override
  public int size() {
    return rows.size();
  }

  @Override
  public void encode(FieldWriter to) {
    to.writeAll(settings.values(), each -> each.encode(to)).writeUtf8(readSelection);
    settings.values().forEach(each -> each.encodeHistory(to));
    to.writeI64(lastReadMs)
        .writeAll(
            removed.entrySet(),
            each ->
                to.writeUtf8(each.getKey().backend().name())
                    .writeLatin1(each.getKey().key())
                    .writeLatin1(each.getValue()));
  }

  @Override
  public void decode(FieldReader checkpoint, FieldReader from) {
    from.readAll(() -> new ServerSetting(from))
        .forEach(each -> settings.put(each.fullName() + " " + each.name, each));
    readSelection = from.readUtf8();
    if (from.hasRemaining()) {
      settings.values().forEach(each -> each.decodeHistory(from));
      lastReadMs = from.readI64();
      from.forEachItem(
          () ->
              removed.put(
                  new SettingKey(new Scope(config.kind(), from.readUtf8()), from.readLatin1()),
                  from.readLatin1()));
    }
    backends =
        settings.values().stream().map(each -> each.backend.name()).collect(Collectors.toSet());
  }
}
