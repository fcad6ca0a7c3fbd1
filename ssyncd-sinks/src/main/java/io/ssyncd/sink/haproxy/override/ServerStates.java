package io.ssyncd.sink.haproxy.override;

import io.ssyncd.node.Readiness;
import io.ssyncd.node.warning.HaproxyWarning;
import io.ssyncd.session.Kind;
import io.ssyncd.session.Scope;
import io.ssyncd.sink.readiness.Findings;
import io.ssyncd.source.haproxy.AdminSocket;
import io.ssyncd.source.nft.MapGlobs;
import java.io.IOException;
import java.time.Duration;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.Consumer;
import java.util.function.Predicate;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;

/** The administrative states and weights of the servers in the selected backends. */
final class ServerStates implements RuntimeState {
  static final String STATE = "state";
  static final String WEIGHT = "weight";

  private static final String READY = "ready";
  private static final String MAINTENANCE = "maint";
  private static final Pattern ADDRESS_KEY = Pattern.compile("[\\p{XDigit}.:]+:\\d+ \\w+");

  /** One setting of one server. */
  private static final class Setting {
    final Scope backend;
    final String server;
    final String name;
    final String configured;

    /** The key of its override, or empty while the server has no address. */
    String key;

    String value;

    /** The value that a write is about to set, or empty. */
    String planned = "";

    /** The value that HAProxy has refused, or empty. It is not tried again. */
    String refused = "";

    Setting(
        Scope backend, String server, String name, String configured, String key, String value) {
      this.backend = backend;
      this.server = server;
      this.name = name;
      this.configured = configured;
      this.key = key;
      this.value = value;
    }

    String fullName() {
      return backend.name() + "/" + server;
    }

    String id() {
      return fullName() + " " + name;
    }
  }

  private final MapGlobs selection;

  /** The backends whose earlier process was tracked until {@link #predecessorSavedMs}. */
  private final Set<String> predecessorBackends;

  private final long predecessorSavedMs;

  private Map<String, Setting> settings = new LinkedHashMap<>();
  private Set<String> backends = Set.of();
  private List<ServerRow> rows = List.of();
  private Map<Scope, Map<String, String>> configuredByKey = Map.of();
  private Map<Scope, Map<String, List<Occurrence>>> wanted = Map.of();

  /**
   * @param predecessor the state of the previous process, if it is known
   * @param predecessorSavedMs a time up to which all changes to that process were seen
   */
  ServerStates(MapGlobs selection, @Nullable RuntimeState predecessor, long predecessorSavedMs) {
    this.selection = selection;
    this.predecessorBackends =
        predecessor instanceof ServerStates before ? before.backends : Set.of();
    this.predecessorSavedMs = predecessorSavedMs;
  }

  @Override
  public boolean read(
      AdminSocket socket,
      AdminSocket.ProcessInfo process,
      Predicate<Scope> force,
      Consumer<Change> to)
      throws IOException, InterruptedException {
    return update(ServerRow.parseAll(socket.run("show servers state"), selection), process, to);
  }

  private boolean update(
      List<ServerRow> newRows, AdminSocket.ProcessInfo process, Consumer<Change> to) {
    if (newRows.size() == rows.size()
        && !rows.isEmpty()
        && IntStream.range(0, rows.size())
            .allMatch(i -> rows.get(i).hasSameSettings(newRows.get(i)))) {
      return false;
    }
    boolean changed = !newRows.isEmpty() || !settings.isEmpty();
    Map<String, Setting> updated = new LinkedHashMap<>();
    Map<ServerRow, String> identities = ServerRow.identify(newRows);
    for (ServerRow row : newRows) {
      for (String name : row.replicatedSettings()) {
        String identity = identities.getOrDefault(row, "");
        Setting setting =
            update(row, name, identity.isEmpty() ? "" : identity + " " + name, process, to);
        updated.put(setting.id(), setting);
      }
    }
    rows = newRows;
    settings = updated;
    backends = rows.stream().map(ServerRow::backend).collect(Collectors.toSet());
    configuredByKey = new HashMap<>();
    settings
        .values()
        .forEach(
            each ->
                configuredByKey
                    .computeIfAbsent(each.backend, scope -> new HashMap<>())
                    .put(each.key, each.configured));
    return changed;
  }

  private Setting update(
      ServerRow row,
      String name,
      String key,
      AdminSocket.ProcessInfo process,
      Consumer<Change> to) {
    boolean firstRead = !backends.contains(row.backend());
    String value = name.equals(STATE) ? row.state() : row.weight();
    Setting setting = settings.get(row.backend() + "/" + row.name() + " " + name);
    if (setting == null) {
      // A server from "add server" starts in maintenance, and must stay there until it is enabled.
      String configured =
          name.equals(WEIGHT)
              ? row.configuredWeight()
              : row.isDisabledInFile() || !firstRead ? MAINTENANCE : READY;
      setting =
          new Setting(
              new Scope(Kind.HAPROXY_SERVER, row.backend()),
              row.name(),
              name,
              configured,
              key,
              firstRead && isFromStateFile(row, process) ? value : configured);
    }
    // A slot that DNS has given another address keeps its state, which then belongs to no override.
    if (!value.equals(setting.value)
        && !value.equals(setting.planned)
        && !key.isEmpty()
        && key.equals(setting.key)) {
      to.accept(
          new Change(
              setting.backend,
              key,
              List.of(setting.configured),
              Occurrence.ofSetting(setting.value),
              Occurrence.ofSetting(value),
              /* writable= */ true,
              firstRead));
    }
    setting.key = key;
    setting.value = value;
    setting.planned = "";
    return setting;
  }

  /**
   * Returns whether {@code load-server-state-from-file} has restored a state that ssyncd has
   * already seen. That file can be outdated, so the overrides take precedence.
   */
  private boolean isFromStateFile(ServerRow row, AdminSocket.ProcessInfo process) {
    Duration ageAtStart = Duration.ofSeconds(row.secondsSinceChange()).minus(process.uptime());
    return predecessorBackends.contains(row.backend())
        && ageAtStart.toSeconds() >= 1
        && process.started().minus(ageAtStart).toEpochMilli() < predecessorSavedMs + 1000;
  }

  @Override
  public @Nullable List<String> configured(Scope scope, String key) {
    String value = configuredByKey.getOrDefault(scope, Map.of()).get(key);
    return value == null ? null : List.of(value);
  }

  /** After a restart, a template's slots have no addresses until DNS responds. */
  @Override
  public boolean isTemporarilyAbsent(Scope scope, String key) {
    return backends.contains(scope.name())
        && configured(scope, key) == null
        && ADDRESS_KEY.matcher(key).matches();
  }

  /** A server that this HAProxy lacks receives no clients, so only the selection matters. */
  @Override
  public boolean lacks(Scope scope) {
    return !selection.match(scope.name());
  }

  @Override
  public Set<Scope> setWanted(Map<Scope, Map<String, List<Occurrence>>> overrides) {
    wanted = overrides;
    settings.values().stream()
        .filter(each -> !wantedValue(each).equals(each.refused))
        .forEach(each -> each.refused = "");
    return findOutdated().stream().map(each -> each.backend).collect(Collectors.toSet());
  }

  private List<Setting> findOutdated() {
    return settings.values().stream()
        .filter(
            each ->
                !each.key.isEmpty()
                    && each.refused.isEmpty()
                    && !wantedValue(each).equals(each.value))
        .toList();
  }

  private String wantedValue(Setting setting) {
    List<Occurrence> override = wanted.getOrDefault(setting.backend, Map.of()).get(setting.key);
    return override == null || override.isEmpty() ? setting.configured : override.get(0).value();
  }

  @Override
  public void planWrite() {
    findOutdated().forEach(each -> each.planned = wantedValue(each));
    // The next read must compare the settings, even if HAProxy's output is as before.
    rows = List.of();
  }

  @Override
  public void write(AdminSocket socket) throws IOException, InterruptedException {
    List<Setting> outdated = findOutdated();
    List<String> responses =
        socket.runAll(
            outdated.stream()
                .map(
                    each ->
                        "set server "
                            + AdminSocket.quote(each.fullName())
                            + " "
                            + each.name
                            + " "
                            + AdminSocket.quote(each.planned))
                .toList());
    for (int i = 0; i < outdated.size(); i++) {
      Setting setting = outdated.get(i);
      if (responses.get(i).isEmpty()) {
        setting.value = setting.planned;
      } else {
        setting.refused = setting.planned;
      }
      setting.planned = "";
    }
  }

  @Override
  public Set<Scope> failedScopes() {
    return settings.values().stream()
        .filter(each -> !each.refused.isEmpty())
        .map(each -> each.backend)
        .collect(Collectors.toSet());
  }

  @Override
  public void report(Findings to) {
    List<String> held =
        settings.values().stream()
            .filter(
                each ->
                    each.name.equals(STATE)
                        && !each.value.equals(READY)
                        && !each.value.equals(each.configured)
                        && !each.key.isEmpty())
            .map(each -> each.fullName() + " (" + each.value + ")")
            .toList();
    if (!held.isEmpty()) {
      to.add(
          HaproxyWarning.HAPROXY_SERVERS_HELD,
          "An operator holds these servers in maintenance or drains them: "
              + Findings.list(held)
              + ".",
          Readiness.READY);
    }
    List<String> agents =
        rows.stream()
            .filter(ServerRow::hasAgent)
            .map(row -> row.backend() + "/" + row.name())
            .toList();
    if (!agents.isEmpty()) {
      to.add(
          HaproxyWarning.HAPROXY_AGENTS_EXCLUDED,
          "These servers have an agent check, so their states and weights are not replicated: "
              + Findings.list(agents)
              + ".",
          Readiness.READY);
    }
    List<String> unmatched = selection.findGlobsMatchingNoMap(backends);
    if (!unmatched.isEmpty()) {
      to.add(
          HaproxyWarning.HAPROXY_OVERRIDES_UNREPLICATED,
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
  public void encode(Encoder to) {
    to.putAll(
        settings.values(),
        each ->
            to.putName(each.backend.name())
                .putText(each.server)
                .putText(each.name)
                .putText(each.configured)
                .putText(each.key)
                .putText(each.value)
                .putText(each.planned));
  }

  @Override
  public void decode(Decoder baseline, Decoder from) {
    from.forEachItem(
        () -> {
          Setting setting =
              new Setting(
                  new Scope(Kind.HAPROXY_SERVER, from.getName()),
                  from.getText(),
                  from.getText(),
                  from.getText(),
                  from.getText(),
                  from.getText());
          setting.planned = from.getText();
          settings.put(setting.id(), setting);
        });
    backends =
        settings.values().stream().map(each -> each.backend.name()).collect(Collectors.toSet());
  }
}
