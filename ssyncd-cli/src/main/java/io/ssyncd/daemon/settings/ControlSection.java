package io.ssyncd.daemon.settings;

import java.io.IOException;
import java.nio.file.FileSystems;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermission;
import java.util.EnumSet;
import java.util.Optional;
import java.util.Set;

/**
 * Reads the configuration section {@code control}, which sets up the socket that {@code ssyncdctl}
 * connects to.
 */
final class ControlSection {
  private ControlSection() {}

  static Settings.Control read(ConfigSection control) {
    Path socket = control.path("socket", "/run/ssyncd/ssyncd.sock");
    String mode = control.string("mode", "0660");
    Set<PosixFilePermission> permissions = EnumSet.noneOf(PosixFilePermission.class);
    if (mode.matches("0?[0-7]{3}")) {
      int bits = Integer.parseInt(mode, 8);
      // The PosixFilePermission constants are declared in order from owner-read (0400) down to
      // others-execute (0001).
      for (PosixFilePermission permission : PosixFilePermission.values()) {
        if ((bits & (0400 >> permission.ordinal())) != 0) {
          permissions.add(permission);
        }
      }
    } else {
      control.wrong("mode", "must be three octal digits such as \"0660\", not \"" + mode + "\"");
    }
    Optional<String> group = readGroup(control, "group");
    Optional<String> viewers = readGroup(control, "viewers");
    Optional<String> secrets = readGroup(control, "secrets");
    // Look up legacy-socket only to prevent an "unknown key" error. LegacyCompatibilitySection
    // reads its value.
    control.has("legacy-socket");
    control.reportUnknownKeys();
    return new Settings.Control(socket, permissions, group, viewers, secrets);
  }

  private static Optional<String> readGroup(ConfigSection control, String key) {
    Optional<String> group = control.string(key);
    if (group.isPresent()) {
      try {
        FileSystems.getDefault()
            .getUserPrincipalLookupService()
            .lookupPrincipalByGroupName(group.get());
      } catch (IOException e) {
        control.wrong(key, "names a group that does not exist on this host: " + group.get());
      }
    }
    return group;
  }
}
