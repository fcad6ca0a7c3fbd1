package io.ssyncd.cli.response;

import com.fasterxml.jackson.databind.JsonNode;
import java.util.Optional;

/** The response to {@code ping}, which a daemon answers even before it has joined a cluster. */
public final class PingResponse extends JsonView {

  public PingResponse(JsonNode json) {
    super(json);
  }

  public long daemonPid() {
    return field("pid").asLong();
  }

  /** Returns why the daemon has not joined a cluster yet, or empty if it has joined one. */
  public Optional<String> reasonNotJoined() {
    return json().hasNonNull("waiting") ? Optional.of(stringField("waiting")) : Optional.empty();
  }
}
