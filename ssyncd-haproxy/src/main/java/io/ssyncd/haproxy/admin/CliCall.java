package io.ssyncd.haproxy.admin;

import java.io.IOException;
import java.util.List;
import java.util.regex.Pattern;

/**
 * A command, and the client that has sent it.
 *
 * @param user the name of the client's Unix user
 * @param modes the commands with which the client has set up its session, such as {@code set
 *     severity-output number}
 */
public record CliCall(CliCommand command, String user, List<CliCommand> modes) {
  private static final Pattern SEVERITY = Pattern.compile("^\\[\\w+]: ");

  public CliCall with(CliCommand other) {
    return new CliCall(other, user, modes);
  }

  /** Returns HAProxy's exact response, without the final empty line. */
  public String runOn(AdminSocket socket) throws IOException, InterruptedException {
    socket.runAll(modes.stream().map(CliCommand::encode).toList());
    String response = socket.call(command.encode());
    if (!modes.isEmpty()) {
      socket.runAll(List.of("set severity-output none"));
    }
    return response;
  }

  /** Returns a response without its severity and its outer blanks. */
  public static String messageOf(String response) {
    return SEVERITY.matcher(response).replaceFirst("").strip();
  }
}
