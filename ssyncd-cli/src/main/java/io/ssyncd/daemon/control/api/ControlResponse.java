package io.ssyncd.daemon.control.api;

import com.fasterxml.jackson.databind.JsonNode;
import io.ssyncd.cli.response.ProgressUpdate;
import io.ssyncd.cli.response.ResponseJson;
import java.io.IOException;
import java.io.InputStream;

/** The channel through which a control handler responds to one request. Not thread-safe. */
public interface ControlResponse {
  /** Returns the bytes that the client sends after the request line. Reads may block. */
  default InputStream requestBody() {
    throw new UnsupportedOperationException("this control request has no body");
  }

  /**
   * Returns the client's identity and permissions, or {@link ControlClientCredentials#ANONYMOUS} if
   * they are unknown.
   */
  default ControlClientCredentials clientCredentials() throws IOException {
    return ControlClientCredentials.ANONYMOUS;
  }

  /**
   * Marks this response as a stream that runs until the client disconnects. If the control socket
   * reaches its connection limit, it may end such a stream to admit a new client.
   *
   * @param onEviction called once, on another thread, to end the stream; must make the response
   *     finish
   */
  default void allowEvictionAtConnectionLimit(Runnable onEviction) {}

  /**
   * Sends one item of a streamed response, such as a session. Items are buffered until {@link
   * #flush}.
   */
  void sendItem(JsonNode item) throws IOException;

  default void sendItem(Record item) throws IOException {
    sendItem(ResponseJson.write(item));
  }

  /**
   * Sends a progress message immediately. Long operations should repeat the message even if it is
   * unchanged, so that the client does not time out.
   */
  default void sendProgress(String text) throws IOException {
    sendItem(new ProgressUpdate(text));
    flush();
  }

  void flush() throws IOException;

  /**
   * Returns whether the client has asked the handler to stop streaming and send the result. The
   * client asks by sending any bytes after its request. This method discards those bytes and does
   * not block.
   *
   * @throws IOException if the connection is broken
   */
  default boolean hasClientAskedToStopStreaming() throws IOException {
    return false;
  }

  /** Completes the response with a result and the client's exit code. */
  void sendResult(int exitCode, JsonNode result) throws IOException;

  default void sendResult(int exitCode, Record result) throws IOException {
    sendResult(exitCode, ResponseJson.write(result));
  }

  /** Completes the response with an error message and the client's exit code. */
  void sendError(int exitCode, String error) throws IOException;
}
