package io.ssyncd.daemon.settings;

import io.ssyncd.daemon.hooks.HookEvent;
import io.ssyncd.daemon.settings.ConfigReferenceKeyRecorder.KeySpec;
import java.util.HashMap;
import java.util.Map;

/**
 * Supplies types and defaults for the generated configuration reference where {@link
 * ConfigReferenceKeyRecorder} cannot detect them. Detection fails if a key is parsed from a string,
 * is read only when present, or has a default that depends on other keys.
 */
final class ConfigReferenceTypesAndDefaults {
  private static final String COMMAND = "program path, or list of path and arguments";
  private static final String STANDBY_SYNC_MODES = "one of continuous, on-promotion";
  private static final String SECONDS = "number of seconds";

  private final Map<String, KeySpec> overrides = new HashMap<>();

  private ConfigReferenceTypesAndDefaults() {
    overrideOptionalKey("control.mode", "octal mode", "0660");
    overrideOptionalKey("control.group", "group name", "the daemon's group");
    overrideOptionalKey("control.viewers", "group name", "");
    overrideOptionalKey("control.secrets", "group name", "");
    overrideOptionalKey("control.legacy-socket", "path", "");
    overrideOptionalKey("legacy.listen", "HOST:PORT", "");
    overrideRequiredKey("cluster.members.NAME.address", "HOST:PORT");
    overrideOptionalKey("cluster.key-file", "path", "");
    overrideOptionalKey("cluster.tls.certificate", "path", "");
    overrideOptionalKey("cluster.tls.key", "path", "");
    overrideOptionalKey("cluster.tls.ca", "path", "");
    overrideOptionalKey("http.farms.FARM.config", "path", "from http.config-pattern");
    overrideOptionalKey("http.farms.FARM.poundctl.program", "path", "");
    overrideOptionalKey("http.farms.FARM.poundctl.socket", "path", "");
    overrideOptionalKey("http.farms.FARM.materialise", STANDBY_SYNC_MODES, "from http.materialise");
    overrideOptionalKey("http.materialise", STANDBY_SYNC_MODES, "continuous");
    overrideOptionalKey("recent.conntrack", "auto, off or a path", "auto");
    overrideOptionalKey("recent.policies.GLOB.seconds", SECONDS, "");
    overrideOptionalKey("recent.materialise", STANDBY_SYNC_MODES, "continuous");
    overrideRequiredKey("nft.from-recent.MAP.seconds", SECONDS);
    overrideOptionalKey("nft.materialise", STANDBY_SYNC_MODES, "continuous");
    overrideOptionalKey("promotion.track-file", "path", "");
    overrideOptionalKey("promotion.notify-fifo", "path", "");
    overrideOptionalKey("promotion.instances", "list", "all instances");
    overrideOptionalKey(
        "promotion.follow-vip",
        "true or false",
        "true if promotion.vip or promotion.notify-fifo is set and promotion.track-file is not;"
            + " otherwise false");
    overrideOptionalKey("files.sets.NAME.members", "list", "all balancers");
    overrideOptionalKey("files.sets.NAME.check", COMMAND, "");
    overrideOptionalKey("files.sets.NAME.reload", COMMAND, "");
    overrideOptionalKey("files.sets.NAME.collect", "one of auto, by-hand", "auto");
    overrideOptionalKey("data.min-free", "percentage, 0 % to 99 %", "10 %");
    overrideOptionalKey("data.limit", "rate of at least 1 kB/s, or off", "50 MB/s");
    overrideOptionalKey("data.sets.NAME.btrfs", "path", "");
    for (HookEvent event : HookEvent.values()) {
      overrideOptionalKey("hooks." + event.configKey(), COMMAND, "");
    }
    overrideOptionalKey("metrics.listen", "HOST:PORT or off", "127.0.0.1:7780");
  }

  static Map<String, KeySpec> all() {
    return Map.copyOf(new ConfigReferenceTypesAndDefaults().overrides);
  }

  private void overrideOptionalKey(String path, String type, String defaultValue) {
    overrides.put(path, KeySpec.optionalKey(type, defaultValue));
  }

  private void overrideRequiredKey(String path, String type) {
    overrides.put(path, KeySpec.requiredKey(type));
  }
}
