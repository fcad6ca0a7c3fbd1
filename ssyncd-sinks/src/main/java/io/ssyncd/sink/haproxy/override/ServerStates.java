package io.ssyncd.sink.haproxy.override;

import io.ssyncd.node.Readiness;
import io.ssyncd.node.warning.HaproxyWarning;
import io.ssyncd.session.Kind;
import io.ssyncd.session.Scope;
import io.ssyncd.sink.readiness.Findings;
import io.ssyncd.source.haproxy.AdminSocket;
import io.ssyncd.source.nft.MapGlobs;
import java.io.IOException;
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

    /** Whether "add server" has created the server in maintenance. ssyncd leaves it there. */
    boolean awaitsEnabling;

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

  /** The backends that were tracked in the previous process. */
  private final Set<String> predecessorBackends;

  private final boolean afterReload;

  /** The selection at the last read, or empty before the first one. */
  private String readSelection = "";

  private Map<String, Setting> settings = new LinkedHashMap<>();
  private Set<String> backends = Set.of();
  private List<ServerRow> rows = List.of();
  private Map<Scope, Map<String, String>> configuredByKey = Map.of();
  private Map<Scope, Map<String, List<Occurrence>>> wanted = Map.of();

  /**
   * @param predecessor the state of the previous process, if it is known
   * @param afterReload whether ssyncd saw that process stop in an orderly way
   */
  ServerStates(MapGlobs selection, @Nullable RuntimeState predecessor, boolean afterReload) {
    this.selection = selection;
    this.predecessorBackends =
        predecessor instanceof ServerStates before ? before.backends : Set.of();
    this.afterReload = afterReload;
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
    boolean changed = !newRows.isEmpty() || !settings.isEmpty() || readSelection.isEmpty();
    Map<String, Setting> updated = new LinkedHashMap<>();
    Map<ServerRow, String> identities = ServerRow.identify(newRows);
    boolean hasStateFile = newRows.stream().anyMatch(row -> row.hasStateFromBefore(process));
    for (ServerRow row : newRows) {
      boolean firstRead =
          !readSelection.equals(selection.toString()) && !backends.contains(row.backend());
      for (String name : row.replicatedSettings()) {
        String identity = identities.getOrDefault(row, "");
        String key = identity.isEmpty() ? "" : identity + " " + name;
        Setting setting = settings.get(row.backend() + "/" + row.name() + " " + name);
        if (setting == null) {
          setting = newSetting(row, name, key, firstRead);
          if (firstRead && hasStateFile && mayBeOutdated(row, name, process)) {
            setting.value = row.valueOf(name);
          }
        }
        update(setting, key, row.valueOf(name), firstRead, to);
        updated.put(setting.id(), setting);
      }
    }
    rows = newRows;
    settings = updated;
    readSelection = selection.toString();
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

  private static Setting newSetting(ServerRow row, String name, String key, boolean firstRead) {
    String configured =
        name.equals(WEIGHT) ? row.configuredWeight() : row.isDisabledInFile() ? MAINTENANCE : READY;
    Setting setting =
        new Setting(
            new Scope(Kind.HAPROXY_SERVER, row.backend()),
            row.name(),
            name,
            configured,
            key,
            configured);
    setting.awaitsEnabling = !firstRead && configured.equals(READY);
    return setting;
  }

  private static void update(
      Setting setting, String key, String value, boolean firstRead, Consumer<Change> to) {
    setting.awaitsEnabling &= value.equals(MAINTENANCE);
    // A slot that DNS has given another address keeps its state, which then belongs to no override.
    boolean sameServer = !key.isEmpty() && key.equals(setting.key);
    if (sameServer
        && !setting.awaitsEnabling
        && !value.equals(setting.value)
        && !value.equals(setting.planned)) {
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
    setting.value = setting.awaitsEnabling ? setting.configured : value;
    setting.planned = "";
  }

  /**
   * Returns whether a new process may have taken the value from an outdated {@code
   * server-state-file}, which must not count as an operator's change. A change of weight leaves no
   * trace in the row. It is trusted after a reload, because that usually saves the file anew.
   */
  private boolean mayBeOutdated(ServerRow row, String name, AdminSocket.ProcessInfo process) {
    return predecessorBackends.contains(row.backend())
        && (afterReload
            ? name.equals(STATE) && row.hasStateFromBefore(process)
            : row.secondsSinceChange() + 1 >= process.uptime().toSeconds());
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
                    && !each.awaitsEnabling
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
                .putText(each.planned)
                .putBoolean(each.awaitsEnabling));
    to.putName(readSelection);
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
          setting.awaitsEnabling = from.getBoolean();
          settings.put(setting.id(), setting);
        });
    readSelection = from.getName();
    backends =
        settings.values().stream().map(each -> each.backend.name()).collect(Collectors.toSet());
  }
}
