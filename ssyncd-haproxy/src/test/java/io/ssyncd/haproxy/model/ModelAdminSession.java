package io.ssyncd.haproxy.model;

import static io.ssyncd.haproxy.model.HaproxyModel.TABLE;
import static java.nio.charset.StandardCharsets.ISO_8859_1;

import io.ssyncd.haproxy.model.SimulatedSockets.Connection;
import io.ssyncd.node.runtime.SimulatedRuntime;
import java.math.BigDecimal;
import java.nio.ByteBuffer;
import java.util.Collection;
import java.util.List;
import java.util.Objects;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * One interactive connection to the admin socket. The responses have only the fields that ssyncd
 * reads. A command that the model does not know fails the test.
 */
final class ModelAdminSession implements SimulatedSockets.Handler {
  private static final Pattern CLEAR_KEY = Pattern.compile("(?s)clear table (\\S+) key (.+)");
  private static final Pattern ARGUMENT = Pattern.compile("(?s)(?:[^\\\\ \t;<]|\\\\.)++");
  private static final Pattern ESCAPE = Pattern.compile("(?s)\\\\(.)");
  private static final String SHOW_KEY = "show table " + TABLE + " key ";
  private static final Pattern SET_TAG =
      Pattern.compile("set table " + TABLE + " key (\\S+) data\\.gpt0 (\\d+)");

  private final ModelProcess process;
  private final Connection connection;
  private final Runnable onClosed;

  ModelAdminSession(ModelProcess process, Connection connection, Runnable onClosed) {
    this.process = process;
    this.connection = connection;
    this.onClosed = onClosed;
  }

  @Override
  public void onInput(ByteBuffer input) {
    String text = ISO_8859_1.decode(input.duplicate()).toString();
    int end = text.lastIndexOf('\n') + 1;
    input.position(input.position() + end);
    text.substring(0, end)
        .lines()
        .forEach(line -> connection.respond(ISO_8859_1.encode(run(process, line) + "\n> ")));
  }

  @Override
  public void onClosed() {
    onClosed.run();
  }

  static String run(ModelProcess process, String command) {
    if (command.startsWith(SHOW_KEY)) {
      process.lookups++;
      ModelTable.Entry entry = process.table.get(unquote(command.substring(SHOW_KEY.length())));
      return entry == null ? "" : showEntries(process.table, List.of(entry));
    }
    Matcher clearKey = CLEAR_KEY.matcher(command);
    if (clearKey.matches()) {
      return clearKey.group(1).equals(TABLE)
          ? clear(process.table, unquote(clearKey.group(2)))
          : "No such table\n";
    }
    return switch (command) {
      case "prompt", "set severity-output none", "experimental-mode on" -> "";
      case "show cli level" -> "admin\n";
      case "show info", "show info float" -> showInfo(process);
      case "show peers" -> showPeers(process);
      case "show servers state" -> showServers(process);
      case "show env HAPROXY_CFGFILES" -> "Variable not found\n";
      case "show table" -> tableHeader(process.table);
      case "show table " + TABLE -> {
        process.listings++;
        yield showEntries(process.table, process.table.entries());
      }
      case "show stat -1 2 -1" -> {
        process.table.briefAllocations =
            Objects.requireNonNullElse(process.nextBriefAllocations.poll(), 0);
        yield "# pxname,svname,qcur,qmax,scur,smax,slim,stot,\n%s,BACKEND,0,0,%s,0,0,%s,\n"
            .formatted(TABLE, process.table.pendingRequests + process.downloads, process.requests);
      }
      case "set var proc.ssyncd_connected int(1)" -> "";
      case "get var proc.ssyncd_filled" ->
          process.filled ? "proc.ssyncd_filled: type=sint value=<1>\n" : "Variable not found.\n";
      default -> {
        change(process, command);
        yield "";
      }
    };
  }

  private static String unquote(String argument) {
    if (!ARGUMENT.matcher(argument).matches()) {
      throw new AssertionError("HAProxy would not take \"" + argument + "\" for one argument.");
    }
    return ESCAPE.matcher(argument).replaceAll("$1");
  }

  private static String clear(ModelTable table, String key) {
    ModelTable.Entry entry = table.get(key);
    return entry == null || table.remove(entry) ? "" : "Entry currently in use, cannot remove\n";
  }

  private static void change(ModelProcess process, String command) {
    ModelTable table = process.table;
    Matcher setTag = SET_TAG.matcher(command);
    if (command.equals("set var proc.ssyncd_filled int(1)")) {
      process.filled = true;
    } else if (command.equals("clear table " + TABLE)) {
      table.entries().forEach(table::remove);
    } else if (setTag.matches()) {
      table.storeLocal(setTag.group(1)).tag = Long.parseLong(setTag.group(2));
      process.wakePeer();
    } else {
      throw new AssertionError("The model of HAProxy lacks the command \"" + command + "\".");
    }
  }

  private static String showInfo(ModelProcess process) {
    return "Version: 2.6.12\nUptime_sec: "
        + BigDecimal.valueOf(process.nowMs() - process.startedMs, 3)
        + "\nStopping: "
        + (process.stopping ? 1 : 0)
        + "\nStart_time_sec: "
        + BigDecimal.valueOf(SimulatedRuntime.START.toEpochMilli() + process.startedMs, 3)
        + "\n";
  }

  private static String showPeers(ModelProcess process) {
    return """
    0x1: [01/Jan/2030:00:00:00] id=ssyncd disabled=0 flags=0x%s task_calls=1
      0x2: id=ssyncd(remote,%s) addr=unix last_status=%s
      0x3: id=haproxy(local,inactive) addr=unix last_status=%s
    """
        .formatted(
            process.transferComplete ? "100" : "0",
            process.peer == null ? "inactive" : "active",
            process.peer == null ? "CONN" : "ESTA",
            process.transferStarted ? "ESTA" : "NONE");
  }

  /** The servers are on Unix sockets, and have no health checks. */
  private static String showServers(ModelProcess process) {
    StringBuilder output = new StringBuilder("1\n");
    int id = 0;
    for (String name : process.servers) {
      output.append("1 " + TABLE + " " + ++id + " " + name);
      output.append(" - 2 0 1 1 0 1 0 2 0 0 0 0 - 0 - 0 0 - - 0\n");
    }
    return output.toString();
  }

  private static String tableHeader(ModelTable table) {
    return "# table: %s, type: string, size:%s, used:%s\n"
        .formatted(TABLE, table.size, table.used() + table.briefAllocations);
  }

  private static String showEntries(ModelTable table, Collection<ModelTable.Entry> entries) {
    StringBuilder output = new StringBuilder(tableHeader(table));
    for (ModelTable.Entry entry : entries) {
      output.append(
          "0x1: key=%s use=%s exp=%s server_id=%s gpt0=%s server_key=%s\n"
              .formatted(
                  entry.key,
                  entry.trackers,
                  table.remainingMs(entry),
                  entry.serverId,
                  entry.tag,
                  Objects.requireNonNullElse(entry.serverName, "-")));
    }
    return output.toString();
  }
}
