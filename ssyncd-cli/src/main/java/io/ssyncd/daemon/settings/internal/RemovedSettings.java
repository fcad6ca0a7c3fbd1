package io.ssyncd.daemon.settings.internal;

import io.ssyncd.session.Feed;
import io.ssyncd.session.Kind;
import java.util.List;

/**
 * Checks the keys of release 1.3.0 that no longer exist. Such a key is ignored if it asks for what
 * the daemon does anyway. Otherwise it is an error, so that no behaviour changes unnoticed.
 */
final class RemovedSettings {
  private RemovedSettings() {}

  /** Call before the sections report their unknown keys. */
  static void checkSingleValues(ConfigSection ssyncd) {
    require(
        ssyncd.section("http"),
        "adopt",
        "newer",
        "a new leader always replicates the sessions that its Pound already has");
    require(
        ssyncd.section("cluster"),
        "durability",
        "fsync",
        "a member always syncs its log before it acknowledges an entry");
    require(
        ssyncd.section("haproxy"),
        "materialise",
        "continuous",
        "a standby always writes entries to its HAProxy as they arrive");
    for (String key : List.of("server-states", "maps")) {
      ssyncd
          .section("haproxy")
          .readRemoved(key)
          .filter(patterns -> !patterns.isEmpty())
          .ifPresent(
              patterns ->
                  reject(
                      ssyncd.section("haproxy"),
                      key,
                      "HAProxy's own socket now affects only its own host. After the last member's"
                          + " upgrade, change the socket path in your scripts to"
                          + " /run/ssyncd/haproxy.sock"));
    }
  }

  static void checkRestoredKinds(ConfigSection promotion, List<Feed> feeds) {
    promotion
        .readRemoved("write")
        .flatMap(
            listed ->
                feeds.stream()
                    .map(Feed::kind)
                    .filter(kind -> !kind.isOverride())
                    .map(Kind::word)
                    .filter(word -> !listed.contains(word))
                    .findFirst())
        .ifPresent(
            word ->
                reject(
                    promotion, "write", "a new leader now also restores its " + word + " records"));
  }

  private static void require(ConfigSection section, String key, String value, String behaviour) {
    section
        .readRemoved(key)
        .filter(words -> words.size() != 1 || !words.get(0).equalsIgnoreCase(value))
        .ifPresent(words -> reject(section, key, behaviour));
  }

  private static void reject(ConfigSection section, String key, String behaviour) {
    section.wrong(key, "was removed in release 2.0.0, and " + behaviour + ". Delete this key");
  }
}
