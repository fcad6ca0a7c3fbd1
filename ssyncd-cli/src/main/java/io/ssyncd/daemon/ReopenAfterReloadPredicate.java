package io.ssyncd.daemon;

import com.typesafe.config.ConfigUtil;
import io.ssyncd.session.Feed;
import java.util.Collection;
import java.util.function.Predicate;

/**
 * Selects the farms, tables and maps whose local connections must be reopened after a configuration
 * reload. A connection is reopened if one of its own settings, or a setting for its whole record
 * kind, has changed.
 *
 * @param keys the configuration keys that changed
 */
record ReopenAfterReloadPredicate(Collection<String> keys) implements Predicate<Feed> {
  /**
   * Matches the configuration keys whose change does not require reopening the connection to Pound
   * or the kernel. These keys end in {@code enabled}, {@code materialise} or {@code
   * materialise-interval}. The two {@code materialise} keys control a standby's continuous writes
   * to its own Pound or kernel.
   */
  private static final String KEYS_WITHOUT_REOPEN = ".*\\.(materialise(-interval)?|enabled)";

  @Override
  public boolean test(Feed feed) {
    String kind = feed.kind().word() + ".";
    String farms = kind + "farms.";
    String own = ConfigUtil.joinPath(feed.kind().word(), "farms", feed.name());
    return keys.stream()
        .filter(key -> key.startsWith(kind) && !key.matches(KEYS_WITHOUT_REOPEN))
        .anyMatch(key -> !key.startsWith(farms) || key.equals(own) || key.startsWith(own + "."));
  }
}
