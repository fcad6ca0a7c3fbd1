package io.ssyncd.daemon.control.records;

import com.fasterxml.jackson.databind.node.ObjectNode;
import io.ssyncd.daemon.control.api.ConfiguredRecordKinds;
import io.ssyncd.daemon.control.api.ControlHandler;
import io.ssyncd.daemon.control.api.ControlResponse;
import io.ssyncd.daemon.control.api.ExitCode;
import io.ssyncd.daemon.control.api.NotPermittedException;
import io.ssyncd.daemon.control.api.UntrustedText;
import io.ssyncd.haproxy.HaproxyEndpoints;
import io.ssyncd.haproxy.StickTableNames;
import io.ssyncd.log.LogUnavailableException;
import io.ssyncd.node.SyncNode;
import io.ssyncd.node.internal.UnknownFarmException;
import io.ssyncd.session.Feed;
import io.ssyncd.session.Kind;
import io.ssyncd.session.Scope;
import java.io.IOException;
import java.util.Optional;
import java.util.Set;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Gives every request with a field {@code scope} the same rule for stick tables: HAProxy's own name
 * is accepted, and an unknown table is an error instead of an empty result.
 *
 * @param deletes whether the request deletes entries. It then affects overrides only if it names
 *     their kind, and its table is never guessed.
 */
public record StickTableArgument(SyncNode node, boolean deletes, ControlHandler handler)
    implements ControlHandler {
  private static final String SCOPE = "scope";

  @Override
  public void handle(ObjectNode request, ControlResponse reply)
      throws IOException,
          InterruptedException,
          UnknownFarmException,
          LogUnavailableException,
          NotPermittedException {
    StickTableNames names = request.hasNonNull(SCOPE) ? findNames() : null;
    Set<String> kinds = names == null ? Set.of() : requestedKinds(request);
    if (names != null && kinds.contains(HaproxyEndpoints.KIND.word())) {
      String given = request.path(SCOPE).asText();
      String table = names.normalize(given);
      // With several kinds, the name may belong to a farm, a backend or a map.
      if (kinds.size() == 1 || names.isKnown(table)) {
        Optional<String> objection = names.findObjection(table);
        if (deletes && !table.equals(given) && names.findOwnSection().isEmpty()) {
          objection =
              Optional.of(
                  "may belong to another peers section, because HAProxy's admin socket is not"
                      + " available on this host; use "
                      + UntrustedText.quote(table));
        }
        if (objection.isPresent()) {
          reply.sendError(
              ExitCode.REFUSED,
              "the stick table " + UntrustedText.quote(given) + " " + objection.get());
          return;
        }
        request.put(SCOPE, table);
      }
    }
    handler.handle(request, reply);
  }

  private Set<String> requestedKinds(ObjectNode request) {
    if (request.hasNonNull("kind")) {
      return Set.of(request.path("kind").asText());
    }
    if (request.path("kinds").size() == 1) {
      return Set.of(request.path("kinds").path(0).asText());
    }
    return Stream.concat(
            node.wantedFeeds().stream().map(Feed::kind),
            node.table().counts().keySet().stream().map(Scope::kind))
        .filter(kind -> !(deletes && kind.isOverride()))
        .map(Kind::word)
        .collect(Collectors.toSet());
  }

  private @Nullable StickTableNames findNames() {
    if (!(new ConfiguredRecordKinds(node.kinds()).endpointFactoryFor(HaproxyEndpoints.KIND)
        instanceof HaproxyEndpoints haproxy)) {
      return null;
    }
    return haproxy.tableNames(
        node.endpointOf(HaproxyEndpoints.KIND).orElse(null),
        node.table().counts().keySet().stream()
            .filter(scope -> scope.kind() == HaproxyEndpoints.KIND)
            .map(Scope::name)
            .collect(Collectors.toSet()));
  }
}
