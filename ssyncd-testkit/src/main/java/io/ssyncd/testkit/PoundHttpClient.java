package io.ssyncd.testkit;

import io.ssyncd.pound.standin.Farm;
import io.ssyncd.pound.standin.SimulatorSessionType;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.nio.charset.StandardCharsets;
import java.util.Base64;

/** Sends HTTP requests that carry a chosen session key to a real Pound, for any session type. */
public final class PoundHttpClient {
  /**
   * The HTTP timeout is long, because Pound stops serving requests while the daemon does not read
   * from Pound's session socket.
   */
  private static final int TIMEOUT_MILLIS = 120_000;

  private PoundHttpClient() {}

  /**
   * Returns the session key under which Pound stores a test client, in a service with the given
   * session type.
   *
   * @param clientName the client's identifier, such as its cookie value or user name
   * @param address the client's source address
   */
  public static String sessionKey(SimulatorSessionType type, String clientName, String address) {
    return switch (type) {
      case IP -> address;
      case BASIC ->
          Base64.getEncoder()
              .encodeToString((clientName + ":secret").getBytes(StandardCharsets.US_ASCII));
      default -> clientName;
    };
  }

  /**
   * Makes one request and waits for the complete response.
   *
   * @param listener the listener's index, or -1 for a global service
   * @param key a loopback address for {@link SimulatorSessionType#IP}; otherwise bytes without
   *     spaces or line breaks
   * @return the status line, or an empty string if the connection closed without one
   */
  static String fetchStatusLine(Farm farm, int listener, int service, byte[] key)
      throws IOException {
    Farm.SimulatedListener at = farm.listeners().get(Math.max(0, listener));
    Farm.SimulatedService to = (listener < 0 ? farm.globalServices() : at.services()).get(service);
    String path =
        listener < 0 ? to.urlPrefixOfGlobalService(service) : to.listenerScopedUrlPrefix(service);
    String response =
        sendRequestAndReadResponse(new InetSocketAddress(at.address(), at.port()), to, path, key);
    return response.lines().findFirst().orElse("");
  }

  /**
   * Sends one HTTP request to Pound and returns the response's headers and body.
   *
   * @param path the service's URL path
   * @param key the session key: an address of this host for {@link SimulatorSessionType#IP};
   *     otherwise bytes without spaces or line breaks
   */
  public static String sendRequestAndReadResponse(
      InetSocketAddress listenerAddress,
      Farm.SimulatedService targetService,
      String path,
      byte[] key)
      throws IOException {
    return sendRequestAndReadResponse(listenerAddress, targetService, path, key, TIMEOUT_MILLIS);
  }

  /**
   * Makes one request with a custom timeout and returns the complete response.
   *
   * @param timeoutMillis the timeout for connecting and for each read
   */
  public static String sendRequestAndReadResponse(
      InetSocketAddress listenerAddress,
      Farm.SimulatedService targetService,
      String path,
      byte[] key,
      int timeoutMillis)
      throws IOException {
    try (Socket socket = new Socket()) {
      socket.setSoTimeout(timeoutMillis);
      if (targetService.type() == SimulatorSessionType.IP) {
        String source = new String(key, StandardCharsets.ISO_8859_1);
        socket.bind(new InetSocketAddress(InetAddress.getByName(source), 0));
      }
      socket.connect(listenerAddress, timeoutMillis);
      socket.getOutputStream().write(buildRequest(targetService, path, key));
      return new String(socket.getInputStream().readAllBytes(), StandardCharsets.ISO_8859_1);
    }
  }

  private static byte[] buildRequest(
      Farm.SimulatedService targetService, String basePath, byte[] keyBytes) {
    String key = new String(keyBytes, StandardCharsets.ISO_8859_1);
    String path = basePath;
    String header = "";
    switch (targetService.type()) {
      case COOKIE -> header = "Cookie: " + targetService.id() + "=" + key + "\r\n";
      case URL -> path += "?" + targetService.id() + "=" + key;
      case PARM -> path += ";" + key;
      case BASIC -> header = "Authorization: Basic " + key + "\r\n";
      case HEADER -> header = targetService.id() + ": " + key + "\r\n";
      case IP, NONE -> {}
    }
    String head = "GET " + path + " HTTP/1.0\r\nHost: x\r\n" + header + "\r\n";
    return head.getBytes(StandardCharsets.ISO_8859_1);
  }
}
