package io.ssyncd.haproxy.socket;

import io.ssyncd.haproxy.admin.CliCommand;
import io.ssyncd.haproxy.override.CertificateChanges;
import io.ssyncd.haproxy.override.MapChanges;
import io.ssyncd.haproxy.override.ServerChanges;
import java.util.List;

/** What the cluster socket does with a command. */
enum CommandType {
  /** It changes how this connection treats later commands. */
  MODE,
  /** It goes to the local HAProxy. */
  READING,
  SERVER,
  MAP,
  CERTIFICATE,
  TABLE,
  /** It runs on every balancer, and is not stored. */
  MOMENTARY,
  REFUSED;

  private static final List<String> MODES =
      List.of("experimental-mode", "expert-mode", "set severity-output", "operator", "user");

  private static final List<String> READS =
      List.of("show", "get", "help", "echo", "wait", "dump stats-file", "acme status");

  static CommandType of(CliCommand command) {
    if (MODES.stream().anyMatch(command::startsWith)) {
      return MODE;
    } else if (READS.stream().anyMatch(command::startsWith)) {
      return READING;
    } else if (ServerChanges.isMomentary(command)) {
      return MOMENTARY;
    } else if (ServerChanges.isStored(command)) {
      return SERVER;
    } else if (MapChanges.isChange(command)) {
      return MAP;
    } else if (CertificateChanges.isChange(command)) {
      return CERTIFICATE;
    }
    return command.startsWith("set table") || command.startsWith("clear table") ? TABLE : REFUSED;
  }
}
