package io.ssyncd.daemon.control;

import com.fasterxml.jackson.databind.node.JsonNodeFactory;
import com.fasterxml.jackson.databind.node.ObjectNode;
import io.ssyncd.log.LogUnavailableException;
import io.ssyncd.node.SyncNode;
import io.ssyncd.node.UnknownFarmException;
import io.ssyncd.session.Kind;
import io.ssyncd.session.Scope;
import java.io.IOException;
import java.util.SortedMap;

/**
 * Handles the {@code clear} request, which deletes replicated records. The response field {@code
 * emptied} counts the records that were also removed from this host's tables.
 */
final class ClearVerb implements Verb {
  private final SyncNode node;

  ClearVerb(SyncNode node) {
    this.node = node;
  }

  @Override
  public void answer(ObjectNode request, Reply reply)
      throws IOException, InterruptedException, UnknownFarmException, LogUnavailableException {
    Kinds kinds = new Kinds(node.kinds());
    Kind kind = kinds.kind(request);
    Scope scope = kinds.scope(request);
    boolean unheld = !kind.isProxy() && scope != null && !node.table().counts().containsKey(scope);
    SortedMap<Scope, Integer> cleared = Wish.granted(node.clear(kind, scope));
    if (unheld && cleared.isEmpty()) {
      reply.error(
          Exit.REFUSED,
          "there is nothing to clear: neither the cluster nor this host has records of " + scope);
      return;
    }
    ObjectNode result = JsonNodeFactory.instance.objectNode().put("first", false);
    ObjectNode emptied = result.putObject("emptied");
    cleared.forEach((table, rows) -> emptied.put(table.name(), rows));
    reply.result(Exit.OK, result);
  }
}
