package io.ssyncd.daemon.control.api;

import java.util.List;
import java.util.Map;
import java.util.stream.Collectors;

/**
 * Refuses the commands of an optional service that is not configured, without loading any of its
 * classes.
 */
public final class NotConfiguredHandlers {
  private NotConfiguredHandlers() {}

  public static Map<String, ControlHandler> fileSets() {
    return refusing(
        "files",
        List.of("status", "history", "diff", "write", "dismiss", "restore"),
        "no file sets are configured. Add ssyncd.files.sets.NAME { path = ... } on all members, and"
            + " restart them one at a time");
  }

  public static Map<String, ControlHandler> datasets() {
    return refusing(
        "data",
        List.of("status", "start", "snapshot", "pull", "drop"),
        "no datasets are configured. Add ssyncd.data.sets.NAME { zfs = ..., copies = ... } on all"
            + " members, and restart them one at a time");
  }

  public static Map<String, ControlHandler> directories() {
    return refusing(
        "directories",
        List.of(
            "status",
            "conflicts",
            "trash",
            "empty-trash",
            "dismiss",
            "restore",
            "refill",
            "choose",
            "confirm",
            "verify"),
        "no shared directories are configured. Add ssyncd.directories.sets.NAME { path ="
            + " ... } on all members, and restart them one at a time");
  }

  private static Map<String, ControlHandler> refusing(
      String group, List<String> verbs, String error) {
    ControlHandler refuse = (request, reply) -> reply.sendError(ExitCode.CONFIGURATION, error);
    return verbs.stream().collect(Collectors.toMap(verb -> group + "-" + verb, verb -> refuse));
  }
}
