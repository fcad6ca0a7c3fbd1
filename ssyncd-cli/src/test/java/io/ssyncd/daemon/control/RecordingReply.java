package io.ssyncd.daemon.control;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.MissingNode;
import io.ssyncd.daemon.control.api.ControlClientCredentials;
import io.ssyncd.daemon.control.api.ControlResponse;
import java.util.ArrayList;
import java.util.List;

/** Records the response to a control request so that tests can inspect it. */
public class RecordingReply implements ControlResponse {
  private final ControlClientCredentials access;
  public final List<JsonNode> items = new ArrayList<>();
  public JsonNode result = MissingNode.getInstance();
  public String error = "";
  public int exit = -1;

  public RecordingReply() {
    this(ControlClientCredentials.ANONYMOUS);
  }

  public RecordingReply(ControlClientCredentials access) {
    this.access = access;
  }

  @Override
  public ControlClientCredentials clientCredentials() {
    return access;
  }

  @Override
  public void sendItem(JsonNode item) {
    items.add(item);
  }

  @Override
  public void flush() {}

  @Override
  public void sendResult(int code, JsonNode response) {
    end(code);
    result = response;
  }

  @Override
  public void sendError(int code, String text) {
    end(code);
    error = text;
  }

  private void end(int code) {
    if (exit >= 0) {
      throw new AssertionError("answered twice");
    }
    exit = code;
  }
}
