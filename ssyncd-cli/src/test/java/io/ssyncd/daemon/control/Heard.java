package io.ssyncd.daemon.control;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.MissingNode;
import java.util.ArrayList;
import java.util.List;

/** What somebody was answered. */
public class Heard implements Reply {
  private final Access access;
  public final List<JsonNode> items = new ArrayList<>();
  public JsonNode result = MissingNode.getInstance();
  public String error = "";
  public int exit = -1;

  public Heard() {
    this(Access.NOBODY);
  }

  public Heard(Access access) {
    this.access = access;
  }

  @Override
  public Access access() {
    return access;
  }

  @Override
  public void item(JsonNode item) {
    items.add(item);
  }

  @Override
  public void flush() {}

  @Override
  public void result(int code, JsonNode answer) {
    end(code);
    result = answer;
  }

  @Override
  public void error(int code, String text) {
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
