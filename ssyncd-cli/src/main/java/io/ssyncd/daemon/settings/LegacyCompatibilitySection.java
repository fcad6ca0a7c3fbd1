package io.ssyncd.daemon.settings;

import io.ssyncd.log.AddressRange;
import io.ssyncd.log.LogConfig;
import io.ssyncd.node.Warning;
import io.ssyncd.node.warning.LegacyPairWarning;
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
    Optional<Path> socket = Optional.empty();
    if (control.has("legacy-socket")) {
      Path path = control.path("legacy-socket", "/tmp/ssyncd_path");
      if (path.isAbsolute()) {
        socket = Optional.of(path);
      } else {
        control.wrong("legacy-socket", "must be an absolute path, not " + path);
      }
    }
    if (!legacy.present()) {
      return new Settings.Legacy(socket, Optional.empty(), List.of());
    }
    Optional<HostPort> listen = HostPort.parse(legacy.required("listen"), 1);
    if (listen.isEmpty() && legacy.has("listen")) {
      legacy.wrong("listen", HostPort.EXPECTED + ", not \"" + legacy.string("listen", "") + "\"");
    }
    listen.ifPresent(at -> checkPortDiffersFromRaft(legacy, at, log));
    List<AddressRange> allow = readAllowedRanges(legacy);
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

  private static void checkPortDiffersFromRaft(
      ConfigSection legacy, HostPort legacyAddress, @Nullable LogConfig log) {
    if (log != null && log.listenAddress().port() == legacyAddress.port()) {
      legacy.wrong(
          "listen",
          "needs its own port, because " + legacyAddress.port() + " is this member's Raft port");
    }
  }

  private static List<AddressRange> readAllowedRanges(ConfigSection legacy) {
    List<AddressRange> ranges = new ArrayList<>();
    for (String text : legacy.strings("allow", List.of())) {
      try {
        AddressRange range = AddressRange.parse(text);
        if (range.prefix() == 0) {
          legacy.wrong(
              "allow",
              "must list only the legacy backups, but this range matches every address: " + text);
        } else {
          ranges.add(range);
        }
      } catch (IllegalArgumentException e) {
        legacy.wrong("allow", "must be a list of IP addresses or CIDR ranges; " + e.getMessage());
      }
    }
    if (ranges.isEmpty()) {
      legacy.wrong(
          "allow",
          "is missing; list the IP addresses of the legacy backups, such as [\"10.0.0.2\"]");
    }
    return ranges;
  }
}
