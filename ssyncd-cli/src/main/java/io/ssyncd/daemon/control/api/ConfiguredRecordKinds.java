package io.ssyncd.daemon.control.api;

import com.fasterxml.jackson.databind.node.ObjectNode;
import io.ssyncd.node.EndpointFactory;
import io.ssyncd.session.Feed;
import io.ssyncd.session.Kind;
import io.ssyncd.session.Scope;
import java.util.Collection;
import java.util.EnumMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/**
 * Holds the record kinds (such as http, recent and nft) configured in this daemon, and parses
 * references to them in control requests.
 */
public final class ConfiguredRecordKinds {
  private final Map<Kind, EndpointFactory> all = new EnumMap<>(Kind.class);

  public ConfiguredRecordKinds(Collection<EndpointFactory> factories) {
    factories.forEach(factory -> all.put(factory.kind(), factory));
  }

  /**
   * Returns the endpoint factory of a record kind, or null if the kind is not configured. An
   * endpoint reads and writes records in the local proxy or kernel.
   */
  public @Nullable EndpointFactory endpointFactoryFor(Kind kind) {
    return all.get(kind);
  }

  public Set<Kind> allKinds() {
    return all.keySet();
  }

  /** Returns the record kind named in the request's {@code kind} field. */
  public Kind parseKind(ObjectNode request) {
    return parseKind(request.path("kind").asText());
  }

  /**
   * Returns the farm, table or map named in the request, or null if the request covers all records
   * of its kind.
   */
  public @Nullable Scope parseOptionalFarmOrTable(ObjectNode request) {
    return request.hasNonNull("scope")
        ? new Scope(parseKind(request), request.path("scope").asText())
        : null;
  }

  public Feed parseRecordSource(ObjectNode request) {
    Kind kind = parseKind(request);
    return new Feed(kind, kind.isProxy() ? request.path("scope").asText() : Feed.ALL_TABLES);
  }

  /**
   * Returns the record kind with the given name.
   *
   * @throws IllegalArgumentException if no such kind is configured; the message lists the valid
   *     names
   */
  public Kind parseKind(String kindName) {
    for (Kind kind : all.keySet()) {
      if (kind.word().equals(kindName)) {
        return kind;
      }
    }
    throw new IllegalArgumentException(
        "the record kind must be "
            + joinKindNames(" or ")
            + ", not "
            + UntrustedText.quote(kindName));
  }

  /**
   * Lists the configured record kinds for a message, such as "http, recent or nft".
   *
   * @param lastSeparator the text before the last name, such as " or "
   */
  public String joinKindNames(String lastSeparator) {
    List<String> words = all.keySet().stream().map(Kind::word).toList();
    int most = Math.max(0, words.size() - 1);
    return words.stream().limit(most).collect(Collectors.joining(", "))
        + (most > 0 ? lastSeparator : "")
        + words.stream().skip(most).collect(Collectors.joining());
  }
}
