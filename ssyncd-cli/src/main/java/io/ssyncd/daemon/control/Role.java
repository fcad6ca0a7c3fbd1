package io.ssyncd.daemon.control;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Locale;
import java.util.Set;

/**
 * What a group may do. Each role has a socket of its own, so that the kernel decides who has it.
 * The tool reads this as well.
 */
public enum Role {
  /** May look. */
  VIEWERS,
  /** May do everything, but see secrets. */
  GROUP,
  /** May see secrets as well. */
  SECRETS;

  /** All that changes nothing, whatever a request says beside its verb. */
  private static final Set<String> LOOKING =
      Set.of(
          "count",
          "data-status",
          "diff",
          "digest",
          "files-diff",
          "files-history",
          "files-status",
          "find",
          "history",
          "members",
          "mode",
          "ping",
          "show",
          "status",
          "top",
          "watch");

  /** What names the group in the configuration file. */
  String key() {
    return "control." + word();
  }

  private String word() {
    return name().toLowerCase(Locale.ROOT);
  }

  /** Whether it may use a verb. */
  public boolean mayUse(String verb) {
    return this != VIEWERS || LOOKING.contains(verb);
  }

  /**
   * Its socket.
   *
   * @param control what the configuration calls {@code control.socket}
   */
  public Path socket(Path control) {
    return this == GROUP ? control : control.resolveSibling(control.getFileName() + "." + word());
  }

  /**
   * The socket of the role that may most, of those that this process may connect to. Root and the
   * daemon's user may everything by the first, which is never one that an earlier daemon left.
   */
  public static Path best(Path control) {
    return isOwners(control)
        ? control
        : List.of(SECRETS, GROUP, VIEWERS).stream()
            .map(role -> role.socket(control))
            .filter(Files::isWritable)
            .findFirst()
            .orElse(control);
  }

  private static boolean isOwners(Path control) {
    try {
      Object user = Files.getAttribute(Path.of("/proc/self"), "unix:uid");
      return user.equals(0) || user.equals(Files.getAttribute(control, "unix:uid"));
    } catch (IOException e) {
      return false; // it is not there, or not to be seen: connecting says which
    }
  }
}
