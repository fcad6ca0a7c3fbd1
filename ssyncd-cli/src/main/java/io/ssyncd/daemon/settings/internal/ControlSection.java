package io.ssyncd.daemon.settings.internal;

import io.ssyncd.daemon.settings.Settings;
import io.ssyncd.log.file.OwnFiles;
import io.ssyncd.source.KindSettings;
import io.ssyncd.source.settings.Reload;
import io.ssyncd.source.settings.Setting;
import io.ssyncd.source.settings.SettingGroup;
import java.io.IOException;
import java.nio.file.FileSystems;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermission;
import java.util.Optional;
import java.util.Set;

/**
 * Reads the configuration section {@code control}, which sets up the socket that {@code ssyncdctl}
 * connects to.
 */
final class ControlSection {
  static final SettingGroup SETTINGS = new SettingGroup("control");

  private static final Setting<Path> SOCKET =
      SETTINGS.add(
          Setting.path("socket", "/run/ssyncd/ssyncd.sock"),
          "Sets the Unix socket that ssyncdctl connects to. The daemon creates the socket's"
              + " directory if necessary.");
  private static final Setting<Set<PosixFilePermission>> MODE =
      SETTINGS.add(
          Setting.text("mode", "0660").withType("octal mode").map(ControlSection::parseMode),
          Reload.CONTROL_SOCKET,
          "Sets the permissions of the control socket. Every user who can connect can control the"
              + " cluster and delete the replicated sticky sessions.");
  private static final Setting<Optional<String>> GROUP =
      SETTINGS.add(
          Setting.of("group", "group name", "the daemon's group", ControlSection::readGroup),
          Reload.CONTROL_SOCKET,
          "Names the group that owns the control socket and its directory. Users in this group can"
              + " run every command. Membership of this group does not let them see secret session"
              + " keys, such as those of Pound's BASIC sessions, which contain passwords.");
  private static final Setting<Optional<String>> VIEWERS =
      SETTINGS.add(
          Setting.of("viewers", "group name", "", ControlSection::readGroup),
          Reload.CONTROL_SOCKET,
          "Names a group whose users can run only read-only commands. The daemon creates a separate"
              + " socket for this group next to control.socket.");
  private static final Setting<Optional<String>> SECRETS =
      SETTINGS.add(
          Setting.of("secrets", "group name", "", ControlSection::readGroup),
          Reload.CONTROL_SOCKET,
          "Names a group whose users can run every command and can also see, search for and save"
              + " secret session keys. A session key is secret if it may contain a password, as in"
              + " Pound's BASIC sessions. The daemon creates a separate socket for this group next"
              + " to control.socket.");
  static final Setting<Optional<Path>> LEGACY_SOCKET =
      SETTINGS.add(
          Setting.path("legacy-socket", "/tmp/ssyncd_path").optional(),
          "Sets the Unix socket on which the daemon accepts commands from the legacy tool (the"
              + " ssyncdctl of the older C++ ssyncd), usually /tmp/ssyncd_path. Only the socket's"
              + " owner can connect. If this key is not set, the ssyncdctl of the C++ ssyncd cannot"
              + " control this daemon.");

  private ControlSection() {}

  static Settings.Control read(ConfigSection control) {
    Settings.Control read =
        new Settings.Control(
            SOCKET.read(control),
            MODE.read(control),
            GROUP.read(control),
            VIEWERS.read(control),
            SECRETS.read(control));
    // LegacyCompatibilitySection reads this key later, so it must not be reported as unknown.
    LEGACY_SOCKET.isSet(control);
    control.reportUnknownKeys();
    return read;
  }

  private static Set<PosixFilePermission> parseMode(KindSettings control, String key, String mode) {
    if (mode.matches("0?[0-7]{3}")) {
      return OwnFiles.permissionsOf(Integer.parseInt(mode, 8));
    }
    control.wrong(key, "must be three octal digits such as \"0660\", not \"" + mode + "\"");
    return Set.of();
  }

  private static Optional<String> readGroup(KindSettings control, String key) {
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
