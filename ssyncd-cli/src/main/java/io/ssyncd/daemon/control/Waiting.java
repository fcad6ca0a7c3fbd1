package io.ssyncd.daemon.control;

import com.fasterxml.jackson.databind.node.JsonNodeFactory;
import com.fasterxml.jackson.databind.node.ObjectNode;
import io.ssyncd.cli.WarningsJson;
import io.ssyncd.node.Warning;
import io.ssyncd.node.warning.Subjects;
import java.io.IOException;
import java.time.Instant;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/** Responds to control socket requests while this daemon is waiting to take part in its cluster. */
public final class Waiting implements Requests {
  private static final JsonNodeFactory JSON = JsonNodeFactory.instance;

  private final String name;
  private final @Nullable String cluster;
  private final String code;
  private final Supplier<String> why;
  private final Runnable quit;
  private final Instant since = Instant.now();

  /**
   * @param cluster the cluster name, or null if not yet known
   * @param code the code of the warning that {@code status} reports
   * @param why supplies a message that describes what the daemon is waiting for
   * @param quit cancels the wait
   */
  public Waiting(
      String name, @Nullable String cluster, String code, Supplier<String> why, Runnable quit) {
    this.name = name;
    this.cluster = cluster;
    this.code = code;
    this.why = why;
    this.quit = quit;
  }

  @Override
  public void answer(ObjectNode request, Reply reply) throws IOException {
    switch (request.path("verb").asText()) {
      case "ping" -> reply.result(Exit.OK, pid().put("waiting", why.get()));
      case "mode" -> reply.result(Exit.OK, JSON.objectNode().put("mode", "backup"));
      case "status" -> reply.result(Exit.NO_QUORUM, status());
      case "quit" -> {
        try {
          reply.result(Exit.OK, pid());
        } finally {
          quit.run();
        }
      }
      default -> reply.error(Exit.TRY_AGAIN, why.get());
    }
  }

  private static ObjectNode pid() {
    return JSON.objectNode().put("pid", ProcessHandle.current().pid());
  }

  /**
   * Returns a status document in the regular JSON format, with placeholder values because no
   * cluster state is known.
   */
  private ObjectNode status() {
    ObjectNode node = JSON.objectNode().put("version", 1).put("node", name);
    node.put("role", "candidate").put("state", "FOLLOWER").put("stateSince", since.toString());
    node.putNull("leader").put("cluster", cluster);
    node.put("term", 0).put("epoch", 0).put("quorum", false).put("inSync", false);
    node.put("commitIndex", 0).put("appliedIndex", 0).putNull("digest");
    node.putArray("members");
    ObjectNode sessions = node.putObject("sessions");
    StatusJson.kindsOfAll().forEach(sessions::putObject);
    node.putArray("sinks");
    node.putArray("sources");
    node.putArray("queues");
    Warning warning = Subjects.withDefaults(new Warning(code, why.get()), name);
    node.putArray("warnings").add(WarningsJson.of(warning));
    return node;
  }
}
