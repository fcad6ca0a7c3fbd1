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
import java.util.Objects;
import java.util.Set;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** Runs one command for a server in the local HAProxy, and turns its result into records. */
public final class ServerChanges {
  static final String ADDED = "New server registered";
  static final String DELETED = "Server deleted";

  private static final Pattern NEW_HOST = Pattern.compile("IP changed from '[^']*' to '([^']+)'");
  private static final Pattern NEW_PORT = Pattern.compile("port changed from '[^']*' to '(\\d+)'");
  private static final Set<String> CHECK_RESULTS = Set.of("health", "agent");

  private final Pass pass;
  private final Backend backend;
  private final Change change;
  private final CliCommand command;

  ServerChanges(Pass pass, Backend backend, Change change) {
    this.pass = pass;
    this.backend = backend;
    this.change = change;
    this.command = change.call.command();
  }

  /** Returns whether a command changes a server in a way that is stored. */
  public static boolean isStored(CliCommand command) {
    return command.startsWith("add server")
        || command.startsWith("del server")
        || !settingsOf(command).isEmpty();
  }

  /** Returns whether a command acts once on a server. The next check can undo a forced result. */
  public static boolean isMomentary(CliCommand command) {
    return command.startsWith("shutdown sessions server")
        || (command.startsWith("set server") && CHECK_RESULTS.contains(command.word(3)));
  }

  private static List<ServerSetting> settingsOf(CliCommand command) {
    if (command.word(0).equals("enable") || command.word(0).equals("disable")) {
      return switch (command.word(1)) {
        case "server" -> List.of(ServerSetting.STATE);
        case "health" -> List.of(ServerSetting.HEALTH_CHECK);
        case "agent" -> List.of(ServerSetting.AGENT_CHECK);
        default -> List.of();
      };
    } else if (command.startsWith("set weight")) {
      return List.of(ServerSetting.WEIGHT);
    } else if (command.startsWith("set maxconn server")) {
      return List.of(ServerSetting.MAXCONN);
    }
    ServerSetting setting =
        command.startsWith("set server") ? ServerSetting.ofWord(command.word(3)) : null;
    if (command.word(5).equals("port") && setting == ServerSetting.CHECK_ADDRESS) {
      return List.of(setting, ServerSetting.CHECK_PORT);
    } else if (command.word(5).equals("port") && setting == ServerSetting.AGENT_ADDRESS) {
      return List.of(setting, ServerSetting.AGENT_PORT);
    }
    return Stream.ofNullable(setting).toList();
  }

  /** Returns the index of the word {@code BACKEND/SERVER}. */
  private static int indexOfServer(CliCommand command) {
    return command.startsWith("set maxconn") || command.startsWith("shutdown") ? 3 : 2;
  }

  private static String backendOf(CliCommand command) throws RefusedCommandException {
    String word = command.word(indexOfServer(command));
    if (word.indexOf('/') <= 0) {
      throw new RefusedCommandException("it names no server as BACKEND/SERVER");
    }
    return word.substring(0, word.indexOf('/'));
  }

  private static String serverOf(CliCommand command) {
    String word = command.word(indexOfServer(command));
    return word.substring(word.indexOf('/') + 1);
  }

  static Scope scopeOf(AdminSocket socket, CliCommand command)
      throws IOException, InterruptedException, RefusedCommandException {
    String name = backendOf(command);
    if (name.startsWith("#")) {
      List<ServerRow> rows = ServerRow.read(socket, name);
      if (rows.isEmpty()) {
        throw new RefusedCommandException("no backend with servers has this number");
      }
      name = rows.get(0).backend();
    }
    return OverrideKind.SERVERS.scopeOf(name);
  }

  /** Replaces the numbers and the slot's name in a command with what all balancers understand. */
  public static CliCommand withIdentity(AdminSocket socket, CliCommand command)
      throws IOException, InterruptedException, RefusedCommandException {
    List<ServerRow> rows = ServerRow.read(socket, backendOf(command));
    ServerRow row = ServerRow.find(rows, serverOf(command));
    return row == null
        ? command
        : command.withWord(
            indexOfServer(command),
            row.backend() + "/" + requireIdentity(ServerRow.identify(rows).get(row.name())));
  }

  /** The inverse of {@link #withIdentity} for this balancer. */
  public static CliCommand withLocalName(AdminSocket socket, CliCommand command)
      throws IOException, InterruptedException, RefusedCommandException {
    String name = backendOf(command);
    return ServerRow.identify(ServerRow.read(socket, name)).entrySet().stream()
        .filter(each -> each.getValue().equals(serverOf(command)))
        .findFirst()
        .map(each -> command.withWord(indexOfServer(command), name + "/" + each.getKey()))
        .orElse(command);
  }

  private static String requireIdentity(@Nullable String identity) throws RefusedCommandException {
    if (identity == null) {
      throw new RefusedCommandException(
          "this DNS slot has no address, and each balancer fills its slots in another order");
    }
    return identity;
  }

  /**
   * Returns the command for a stored definition.
   *
   * @param arguments the address and the options, as {@link CliCommand#encode} joins them
   */
  static CliCommand addition(String server, String arguments) {
    List<String> words = new ArrayList<>(List.of("add", "server", server));
    words.addAll(CliCommand.split(arguments).get(0).words());
    return new CliCommand(words, null);
  }

  void run() throws IOException, InterruptedException, RefusedCommandException {
    ServerRow row = ServerRow.find(backend.rows, serverOf(command));
    if (command.startsWith("add server") || command.startsWith("del server")) {
      define(row == null ? serverOf(command) : row.name(), row);
    } else if (row == null) {
      var unused = change.runOn(pass.socket);
    } else {
      set(row);
    }
  }

  private void define(String server, @Nullable ServerRow row)
      throws IOException, InterruptedException, RefusedCommandException {
    boolean adds = command.word(0).equals("add");
    if (row != null && !adds && !server.equals(backend.identityOf(row))) {
      throw new RefusedCommandException("each balancer fills its DNS slots in another order");
    }
    List<String> words = command.words();
    String arguments = new CliCommand(words.subList(3, words.size()), null).encode();
    if (arguments.length() > MapCommands.MAX_ENTRY_BYTES) {
      throw new RefusedCommandException(
          "its options exceed " + MapCommands.MAX_ENTRY_BYTES + " bytes");
    }
    Loaded loaded = backend.loadDefinition(server);
    Applied undone = backend.entry(server, ServerSetting.DEFINITION);
    // HAProxy cannot restore a file's server whose deletion was not committed, or was reset.
    boolean repeats =
        !adds && row == null && undone != null && !undone.isInForce() && !undone.written();
    if (repeats) {
      change.response = DELETED + ".\n";
    }
    if (repeats || change.runOn(pass.socket).contains(adds ? ADDED : DELETED)) {
      String key = ServerSetting.keyOf(server, ServerSetting.DEFINITION);
      List<Occurrence> result = adds ? List.of(Occurrence.appended(arguments, 0)) : List.of();
      backend.forgetSettings(server);
      add(key, pass.newRecord(change, key, result, loaded, null), loaded);
    }
  }

  private void set(ServerRow row)
      throws IOException, InterruptedException, RefusedCommandException {
    String identity = requireIdentity(backend.identityOf(row));
    Map<ServerSetting, Loaded> before = new LinkedHashMap<>();
    Map<ServerSetting, String> keys = new HashMap<>();
    for (ServerSetting setting : settingsOf(command)) {
      OverrideRecord held =
          ServerWriter.recordFor(backend, row, setting, key -> pass.record(backend.scope, key));
      String key = held != null ? held.key() : ServerSetting.keyOf(identity, setting.word);
      boolean slot = !ServerSetting.serverOf(key).equals(row.name());
      if (slot && (setting == ServerSetting.ADDRESS || setting == ServerSetting.HOST_NAME)) {
        throw new RefusedCommandException("the address of this slot comes from DNS");
      }
      keys.put(setting, key);
      before.put(setting, backend.load(row, setting, slot));
    }
    if (!ServerSetting.isSuccess(change.runOn(pass.socket))) {
      return;
    }
    OverrideRecord definition =
        pass.record(backend.scope, ServerSetting.keyOf(row.name(), ServerSetting.DEFINITION));
    for (Map.Entry<ServerSetting, Loaded> each : before.entrySet()) {
      Loaded loaded = each.getValue();
      String target =
          loaded.target().equals(Loaded.ANY_TARGET) || loaded.target().equals(Backend.SLOT)
              ? ""
              : loaded.target();
      List<Occurrence> result = List.of(Occurrence.ofSetting(resultOf(each.getKey(), row), target));
      String key = Objects.requireNonNull(keys.get(each.getKey()));
      add(
          ServerSetting.keyOf(row.name(), each.getKey().word),
          pass.newRecord(change, key, result, loaded, definition),
          loaded);
    }
  }

  /** Takes the value from HAProxy, which resolves percentages. */
  private String resultOf(ServerSetting setting, ServerRow before)
      throws IOException, InterruptedException {
    if (setting == ServerSetting.AGENT_SEND) {
      return command.word(4);
    } else if (setting == ServerSetting.STATE) {
      return switch (command.word(0)) {
        case "enable" -> "ready";
        case "disable" -> "maint";
        default -> command.word(4);
      };
    }
    if (setting == ServerSetting.ADDRESS) {
      return newAddress(before);
    }
    ServerRow row = backend.readAgain().row(before.name());
    if (row == null) {
      throw new IOException(before.fullName() + " was deleted meanwhile");
    }
    return setting.read(pass.socket, row);
  }

  /** HAProxy 3 changes the address only after its response, so a read could miss that. */
  private String newAddress(ServerRow before) {
    Matcher host = NEW_HOST.matcher(change.response);
    Matcher port = NEW_PORT.matcher(change.response);
    return (host.find() ? host.group(1) : before.column(ServerRow.Column.ADDRESS))
        + ":"
        + (command.word(6).matches("[-+]\\d+")
            ? command.word(6)
            : port.find() ? port.group(1) : before.port());
  }

  private void add(String localKey, OverrideRecord record, Loaded loaded) {
    change.records.add(record);
    pass.adopt(localKey, record, loaded, record.values());
  }
}
