package io.ssyncd.daemon.settings;

import io.ssyncd.daemon.hooks.HookEvent;
import io.ssyncd.daemon.settings.AskedKeys.Asked;
import java.util.HashMap;
import java.util.Map;

/**
 * Supplies the configuration reference with the types and defaults that {@link AskedKeys} cannot
 * record. These belong to keys that are parsed from a string, are read only when present, or have a
 * default that depends on other keys.
 */
final class SettingForms {
  private static final String COMMAND = "program path, or list of path and arguments";
  private static final String MATERIALISE = "one of continuous, on-promotion";
  private static final String SECONDS = "number of seconds";

  private final Map<String, Asked> forms = new HashMap<>();

  private SettingForms() {
    optional("control.mode", "octal mode", "0660");
    optional("control.group", "group name", "the daemon's group");
    optional("control.viewers", "group name", "");
    optional("control.secrets", "group name", "");
    optional("control.legacy-socket", "path", "");
    optional("legacy.listen", "HOST:PORT", "");
    required("cluster.members.NAME.address", "HOST:PORT");
    optional("cluster.key-file", "path", "");
    optional("cluster.tls.certificate", "path", "");
    optional("cluster.tls.key", "path", "");
    optional("cluster.tls.ca", "path", "");
    optional("http.farms.FARM.config", "path", "from http.config-pattern");
    optional("http.farms.FARM.poundctl.program", "path", "");
    optional("http.farms.FARM.poundctl.socket", "path", "");
    optional("http.farms.FARM.materialise", MATERIALISE, "from http.materialise");
    optional("http.materialise", MATERIALISE, "continuous");
    optional("recent.conntrack", "auto, off or a path", "auto");
    optional("recent.policies.GLOB.seconds", SECONDS, "");
    optional("recent.materialise", MATERIALISE, "continuous");
    required("nft.from-recent.MAP.seconds", SECONDS);
    optional("nft.materialise", MATERIALISE, "continuous");
    optional("promotion.track-file", "path", "");
    optional("promotion.notify-fifo", "path", "");
    optional("promotion.instances", "list", "all instances");
    optional(
        "promotion.follow-vip",
        "true or false",
        "true if promotion.vip or promotion.notify-fifo is set and promotion.track-file is not;"
            + " otherwise false");
    optional("files.sets.NAME.members", "list", "all balancers");
    optional("files.sets.NAME.check", COMMAND, "");
    optional("files.sets.NAME.reload", COMMAND, "");
    optional("files.sets.NAME.collect", "one of auto, by-hand", "auto");
    optional("data.min-free", "percentage, 0 % to 99 %", "10 %");
    optional("data.limit", "rate of at least 1 kB/s, or off", "50 MB/s");
    optional("data.sets.NAME.btrfs", "path", "");
    for (HookEvent event : HookEvent.values()) {
      optional("hooks." + event.word(), COMMAND, "");
    }
    optional("metrics.listen", "HOST:PORT or off", "127.0.0.1:7780");
  }

  static Map<String, Asked> all() {
    return Map.copyOf(new SettingForms().forms);
  }

  private void optional(String path, String type, String fallback) {
    forms.put(path, Asked.optionalKey(type, fallback));
  }

  private void required(String path, String type) {
    forms.put(path, Asked.requiredKey(type));
  }
}
