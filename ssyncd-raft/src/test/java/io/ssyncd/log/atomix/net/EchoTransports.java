package io.ssyncd.log.atomix.net;

import static org.awaitility.Awaitility.await;

import io.ssyncd.log.LoopbackNetwork;
import java.io.IOException;
import java.net.InetAddress;
import java.net.Socket;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;

/** Test fixture for the transports of two members, a and b, which echo each request. */
final class EchoTransports implements AutoCloseable {
  static final Duration TIMEOUT = Duration.ofSeconds(10);
  static final byte[] HI = "hi".getBytes(StandardCharsets.UTF_8);

  /** The address of each member, by name. A test may add members. */
  final Map<String, TransportIdentity.MemberEndpoint> members = new HashMap<>();

  private final List<Transport> started = new ArrayList<>();

  EchoTransports() {
    LoopbackNetwork network = LoopbackNetwork.findUnused();
    members.put(
        "a", new TransportIdentity.MemberEndpoint(network.address(1), LoopbackNetwork.PORT));
    members.put(
        "b", new TransportIdentity.MemberEndpoint(network.address(2), LoopbackNetwork.PORT));
  }

  /**
   * Registers the echo handler and starts the transport. Closing this fixture stops the transport.
   */
  Transport startWithEchoHandler(Transport transport) throws IOException {
    transport.registerHandler("echo", (from, bytes) -> CompletableFuture.completedFuture(bytes));
    transport.start();
    started.add(transport);
    return transport;
  }

  /**
   * Opens a raw socket to the member from the IP address of member a, because connections from
   * unknown addresses are rejected.
   */
  Socket connect(String to) throws IOException {
    InetAddress host = InetAddress.getByName(members.get(to).host());
    InetAddress from = InetAddress.getByName(members.get("a").host());
    return new Socket(host, members.get(to).port(), from, 0);
  }

  /** Sends "hi" to the given member and returns the response. */
  static String echo(Transport from, String to) throws Exception {
    byte[] response = from.sendRequest(to, "echo", HI, TIMEOUT).get(20, TimeUnit.SECONDS);
    return new String(response, StandardCharsets.UTF_8);
  }

  /**
   * Repeats an echo request until it fails with the given text, because the first attempts may fail
   * for other reasons.
   */
  static void awaitFailure(Transport from, String to, String text) {
    await()
        .atMost(Duration.ofSeconds(30))
        .until(
            () -> {
              try {
                echo(from, to);
                return false;
              } catch (ExecutionException e) {
                return String.valueOf(e.getMessage()).contains(text);
              }
            });
  }

  @Override
  public void close() {
    started.forEach(transport -> transport.stop(Duration.ofSeconds(1)));
  }
}
