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
import java.util.function.BiConsumer;
import java.util.function.BiPredicate;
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

  private final ServerStateFileFilter stateFile;

  /** The selection at the last read, or empty before the first one. */
  private String readSelection = "";

  private Map<String, Setting> settings = new LinkedHashMap<>();
  private Set<String> backends = Set.of();
  private List<ServerRow> rows = List.of();
  private Map<Scope, Map<String, String>> configuredByKey = Map.of();
  private final Map<Scope, Map<String, String>> wanted = new HashMap<>();
  private int version;

  /**
   * @param predecessor the state of the previous process, if it is known
   * @param readAtReload whether its last read is {@linkplain ServerStateFileFilter#isComparable
   *     comparable}
   */
  ServerStates(MapGlobs selection, @Nullable RuntimeState predecessor, boolean readAtReload) {
    this.selection = selection;
    stateFile =
        predecessor instanceof ServerStates before
            ? new ServerStateFileFilter(before.backends, readAtReload ? before.rows : List.of())
            : new ServerStateFileFilter(Set.of(), List.of());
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
      rows = newRows;
      return false;
    }
    boolean changed = !newRows.isEmpty() || !settings.isEmpty() || readSelection.isEmpty();
    Map<String, Setting> updated = new LinkedHashMap<>();
    Map<ServerRow, String> identities = ServerRow.identify(newRows);
    BiPredicate<ServerRow, String> fromStateFile = stateFile.forFirstRead(newRows, process);
    for (ServerRow row : newRows) {
      boolean firstRead =
          !readSelection.equals(selection.toString()) && !backends.contains(row.backend());
      for (String name : row.replicatedSettings()) {
        String identity = identities.getOrDefault(row, "");
        String key = identity.isEmpty() ? "" : identity + " " + name;
        Setting setting = settings.get(row.fullName() + " " + name);
        if (setting == null) {
          setting = newSetting(row, name, key, firstRead);
          if (firstRead && fromStateFile.test(row, name)) {
            setting.value = row.valueOf(name);
          }
        }
        update(setting, key, row.valueOf(name), firstRead, to);
        updated.put(setting.id(), setting);
      }
    }
    rows = newRows;
    settings = updated;
    version += changed ? 1 : 0;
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
    Map<String, String> values = wanted.computeIfAbsent(scope, unused -> new HashMap<>());
    if (occurrences == null || occurrences.isEmpty()) {
      values.remove(key);
    } else {
      values.put(key, occurrences.get(0).value());
    }
  }

  @Override
  public Set<Scope> findOutdatedScopes() {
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
    return wanted
        .getOrDefault(setting.backend, Map.of())
        .getOrDefault(setting.key, setting.configured);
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
        rows.stream().filter(ServerRow::hasAgent).map(ServerRow::fullName).toList();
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
  public void decode(Decoder checkpoint, Decoder from) {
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
