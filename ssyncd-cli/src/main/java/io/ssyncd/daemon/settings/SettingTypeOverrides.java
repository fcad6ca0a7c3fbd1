package io.ssyncd.daemon.settings;

import io.ssyncd.daemon.hooks.HookEvent;
import io.ssyncd.daemon.settings.ConfigKeyRecorder.KeySpec;
import java.util.HashMap;
import java.util.Map;

/**
 * Supplies types and defaults for the generated configuration reference where {@link
 * ConfigKeyRecorder} cannot detect them. Detection fails if a key is parsed from a string, is read
 * only when present, or has a default that depends on other keys.
 */
final class SettingTypeOverrides {
  private static final String COMMAND = "program path, or list of path and arguments";
  private static final String STANDBY_SYNC_MODES = "one of continuous, on-promotion";
  private static final String SECONDS = "number of seconds";

  private final Map<String, KeySpec> overrides = new HashMap<>();

  private SettingTypeOverrides() {
    addOptional("control.mode", "octal mode", "0660");
    addOptional("control.group", "group name", "the daemon's group");
    addOptional("control.viewers", "group name", "");
    addOptional("control.secrets", "group name", "");
    addOptional("control.legacy-socket", "path", "");
    addOptional("legacy.listen", "HOST:PORT", "");
    addRequired("cluster.members.NAME.address", "HOST:PORT");
    addOptional("cluster.key-file", "path", "");
    addOptional("cluster.tls.certificate", "path", "");
    addOptional("cluster.tls.key", "path", "");
    addOptional("cluster.tls.ca", "path", "");
    addOptional("http.farms.FARM.config", "path", "from http.config-pattern");
    addOptional("http.farms.FARM.poundctl.program", "path", "");
    addOptional("http.farms.FARM.poundctl.socket", "path", "");
    addOptional("http.farms.FARM.materialise", STANDBY_SYNC_MODES, "from http.materialise");
    addOptional("http.materialise", STANDBY_SYNC_MODES, "continuous");
    addOptional("recent.conntrack", "auto, off or a path", "auto");
    addOptional("recent.policies.GLOB.seconds", SECONDS, "");
    addOptional("recent.materialise", STANDBY_SYNC_MODES, "continuous");
    addRequired("nft.from-recent.MAP.seconds", SECONDS);
    addOptional("nft.materialise", STANDBY_SYNC_MODES, "continuous");
    addOptional("promotion.track-file", "path", "");
    addOptional("promotion.notify-fifo", "path", "");
    addOptional("promotion.instances", "list", "all instances");
    addOptional(
        "promotion.follow-vip",
        "true or false",
        "true if promotion.vip or promotion.notify-fifo is set and promotion.track-file is not;"
            + " otherwise false");
    addOptional("files.sets.NAME.members", "list", "all balancers");
    addOptional("files.sets.NAME.check", COMMAND, "");
    addOptional("files.sets.NAME.reload", COMMAND, "");
    addOptional("files.sets.NAME.collect", "one of auto, by-hand", "auto");
    addOptional("data.min-free", "percentage, 0 % to 99 %", "10 %");
    addOptional("data.limit", "rate of at least 1 kB/s, or off", "50 MB/s");
    addOptional("data.sets.NAME.btrfs", "path", "");
    for (HookEvent event : HookEvent.values()) {
      addOptional("hooks." + event.configKey(), COMMAND, "");
    }
    addOptional("metrics.listen", "HOST:PORT or off", "127.0.0.1:7780");
  }

  static Map<String, KeySpec> all() {
    return Map.copyOf(new SettingTypeOverrides().overrides);
  }

  private void addOptional(String path, String type, String defaultValue) {
    overrides.put(path, KeySpec.optionalKey(type, defaultValue));
  }

  private void addRequired(String path, String type) {
    overrides.put(path, KeySpec.requiredKey(type));
  }
}
