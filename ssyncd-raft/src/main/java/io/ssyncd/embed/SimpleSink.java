package io.ssyncd.embed;

import io.ssyncd.node.SessionSink;
import io.ssyncd.node.Warning;
import io.ssyncd.session.Feed;
import java.util.List;

/** A sink for a program's own records, which needs only {@code write}. */
@FunctionalInterface
public interface SimpleSink extends SessionSink {
  @Override
  default Feed feed() {
    return Feed.CUSTOM;
  }

  @Override
  default List<Warning> warnings() {
    return List.of();
  }
}
