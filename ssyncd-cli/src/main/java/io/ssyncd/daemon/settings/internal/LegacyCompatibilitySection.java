package io.ssyncd.daemon.settings.internal;

import io.ssyncd.daemon.settings.Settings;
import io.ssyncd.log.AddressRange;
import io.ssyncd.log.LogConfig;
import io.ssyncd.log.net.HostPort;
import io.ssyncd.node.Warning;
import io.ssyncd.node.warning.LegacyPairWarning;
import io.ssyncd.source.KindSettings;
import io.ssyncd.source.settings.Setting;
import io.ssyncd.source.settings.SettingGroup;
import java.net.InetSocketAddress;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import org.jspecify.annotations.Nullable;

/**
 * Reads {@code legacy} and {@code control.legacy-socket}, the settings for compatibility with the
 * C++ ssyncd.
 */
final class LegacyCompatibilitySection {
  static final SettingGroup SETTINGS = new SettingGroup("legacy");

  private static final Setting<Optional<HostPort>> LISTEN =
      SETTINGS.add(
          Setting.of("listen", "HOST:PORT", "", LegacyCompatibilitySection::readAddress),
          "Sets the address on which the leader sends sessions, unencrypted, to standby balancers"
              + " that still run the older C++ ssyncd during a migration. The port must differ from"
              + " the Raft port. Required if the section legacy is present.");
  private static final Setting<List<AddressRange>> ALLOW =
      SETTINGS.add(
          Setting.list("allow").map(LegacyCompatibilitySection::parseRanges),
          "Lists the IP addresses or CIDR ranges that may connect to legacy.listen. Required if the"
              + " section legacy is present.");

  private LegacyCompatibilitySection() {}

  /**
   * Reads and validates the settings for compatibility with the C++ ssyncd.
   *
   * @param log the settings from the section {@code cluster}, or null if that section is invalid
   * @param warnings receives warnings about valid but risky settings
   */
  static Settings.Legacy read(
      ConfigSection legacy,
      ConfigSection control,
      @Nullable LogConfig log,
      List<Warning> warnings) {
    Optional<Path> socket = ControlSection.LEGACY_SOCKET.read(control);
    if (socket.isPresent() && !socket.get().isAbsolute()) {
      ControlSection.LEGACY_SOCKET.reject(control, "must be an absolute path, not " + socket.get());
    }
    if (!legacy.present()) {
      return new Settings.Legacy(socket, Optional.empty(), List.of());
    }
    Optional<HostPort> listen = LISTEN.read(legacy);
    if (listen.isPresent() && log != null && log.listenAddress().port() == listen.get().port()) {
      LISTEN.reject(
          legacy,
          "needs its own port, because " + listen.get().port() + " is this member's Raft port");
    }
    List<AddressRange> allow = ALLOW.read(legacy);
    legacy.reportUnknownKeys();
    listen.ifPresent(
        at ->
            warnings.add(
                LegacyPairWarning.OLD_BACKUPS.createWarning(
                    "Any client in "
                        + allow
                        + " that connects to "
                        + at.host()
                        + ":"
                        + at.port()
                        + " (legacy.listen) receives all sessions and their keys without"
                        + " encryption. Remove the section legacy after the migration.")));
    return new Settings.Legacy(
        socket, listen.map(at -> InetSocketAddress.createUnresolved(at.host(), at.port())), allow);
  }

  private static Optional<HostPort> readAddress(KindSettings legacy, String key) {
    Optional<HostPort> address = HostPort.parse(legacy.required(key), 1);
    if (address.isEmpty() && legacy.has(key)) {
      legacy.wrong(key, HostPort.EXPECTED + ", not \"" + legacy.string(key, "") + "\"");
    }
    return address;
  }

  private static List<AddressRange> parseRanges(
      KindSettings legacy, String key, List<String> texts) {
    List<AddressRange> ranges = new ArrayList<>();
    for (String text : texts) {
      try {
        AddressRange range = AddressRange.parse(text);
        if (range.prefix() == 0) {
          legacy.wrong(
              key,
              "must list only the legacy backups, but this range matches every address: " + text);
        } else {
          ranges.add(range);
        }
      } catch (IllegalArgumentException e) {
        legacy.wrong(key, "must be a list of IP addresses or CIDR ranges; " + e.getMessage());
      }
    }
    if (ranges.isEmpty()) {
      legacy.wrong(
          key, "is missing; list the IP addresses of the legacy backups, such as [\"10.0.0.2\"]");
    }
    return ranges;
  }
}
