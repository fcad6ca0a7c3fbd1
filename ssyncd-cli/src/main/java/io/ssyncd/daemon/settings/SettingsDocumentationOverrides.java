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
final class SettingsDocumentationOverrides {
  private static final String COMMAND = "program path, or list of path and arguments";
  private static final String STANDBY_SYNC_MODES = "one of continuous, on-promotion";
  private static final String SECONDS = "number of seconds";

  private final Map<String, KeySpec> overrides = new HashMap<>();

  private SettingsDocumentationOverrides() {
    documentAsOptionalKey("control.mode", "octal mode", "0660");
    documentAsOptionalKey("control.group", "group name", "the daemon's group");
    documentAsOptionalKey("control.viewers", "group name", "");
    documentAsOptionalKey("control.secrets", "group name", "");
    documentAsOptionalKey("control.legacy-socket", "path", "");
    documentAsOptionalKey("legacy.listen", "HOST:PORT", "");
    documentAsRequiredKey("cluster.members.NAME.address", "HOST:PORT");
    documentAsOptionalKey("cluster.key-file", "path", "");
    documentAsOptionalKey("cluster.tls.certificate", "path", "");
    documentAsOptionalKey("cluster.tls.key", "path", "");
    documentAsOptionalKey("cluster.tls.ca", "path", "");
    documentAsOptionalKey("http.farms.FARM.config", "path", "from http.config-pattern");
    documentAsOptionalKey("http.farms.FARM.poundctl.program", "path", "");
    documentAsOptionalKey("http.farms.FARM.poundctl.socket", "path", "");
    documentAsOptionalKey(
        "http.farms.FARM.materialise", STANDBY_SYNC_MODES, "from http.materialise");
    documentAsOptionalKey("http.materialise", STANDBY_SYNC_MODES, "continuous");
    documentAsOptionalKey("recent.conntrack", "auto, off or a path", "auto");
    documentAsOptionalKey("recent.policies.GLOB.seconds", SECONDS, "");
    documentAsOptionalKey("recent.materialise", STANDBY_SYNC_MODES, "continuous");
    documentAsRequiredKey("nft.from-recent.MAP.seconds", SECONDS);
    documentAsOptionalKey("nft.materialise", STANDBY_SYNC_MODES, "continuous");
    documentAsOptionalKey("haproxy.name", "peer name", "the host name");
    documentAsOptionalKey("haproxy.admin-socket", "path or IP:PORT", "");
    documentAsOptionalKey("haproxy.mode", "active-standby or active-active", "active-standby");
    documentAsOptionalKey("haproxy.materialise", STANDBY_SYNC_MODES, "continuous");
    documentAsOptionalKey(
        "follower.cpu-percent", "number, 1 to 100", SettingsFile.DEFAULT_CPU_LIMIT);
    documentAsOptionalKey("promotion.track-file", "path", "");
    documentAsOptionalKey("promotion.notify-fifo", "path", "");
    documentAsOptionalKey("promotion.instances", "list", "all instances");
    documentAsOptionalKey(
        "promotion.follow-vip",
        "true or false",
        "true if promotion.vip or promotion.notify-fifo is set and promotion.track-file is not;"
            + " otherwise false");
    documentAsOptionalKey(
        "promotion.probes.NAME.port", "number, 1 to 65535", "80 for http, 443 for https");
    documentAsOptionalKey("promotion.probes.NAME.host", "host name", "the VIP, without SNI");
    documentAsOptionalKey(
        "promotion.probes.NAME.status", "HTTP status, or a list", "any from 200 to 399");
    documentAsOptionalKey("promotion.probes.NAME.vip", "IP address", "the first of promotion.vip");
    documentAsOptionalKey(
        "promotion.probe-addresses.NAME", "IP address, or a list", "the member's Raft address");
    documentAsOptionalKey("files.sets.NAME.members", "list", "all balancers");
    documentAsOptionalKey("files.sets.NAME.check", COMMAND, "");
    documentAsOptionalKey("files.sets.NAME.reload", COMMAND, "");
    documentAsOptionalKey("files.sets.NAME.collect", "one of auto, by-hand", "auto");
    documentAsOptionalKey("data.limit", "rate of at least 1 kB/s, or off", "50 MB/s");
    documentAsOptionalKey("data.sets.NAME.btrfs", "path", "");
    documentAsOptionalKey("directories.sets.NAME.members", "list", "all balancers");
    documentAsOptionalKey(
        "directories.sets.NAME.copy-open-after", "duration, 1 s to 720 h, or off", "off");
    for (HookEvent event : HookEvent.values()) {
      documentAsOptionalKey("hooks." + event.configKey(), COMMAND, "");
    }
    documentAsOptionalKey("metrics.listen", "HOST:PORT or off", "127.0.0.1:7780");
  }

  static Map<String, KeySpec> overridesByConfigKey() {
    return Map.copyOf(new SettingsDocumentationOverrides().overrides);
  }

  private void documentAsOptionalKey(String path, String type, String defaultValue) {
    overrides.put(path, KeySpec.optionalKey(type, defaultValue));
  }

  private void documentAsRequiredKey(String path, String type) {
    overrides.put(path, KeySpec.requiredKey(type));
  }
}
