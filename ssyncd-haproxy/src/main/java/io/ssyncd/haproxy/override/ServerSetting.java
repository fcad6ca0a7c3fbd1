package io.ssyncd.haproxy.override;

import io.ssyncd.haproxy.admin.AdminSocket;
import io.ssyncd.haproxy.admin.CliCommand;
import io.ssyncd.session.Kind;
import java.io.IOException;
import java.util.List;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** What commands can change about a server. A key is the server's identity, a blank and a word. */
enum ServerSetting {
  ADDRESS("addr"),
  HOST_NAME("fqdn"),
  WEIGHT("weight"),
  MAXCONN("maxconn"),
  CHECK_ADDRESS("check-addr"),
  CHECK_PORT("check-port"),
  AGENT_ADDRESS("agent-addr"),
  AGENT_PORT("agent-port"),
  AGENT_SEND("agent-send"),
  HEALTH_CHECK("health-check"),
  AGENT_CHECK("agent-check"),
  /** It comes last, so that a server receives clients only with its other settings. */
  STATE("state");

  /** The word in the key of {@code add server} and {@code del server}. */
  static final String DEFINITION = "server";

  /** The column {@code slim} of {@code show stat}. */
  private static final int SESSION_LIMIT = 6;

  private static final Pattern SUCCESS =
      Pattern.compile(
          "(?s)|(IP changed|port changed|no need to change|nothing changed|\\S+ changed its"
              + " FQDN).*");

  final String word;

  ServerSetting(String word) {
    this.word = word;
  }

  static String keyOf(String server, String word) {
    return server + " " + word;
  }

  static String serverOf(String key) {
    return key.substring(0, Math.max(0, key.lastIndexOf(' ')));
  }

  static String wordOf(String key) {
    return key.substring(key.lastIndexOf(' ') + 1);
  }

  static @Nullable ServerSetting ofWord(String word) {
    return Stream.of(values()).filter(each -> each.word.equals(word)).findFirst().orElse(null);
  }

  /** Returns whether an entry keeps new clients away from a server. */
  static boolean isHold(Applied entry) {
    return entry.scope().kind() == Kind.HAPROXY_SERVER
        && wordOf(entry.key()).equals(STATE.word)
        && !entry.values().contains("ready");
  }

  /** Returns whether HAProxy has accepted a change of a setting. */
  static boolean isSuccess(String message) {
    return SUCCESS.matcher(message).matches();
  }

  /** Returns the current value, or an empty text if there is none or HAProxy does not show it. */
  String read(AdminSocket socket, ServerRow row) throws IOException, InterruptedException {
    return switch (this) {
      case ADDRESS -> row.address();
      case HOST_NAME -> row.column(ServerRow.Column.HOST_NAME);
      case WEIGHT -> row.column(ServerRow.Column.WEIGHT);
      case MAXCONN -> readMaxconn(socket, row);
      case CHECK_ADDRESS -> row.column(ServerRow.Column.CHECK_ADDRESS);
      case CHECK_PORT -> row.column(ServerRow.Column.CHECK_PORT);
      case AGENT_ADDRESS -> row.column(ServerRow.Column.AGENT_ADDRESS);
      case AGENT_PORT -> row.column(ServerRow.Column.AGENT_PORT);
      case AGENT_SEND -> "";
      case HEALTH_CHECK -> onIf(row.checkState() & ServerRow.CHECK_ENABLED);
      case AGENT_CHECK -> onIf(row.agentState() & ServerRow.CHECK_ENABLED);
      case STATE -> row.state();
    };
  }

  private static String readMaxconn(AdminSocket socket, ServerRow row)
      throws IOException, InterruptedException {
    List<String> lines =
        socket.call("show stat #" + row.backendId() + " 4 " + row.id()).lines().toList();
    String[] columns = (lines.size() > 1 ? lines.get(1) : "").split(",", -1);
    if (columns.length <= SESSION_LIMIT) {
      throw new IOException("\"show stat\" does not list " + row.fullName());
    }
    return columns[SESSION_LIMIT].isEmpty() ? "0" : columns[SESSION_LIMIT];
  }

  private static String onIf(int bit) {
    return bit == 0 ? "off" : "on";
  }

  /**
   * Returns the value that the server had at first, or null if HAProxy does not keep it.
   *
   * @param added whether {@code add server} has created the server
   */
  @Nullable String configured(ServerRow row, boolean added) {
    return switch (this) {
      case WEIGHT -> row.column(ServerRow.Column.CONFIGURED_WEIGHT);
      case HEALTH_CHECK -> onIf(added ? 0 : row.checkState() & ServerRow.CHECK_CONFIGURED);
      case AGENT_CHECK -> onIf(added ? 0 : row.agentState() & ServerRow.CHECK_CONFIGURED);
      case STATE -> added ? "maint" : row.configuredState();
      default -> null;
    };
  }

  /** Returns whether only a command can make HAProxy show another value than the given one. */
  boolean isComparable(ServerRow row, String value) {
    boolean hasAgent = (row.agentState() & ServerRow.CHECK_ENABLED) != 0;
    return switch (this) {
      case ADDRESS -> row.dnsName().isEmpty() && !value.matches(".*:[-+]\\d+");
      case WEIGHT -> !hasAgent && !row.hasSrvRecord();
      case STATE, MAXCONN -> !hasAgent;
      case AGENT_SEND -> false;
      default -> true;
    };
  }

  /** Returns null if no command can set the value. */
  @Nullable CliCommand command(ServerRow row, String value) {
    String server = row.fullName();
    if (!AdminSocket.isQuotable(value)
        || ((this == CHECK_PORT || this == AGENT_PORT) && value.equals("0"))) {
      return null;
    }
    String verb = value.equals("on") ? "enable" : "disable";
    return switch (this) {
      case ADDRESS -> addressCommand(row, value);
      case MAXCONN -> CliCommand.of("set", "maxconn", "server", server, value);
      case HEALTH_CHECK -> CliCommand.of(verb, "health", server);
      case AGENT_CHECK -> CliCommand.of(verb, "agent", server);
      default -> CliCommand.of("set", "server", server, word, value);
    };
  }

  /** A server with a mapped port would lose the mapping if the command repeated its port. */
  private static CliCommand addressCommand(ServerRow row, String address) {
    int colon = address.lastIndexOf(':');
    String host = address.substring(0, colon);
    String port = address.substring(colon + 1);
    return port.equals(row.port())
        ? CliCommand.of("set", "server", row.fullName(), "addr", host)
        : CliCommand.of("set", "server", row.fullName(), "addr", host, "port", port);
  }
}
