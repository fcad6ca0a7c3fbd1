package io.ssyncd.sink.pound;

import io.ssyncd.node.Endpoint;
import io.ssyncd.node.EndpointFactory;
import io.ssyncd.node.Fields;
import io.ssyncd.node.Warning;
import io.ssyncd.session.Feed;
import io.ssyncd.session.HttpKey;
import io.ssyncd.session.HttpSession;
import io.ssyncd.session.Kind;
import io.ssyncd.session.SessionKey;
import io.ssyncd.session.SessionRecord;
import io.ssyncd.source.pound.PoundLinkConfig;
import io.ssyncd.source.pound.PoundctlTool;
import io.ssyncd.source.pound.ShownPlace;
import java.nio.file.Path;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import java.util.function.Function;

/** Opens the Pounds of this host's farms. Thread-safe. */
public final class PoundEndpoints implements EndpointFactory {
  private final Function<String, PoundLinkConfig> links;
  private final Map<String, Path> configurations;
  private final String pattern;
  private final Map<String, PoundctlTool> tools;
  private final Optional<Path> kept;

  /** A factory of farms whose writes are read back by a dump alone. */
  public PoundEndpoints(
      Function<String, PoundLinkConfig> links, Map<String, Path> configurations, String pattern) {
    this(links, configurations, pattern, Map.of());
  }

  /**
   * A factory.
   *
   * @param links how a farm's Pound is reached; such as {@link PoundLinkConfig#of}
   * @param configurations the pound.cfg of farms that have one by name
   * @param pattern where that of others is: {@code %s} stands for the farm's name; empty for
   *     nowhere
   * @param tools Pound's own tool, for farms whose writes are read back by it
   */
  public PoundEndpoints(
      Function<String, PoundLinkConfig> links,
      Map<String, Path> configurations,
      String pattern,
      Map<String, PoundctlTool> tools) {
    this(links, configurations, pattern, tools, Optional.empty());
  }

  /**
   * A factory.
   *
   * @param links how a farm's Pound is reached; such as {@link PoundLinkConfig#of}
   * @param configurations the pound.cfg of farms that have one by name
   * @param pattern where that of others is: {@code %s} stands for the farm's name; empty for
   *     nowhere
   * @param tools Pound's own tool, for farms whose writes are read back by it
   * @param kept a directory of this daemon's alone, where it keeps what Pounds have read: a
   *     pound.cfg that is changed later then describes them still after a restart of the daemon
   */
  public PoundEndpoints(
      Function<String, PoundLinkConfig> links,
      Map<String, Path> configurations,
      String pattern,
      Map<String, PoundctlTool> tools,
      Optional<Path> kept) {
    this.kept = kept;
    this.links = links;
    this.configurations = Collections.unmodifiableMap(new TreeMap<>(configurations));
    this.pattern = pattern;
    this.tools = Collections.unmodifiableMap(new TreeMap<>(tools));
  }

  @Override
  public Kind kind() {
    return Kind.HTTP;
  }

  @Override
  public Endpoint open(Feed feed) {
    if (feed.kind() != Kind.HTTP) {
      throw new IllegalArgumentException("expected a Pound farm, but got " + feed);
    }
    return new PoundEndpoint(
        links.apply(feed.name()),
        configuration(feed.name()),
        Optional.ofNullable(tools.get(feed.name())),
        kept);
  }

  /** How the Pound of a farm is reached and followed. */
  public PoundLinkConfig link(String farm) {
    return links.apply(farm);
  }

  /** Pound's own tool, for farms whose writes are read back by it. */
  public Map<String, PoundctlTool> tools() {
    return tools;
  }

  @Override
  public List<Warning> objections() {
    return FarmObjections.to(configurations, tools);
  }

  @Override
  public Map<String, String> files() {
    Map<String, String> files = new TreeMap<>();
    files.put("http.config-pattern", pattern.replaceFirst("%s.*", ""));
    configurations.forEach(
        (farm, at) -> files.put("http.farms." + farm + ".config", at.toString()));
    tools.forEach(
        (farm, tool) -> files.put("http.farms." + farm + ".poundctl", tool.program().toString()));
    return files;
  }

  @Override
  public Fields identityOf(SessionKey key) {
    return key instanceof HttpKey http ? Fields.of("key", http.key().latin1()) : Fields.NONE;
  }

  @Override
  public Fields valuesOf(SessionRecord record) {
    return Fields.of("lastAccessMs", record.usedMs());
  }

  @Override
  public Fields partOf(SessionKey key) {
    return key instanceof HttpKey http ? ShownPlace.elsewhere(http) : Fields.NONE;
  }

  @Override
  public Fields targetOf(SessionRecord record) {
    return record instanceof HttpSession http ? ShownPlace.elsewhere(http) : Fields.NONE;
  }

  /** Where the pound.cfg of a farm is, if there is a place for it. */
  public Optional<Path> configuration(String farm) {
    Path named = configurations.get(farm);
    if (named != null) {
      return Optional.of(named);
    }
    return pattern.isEmpty() ? Optional.empty() : Optional.of(Path.of(pattern.replace("%s", farm)));
  }
}
