package io.ssyncd.daemon.files;

import com.fasterxml.jackson.databind.node.ObjectNode;
import io.ssyncd.daemon.control.Exit;
import io.ssyncd.daemon.control.Reply;
import io.ssyncd.daemon.control.Verb;
import java.io.IOException;
import java.util.Map;

/** Responds to file set commands with an error when no file sets are configured. */
public final class NoSets implements Verb {
  /** Returns a map that assigns this error handler to every file set command. */
  public static Map<String, Verb> verbs() {
    Verb none = new NoSets();
    return Map.of(
        "files-status", none,
        "files-history", none,
        "files-diff", none,
        "files-write", none,
        "files-dismiss", none,
        "files-restore", none);
  }

  @Override
  public void answer(ObjectNode request, Reply reply) throws IOException {
    reply.error(
        Exit.CONFIGURATION,
        "no file sets are configured. Add ssyncd.files.sets.NAME { path = ... } on all members, and"
            + " restart them one at a time");
  }
}
