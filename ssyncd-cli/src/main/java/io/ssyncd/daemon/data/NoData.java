package io.ssyncd.daemon.data;

import com.fasterxml.jackson.databind.node.ObjectNode;
import io.ssyncd.daemon.control.Exit;
import io.ssyncd.daemon.control.Reply;
import io.ssyncd.daemon.control.Verb;
import java.io.IOException;
import java.util.Map;

/** Responds to dataset commands with an error when no datasets are configured. */
public final class NoData implements Verb {
  /** Returns a map that assigns this error handler to every dataset command. */
  public static Map<String, Verb> verbs() {
    Verb none = new NoData();
    return Map.of(
        "data-status", none,
        "data-start", none,
        "data-snapshot", none,
        "data-pull", none,
        "data-drop", none);
  }

  @Override
  public void answer(ObjectNode request, Reply reply) throws IOException {
    reply.error(
        Exit.CONFIGURATION,
        "no datasets are configured. Add ssyncd.data.sets.NAME { zfs = ..., copies = ... } on all"
            + " members, and restart them one at a time");
  }
}
