package io.ssyncd.system.kind;

import io.ssyncd.node.Endpoint;
import io.ssyncd.node.EndpointFactory;
import io.ssyncd.session.Feed;
import io.ssyncd.session.Kind;
import java.nio.file.Path;

/** Opens a single {@link LineEndpoint} for all files in a directory. */
record LineEndpointFactory(Path directory) implements EndpointFactory {
  @Override
  public Kind kind() {
    return Kind.CUSTOM;
  }

  @Override
  public Endpoint open(Feed feed) {
    return new LineEndpoint(feed, new LineFiles(directory));
  }

  @Override
  public boolean forgets() {
    return true;
  }
}
