package io.ssyncd.daemon;

import com.typesafe.config.ConfigUtil;
import io.ssyncd.session.Feed;
import io.ssyncd.session.Kind;
import java.util.Collection;
import java.util.function.Predicate;

/**
 * Decides whether a configuration reload requires reopening the connection to Pound or the kernel
 * for a farm, table or map. Reopening is required if a setting of that farm, table or map has
 * changed. It is also required if a setting of the whole record kind, such as http, has changed.
 */
record ReconnectOnReloadPolicy(Collection<String> changedKeys) implements Predicate<Feed> {
  /**
   * Matches the configuration keys that can change without reopening the connection to Pound or the
   * kernel:
   *
   * <ul>
   *   <li>{@code enabled};
   *   <li>{@code materialise} and {@code materialise-interval}, which control whether and how often
   *       a standby writes replicated records to its own Pound or kernel.
   * </ul>
   */
  private static final String KEYS_WITHOUT_REOPEN = ".*\\.(materialise(-interval)?|enabled)";

  @Override
  public boolean test(Feed feed) {
    String kind = (feed.kind().isOverride() ? Kind.HAPROXY : feed.kind()).word() + ".";
    String farms = kind + "farms.";
    String own = ConfigUtil.joinPath(feed.kind().word(), "farms", feed.name());
    return changedKeys.stream()
        .filter(key -> key.startsWith(kind) && !key.matches(KEYS_WITHOUT_REOPEN))
        .anyMatch(key -> !key.startsWith(farms) || key.equals(own) || key.startsWith(own + "."));
  }
}
