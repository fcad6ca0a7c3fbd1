package io.ssyncd.testkit.mishap;

import java.io.BufferedReader;
import java.io.EOFException;
import java.io.IOException;
import java.io.InputStreamReader;
import java.net.Socket;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;

/** Builds and parses the minimal HTTP messages that the test's clients and servers exchange. */
final class HttpMessages {
  static final String COOKIE = "sid";

  private static final int BUFFER_CHARS = 512;

  private HttpMessages() {}

  static BufferedReader createReader(Socket socket) throws IOException {
    return new BufferedReader(
        new InputStreamReader(socket.getInputStream(), StandardCharsets.US_ASCII), BUFFER_CHARS);
  }

  static byte[] buildRequest(String path, String cookie, boolean keepAlive) {
    String version = keepAlive ? "HTTP/1.1" : "HTTP/1.0";
    return ("GET "
            + path
            + " "
            + version
            + "\r\nHost: shop\r\nCookie: "
            + COOKIE
            + "="
            + cookie
            + "\r\n\r\n")
        .getBytes(StandardCharsets.US_ASCII);
  }

  /**
   * Returns a 200 response with the given one-line body, or a 503 response if the body is absent.
   */
  static byte[] buildResponse(String version, Optional<String> body) {
    String status = body.isPresent() ? " 200 OK" : " 503 Service Unavailable";
    String line = body.orElse("") + "\n";
    return (version + status + "\r\nContent-Length: " + line.length() + "\r\n\r\n" + line)
        .getBytes(StandardCharsets.US_ASCII);
  }

  /**
   * Reads a response and returns its one-line body.
   *
   * @throws IOException if the status is not 200
   */
  static String readBody(BufferedReader in) throws IOException {
    String status = readStartLineAndHeaders(in).get(0);
    if (!status.contains(" 200 ")) {
      throw new IOException(status);
    }
    return readLine(in);
  }

  static List<String> readStartLineAndHeaders(BufferedReader in) throws IOException {
    List<String> head = new ArrayList<>(List.of(readLine(in)));
    for (String line = readLine(in); !line.isEmpty(); line = readLine(in)) {
      head.add(line);
    }
    return head;
  }

  static Optional<String> findHeaderValue(List<String> headerLines, String name) {
    return headerLines.stream()
        .filter(line -> line.startsWith(name + ": "))
        .map(line -> line.substring(name.length() + 2))
        .findFirst();
  }

  private static String readLine(BufferedReader in) throws IOException {
    String line = in.readLine();
    if (line == null) {
      throw new EOFException("The connection was closed before the message was complete.");
    }
    return line;
  }
}
