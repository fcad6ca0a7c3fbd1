package io.ssyncd.daemon.legacy;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.JsonNodeFactory;
import com.fasterxml.jackson.databind.node.ObjectNode;
import io.ssyncd.cli.LegacyListingWriter;
import io.ssyncd.cli.response.RecordResponses.StartStopResponse;
import io.ssyncd.cli.response.ResponseJson;
import io.ssyncd.cli.response.ShowModeResponse;
import io.ssyncd.daemon.control.api.ControlRequestDispatcher;
import io.ssyncd.daemon.control.api.ControlResponse;
import io.ssyncd.daemon.control.api.ExitCode;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Consumer;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Executes a request from the legacy C++ ssyncdctl through the regular control handlers, and
 * formats the result exactly as the C++ daemon did, including its typos. The legacy protocol has no
 * error responses, so a failure produces the C++ daemon's error text or is only logged.
 */
public final class LegacyCommandTranslator {
  /**
   * The memory limit shared by all pending responses to the legacy C++ ssyncdctl. A response that
   * does not fit is truncated. Even a response that uses the whole limit is small enough for that
   * tool to read.
   */
  static final int MAX_BYTES = 64 * 1024 * 1024;

  private static final String TRUNCATION_MARKER = "... cut\n";
  private static final Logger log = LoggerFactory.getLogger(LegacyCommandTranslator.class);

  private final ControlRequestDispatcher dispatcher;
  private final int maxBytes;
  private final AtomicLong totalBufferedBytes = new AtomicLong();

  LegacyCommandTranslator(ControlRequestDispatcher dispatcher) {
    this(dispatcher, MAX_BYTES);
  }

  LegacyCommandTranslator(ControlRequestDispatcher dispatcher, int maxBytes) {
    this.dispatcher = dispatcher;
    this.maxBytes = maxBytes;
  }

  /** The caller must close the response after sending it. */
  LegacyResponse execute(LegacyControlRequest request) throws IOException {
    LegacyResponse text = new LegacyResponse();
    try {
      executeWriteCommand(request, text);
    } catch (IOException | RuntimeException e) {
      text.close();
      throw e;
    }
    return text;
  }

  private void executeWriteCommand(LegacyControlRequest request, LegacyResponse response)
      throws IOException {
    String name = request.farmOrTableName();
    switch (request.command()) {
      case START_HTTP -> {
        InMemoryControlResponse reply = dispatch(newRequest("start", "http").put("scope", name));
        response.appendText(
            reply.wasReplicationPreviouslyOff() ? "starting http sync service\n" : "");
        response.appendText(
            reply.isSuccess() ? "http farm added" : "error adding http farm listener");
      }
      case STOP_HTTP -> {
        InMemoryControlResponse reply = dispatch(newRequest("stop", "http").put("scope", name));
        response.appendText(
            reply.wasReplicationPreviouslyOff()
                ? "http sync service not running\n"
                : "http farm removed");
      }
      case START_RECENT -> {
        InMemoryControlResponse reply = dispatch(newRequest("start", "recent"));
        response.appendText(
            reply.wasReplicationPreviouslyOff() || !reply.isSuccess()
                ? ""
                : "recent sync service is already running");
      }
      case STOP_RECENT -> {
        InMemoryControlResponse reply = dispatch(newRequest("stop", "recent"));
        response.appendText(
            reply.wasReplicationPreviouslyOff()
                ? "recent sync service not running\n"
                : "stopping recent sync service\n");
      }
      case SHOW_HTTP -> dispatch(newRequest("show", "http"), response.listing::writeSession);
      case SHOW_RECENT ->
          dispatch(newRequest("show", "recent"), response.listing::writeXtRecentEntry);
      case COUNT_HTTP -> dispatch(newRequest("count", "http"), response.listing::writeRecordCount);
      case COUNT_RECENT ->
          dispatch(newRequest("count", "recent"), response.listing::writeRecordCount);
      case CLEAR_HTTP -> dispatch(newRequest("clear", "http"));
      case CLEAR_RECENT -> dispatch(newRequest("clear", "recent"));
      case CLEAR_TABLE ->
          response.appendText(
              runXtRecentTableCommand(
                  newRequest("clear", "recent").put("scope", name), "cleared", "clearing"));
      case WRITE_TABLE ->
          response.appendText(
              runXtRecentTableCommand(
                  buildWriteRequest("recent").put("scope", name), "written", "writing"));
      case WRITE_HTTP ->
          response.appendText(
              dispatch(buildWriteRequest("http")).isSuccess()
                  ? "http session data written correclty"
                  : "error writing http session data");
      case WRITE_RECENT ->
          response.appendText(
              "writing data"
                  + (dispatch(buildWriteRequest("recent")).isSuccess()
                      ? "recent data written correclty"
                      : "error writing recent data"));
      case MODE -> {
        JsonNode result = dispatch(newRequest("mode")).result;
        String mode = ResponseJson.read(result, ShowModeResponse.class).mode();
        response.appendText(mode.isEmpty() ? "error" : mode);
      }
      case SWITCH_MASTER -> dispatch(newRequest("switch").put("to", "master"));
      case SWITCH_BACKUP -> dispatch(newRequest("switch").put("to", "backup"));
      case QUIT -> dispatch(newRequest("quit"));
      case UNKNOWN -> response.appendText("Command no found\n");
    }
  }

  private String runXtRecentTableCommand(ObjectNode request, String successVerb, String failureVerb)
      throws IOException {
    InMemoryControlResponse reply = dispatch(request);
    if (reply.isSuccess()) {
      return "table " + successVerb + " correclty";
    }
    boolean unknown = reply.exit == ExitCode.REFUSED && reply.result.path("scopes").isEmpty();
    return unknown ? "table doesn't exist" : "error " + failureVerb + " table";
  }

  private static ObjectNode newRequest(String verb) {
    return JsonNodeFactory.instance.objectNode().put("verb", verb);
  }

  private static ObjectNode newRequest(String verb, String kind) {
    return newRequest(verb).put("kind", kind);
  }

  private static ObjectNode buildWriteRequest(String recordKind) {
    ObjectNode request = newRequest("write");
    request.putArray("kinds").add(recordKind);
    return request;
  }

  private InMemoryControlResponse dispatch(ObjectNode request) throws IOException {
    return dispatch(request, item -> {});
  }

  private InMemoryControlResponse dispatch(ObjectNode request, Consumer<JsonNode> itemConsumer)
      throws IOException {
    InMemoryControlResponse reply = new InMemoryControlResponse(itemConsumer);
    dispatcher.dispatch(request, reply);
    return reply;
  }

  private static final class InMemoryControlResponse implements ControlResponse {
    private final Consumer<JsonNode> items;
    private int exit = ExitCode.INTERNAL;
    private JsonNode result = JsonNodeFactory.instance.objectNode();

    InMemoryControlResponse(Consumer<JsonNode> items) {
      this.items = items;
    }

    boolean isSuccess() {
      return exit == ExitCode.OK;
    }

    /**
     * Returns whether replication was completely off before the command ran: for all Pound farms if
     * the command concerns sessions, or for all tables if it concerns xt_recent.
     */
    boolean wasReplicationPreviouslyOff() {
      return ResponseJson.read(result, StartStopResponse.class).first();
    }

    @Override
    public void sendItem(JsonNode item) {
      items.accept(item);
    }

    @Override
    public void flush() {}

    @Override
    public void sendResult(int code, JsonNode response) {
      exit = code;
      result = response;
    }

    @Override
    public void sendError(int code, String error) {
      exit = code;
      log.warn("A command from the legacy tool failed: {}", error);
    }
  }

  /**
   * A response to the legacy C++ ssyncdctl. The total size of all such responses in memory is
   * limited, and closing a response frees its share of that limit. It consists of bytes, because
   * session keys need not be valid text.
   */
  final class LegacyResponse implements AutoCloseable {
    private final ByteArrayOutputStream out = new ByteArrayOutputStream();
    private final LegacyListingWriter listing = new LegacyListingWriter(this::appendBytes);
    private long reservedBytes;
    private boolean truncated;

    void appendText(String text) {
      appendBytes(text.getBytes(StandardCharsets.UTF_8));
    }

    private void appendBytes(byte[] bytes) {
      if (!truncated && totalBufferedBytes.addAndGet(bytes.length) <= maxBytes) {
        reservedBytes += bytes.length;
        out.writeBytes(bytes);
      } else if (!truncated) {
        totalBufferedBytes.addAndGet(-bytes.length);
        truncated = true;
        out.writeBytes(TRUNCATION_MARKER.getBytes(StandardCharsets.UTF_8));
        log.warn(
            "Truncated a response to the legacy (C++) ssyncdctl after {} bytes. The daemon buffers"
                + " at most {} bytes of unsent responses on control.legacy-socket.",
            reservedBytes,
            maxBytes);
      }
    }

    /**
     * Returns the bytes to send. There is no terminator, because the legacy protocol ends a
     * response by closing the connection.
     */
    byte[] bytes() {
      return out.toByteArray();
    }

    @Override
    public void close() {
      totalBufferedBytes.addAndGet(-reservedBytes);
      reservedBytes = 0;
    }
  }
}
