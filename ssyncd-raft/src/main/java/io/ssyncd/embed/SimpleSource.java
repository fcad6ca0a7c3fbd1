package io.ssyncd.embed;

import io.ssyncd.node.SessionSource;
import io.ssyncd.session.Feed;
import java.util.List;

/**
 * A source of a program's own records, which needs only {@code start}, {@code stop} and {@code
 * resync}.
 */
public interface SimpleSource extends SessionSource {
  @Override
  default Feed feed() {
    return Feed.CUSTOM;
  }

  /** Reports a connected source without warnings. */
  @Override
  default SourceStatus status() {
    return new SourceStatus(/* connected= */ true, 0, 0, List.of());
  }
}
