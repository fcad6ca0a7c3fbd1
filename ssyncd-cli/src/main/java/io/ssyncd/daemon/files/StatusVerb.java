package io.ssyncd.daemon.files;

import com.fasterxml.jackson.databind.node.ObjectNode;
import io.ssyncd.daemon.control.Exit;
import io.ssyncd.daemon.control.Reply;
import io.ssyncd.daemon.control.Verb;
import io.ssyncd.files.FileSets;
import io.ssyncd.files.RefusedException;
import io.ssyncd.files.SetStatus;
import io.ssyncd.log.LogUnavailableException;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;

/**
 * Handles {@code files-status}, which reports whether all members have the same files. Uses the
 * members' last reports, or a new scan if the request asks for verification.
 */
final class StatusVerb implements Verb {
  private final FileSets sets;

  StatusVerb(FileSets sets) {
    this.sets = sets;
  }

  @Override
  public void answer(ObjectNode request, Reply reply)
      throws IOException, InterruptedException, LogUnavailableException {
    String name = request.path("set").asText("");
    List<SetStatus> wanted = new ArrayList<>(sets.status());
    if (!name.isEmpty()) {
      wanted.removeIf(status -> !status.set().name().equals(name));
      if (wanted.isEmpty()) {
        reply.error(
            Exit.REFUSED,
            "there is no file set named "
                + name
                + ". Run ssyncdctl files status to list the file sets");
        return;
      }
    }
    if (request.path("verify").asBoolean()) {
      try {
        for (int i = 0; i < wanted.size(); i++) {
          String each = wanted.get(i).set().name();
          wanted.set(
              i,
              Awaited.end(
                  sets.verify(each),
                  () -> "all members are verifying the files of " + each,
                  reply));
        }
      } catch (RefusedException e) {
        reply.error(Exit.REFUSED, String.valueOf(e.getMessage()));
        return;
      }
    }
    boolean equal = wanted.stream().allMatch(SetsJson::isEqual);
    reply.result(equal ? Exit.OK : Exit.REFUSED, SetsJson.status(wanted));
  }
}
