package io.ssyncd.daemon.control;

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

/** The kinds of records that this daemon is set up for, and which of them a request names. */
final class Kinds {
  private final Map<Kind, EndpointFactory> all = new EnumMap<>(Kind.class);

  Kinds(Collection<EndpointFactory> factories) {
    factories.forEach(factory -> all.put(factory.kind(), factory));
  }

  /** What knows a kind; null if this daemon is not set up for it. */
  @Nullable EndpointFactory get(Kind kind) {
    return all.get(kind);
  }

  Set<Kind> all() {
    return all.keySet();
  }

  /** What {@code kind} says. */
  Kind kind(ObjectNode request) {
    return kind(request.path("kind").asText());
  }

  /** The farm or table; null if the request means all of its kind. */
  @Nullable Scope scope(ObjectNode request) {
    return request.hasNonNull("scope")
        ? new Scope(kind(request), request.path("scope").asText())
        : null;
  }

  Feed feed(ObjectNode request) {
    Kind kind = kind(request);
    return new Feed(kind, kind.isProxy() ? request.path("scope").asText() : Feed.ALL_TABLES);
  }

  /**
   * The kind of that word.
   *
   * @throws IllegalArgumentException if there is none here; says which there are
   */
  Kind kind(String word) {
    for (Kind kind : all.keySet()) {
      if (kind.word().equals(word)) {
        return kind;
      }
    }
    throw new IllegalArgumentException(
        "the record kind must be " + words(" or ") + ", not " + Shown.text(word));
  }

  /** Their words: {@code http, recent or nft}. */
  String words(String last) {
    List<String> words = all.keySet().stream().map(Kind::word).toList();
    int most = Math.max(0, words.size() - 1);
    return words.stream().limit(most).collect(Collectors.joining(", "))
        + (most > 0 ? last : "")
        + words.stream().skip(most).collect(Collectors.joining());
  }
}
