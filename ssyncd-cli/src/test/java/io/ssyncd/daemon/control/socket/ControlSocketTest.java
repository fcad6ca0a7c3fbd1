package io.ssyncd.daemon.control.socket;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;

import com.fasterxml.jackson.databind.node.ObjectNode;
import io.ssyncd.daemon.control.api.ControlAccessRole;
import io.ssyncd.daemon.control.api.ControlRequestDispatcher;
import io.ssyncd.daemon.control.api.ControlResponse;
import io.ssyncd.daemon.control.api.ExitCode;
import java.io.IOException;
import java.net.StandardProtocolFamily;
import java.net.UnixDomainSocketAddress;
import java.nio.ByteBuffer;
import java.nio.channels.ServerSocketChannel;
import java.nio.channels.SocketChannel;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.nio.file.attribute.UserPrincipalNotFoundException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CountDownLatch;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

@Timeout(60)
class ControlSocketTest {
  @TempDir Path dir;

  @Test
  void servesRequestsOnSocketWithConfiguredPermissions() throws Exception {
    Path path = dir.resolve("own").resolve("s.sock");
    try (ControlSocket socket = socket(path, Duration.ofSeconds(30))) {
      assertThat(PosixFilePermissions.toString(Files.getPosixFilePermissions(path)))
          .isEqualTo("rw-rw----");
      assertThat(PosixFilePermissions.toString(Files.getPosixFilePermissions(path.getParent())))
          .isEqualTo("rwxr-x---");
      assertThat(sendRequest(path, "{\"verb\":\"hello\"}\n"))
          .isEqualTo("{\"exit\":0,\"result\":{\"verb\":\"hello\"}}\n");
    }
    assertThat(path).doesNotExist();
  }

  @Test
  void changingSocketPermissionsKeepsExistingConnectionsOpen() throws Exception {
    Path path = dir.resolve("s.sock");
    try (ControlSocket socket = socket(path, Duration.ofSeconds(30));
        SocketChannel there = connect(path)) {
      socket.updatePermissions(PosixFilePermissions.fromString("rw-------"), Optional.empty());
      assertThat(PosixFilePermissions.toString(Files.getPosixFilePermissions(path)))
          .isEqualTo("rw-------");
      assertThat(sendRequest(path, "{\"verb\":\"hello\"}\n")).contains("\"exit\":0");
      there.write(ByteBuffer.wrap("{}\n".getBytes(UTF_8)));
      assertThat(there.read(ByteBuffer.allocate(64))).isPositive();
    }
  }

  /**
   * An operator who mistyped the group name still needs the control socket to reload the corrected
   * configuration.
   */
  @Test
  void keepsSocketPermissionsWhenNewUnixGroupDoesNotExist() throws Exception {
    Path path = dir.resolve("s.sock");
    try (ControlSocket socket = socket(path, Duration.ofSeconds(30))) {
      assertThatThrownBy(
              () ->
                  socket.updatePermissions(
                      PosixFilePermissions.fromString("rw-------"), Optional.of("no-such-group")))
          .hasCauseInstanceOf(UserPrincipalNotFoundException.class)
          .hasMessageContaining("no-such-group");
      assertThat(PosixFilePermissions.toString(Files.getPosixFilePermissions(path)))
          .isEqualTo("rw-rw----");
      assertThat(sendRequest(path, "{\"verb\":\"hello\"}\n")).contains("\"exit\":0");
    }
  }

  @Test
  void rejectsMalformedRequestsWithSpecificError() throws Exception {
    Path path = dir.resolve("s.sock");
    try (ControlSocket socket = socket(path, Duration.ofSeconds(30))) {
      assertThat(sendRequest(path, "no json\n")).contains("\"exit\":64").contains("not valid JSON");
      assertThat(sendRequest(path, "[1]\n")).contains("\"exit\":64").contains("not a JSON object");
      assertThat(sendRequest(path, "x".repeat(ControlSocket.MAX_REQUEST_BYTES)))
          .contains("\"exit\":64")
          .contains(ControlSocket.MAX_REQUEST_BYTES + " bytes");
      assertThat(sendRequest(path, "{\"verb\":\"hello\"}\n")).contains("\"exit\":0");
    }
  }

  @Test
  void connectionOverLimitIsRejectedWithRetryableExitCode() throws Exception {
    Path path = dir.resolve("s.sock");
    List<SocketChannel> idle = new ArrayList<>();
    try (ControlSocket socket = socket(path, Duration.ofSeconds(30))) {
      for (int i = 0; i < ControlSocket.MAX_CONNECTIONS; i++) {
        idle.add(connect(path));
      }
      await().untilAsserted(() -> assertThat(sendRequest(path, "{}\n")).contains("\"exit\":75"));
    } finally {
      for (SocketChannel channel : idle) {
        channel.close();
      }
    }
  }

  /**
   * Forgotten {@code ssyncdctl watch} clients must not use up all connections and lock out new
   * clients.
   */
  @Test
  void evictsOldestStreamingClientAtConnectionLimit() throws Exception {
    Path path = dir.resolve("s.sock");
    List<SocketChannel> watches = new ArrayList<>();
    try (ControlSocket socket =
        socket(path, ControlSocketTest::watch, Duration.ofSeconds(30), Duration.ofSeconds(30))) {
      for (int i = 0; i < ControlSocket.MAX_CONNECTIONS; i++) {
        watches.add(connect(path));
        watches.get(i).write(ByteBuffer.wrap("{\"verb\":\"watch\"}\n".getBytes(UTF_8)));
        assertThat(watches.get(i).read(ByteBuffer.allocate(64))).as("it is answered").isPositive();
      }
      assertThat(sendRequest(path, "{}\n")).contains("\"exit\":0");
      assertThat(sendRequest(path, "{}\n")).contains("\"exit\":0");
      ByteBuffer end = ByteBuffer.allocate(64);
      assertThat(watches.get(0).read(end)).isPositive();
      assertThat(UTF_8.decode(end.flip()).toString()).contains("\"exit\":75");
      watches.get(2).configureBlocking(false);
      assertThat(watches.get(2).read(ByteBuffer.allocate(64))).as("the others stay").isZero();
    } finally {
      for (SocketChannel channel : watches) {
        channel.close();
      }
    }
  }

  private static void watch(ObjectNode request, ControlResponse reply) throws IOException {
    if (request.has("verb")) {
      CountDownLatch end = new CountDownLatch(1);
      reply.allowEvictionAtConnectionLimit(end::countDown);
      reply.sendItem(request);
      reply.flush();
      try {
        end.await();
      } catch (InterruptedException e) {
        throw new IllegalStateException(e);
      }
      reply.sendError(ExitCode.TRY_AGAIN, "a newer client");
    } else {
      reply.sendResult(ExitCode.OK, request);
    }
  }

  @Test
  void disconnectsIdleClient() throws Exception {
    Path path = dir.resolve("s.sock");
    try (ControlSocket socket = socket(path, Duration.ofMillis(100));
        SocketChannel silent = connect(path)) {
      assertThat(silent.read(ByteBuffer.allocate(1))).isEqualTo(-1);
    }
  }

  @Test
  void incompleteRequestsTimeOutAndFreeTheirConnections() throws Exception {
    Path path = dir.resolve("s.sock");
    List<SocketChannel> half = new ArrayList<>();
    try (ControlSocket socket = socket(path, Duration.ofMillis(500), Duration.ofHours(1))) {
      for (int i = 0; i < ControlSocket.MAX_CONNECTIONS; i++) {
        SocketChannel channel = connect(path);
        channel.write(ByteBuffer.wrap("{\"verb\":".getBytes(StandardCharsets.UTF_8)));
        half.add(channel);
      }
      await().untilAsserted(() -> assertThat(sendRequest(path, "{}\n")).contains("\"exit\":0"));
      for (SocketChannel channel : half) {
        assertThat(channel.read(ByteBuffer.allocate(1))).isEqualTo(-1);
      }
    } finally {
      for (SocketChannel channel : half) {
        channel.close();
      }
    }
  }

  @Test
  void replacesStaleSocketFile() throws Exception {
    Path path = dir.resolve("s.sock");
    try (ServerSocketChannel dead = ServerSocketChannel.open(StandardProtocolFamily.UNIX)) {
      dead.bind(UnixDomainSocketAddress.of(path));
    }
    assertThat(path).exists();
    try (ControlSocket socket = socket(path, Duration.ofSeconds(30))) {
      assertThat(sendRequest(path, "{}\n")).contains("\"exit\":0");
    }
  }

  @Test
  void recreatesDeletedSocketFile() throws Exception {
    Path path = dir.resolve("own").resolve("s.sock");
    try (ControlSocket socket = socket(path, Duration.ofMillis(500))) {
      Files.delete(path);
      Files.delete(path.getParent());
      await().until(() -> Files.exists(path));
      await().untilAsserted(() -> assertThat(sendRequest(path, "{}\n")).contains("\"exit\":0"));
      assertThat(PosixFilePermissions.toString(Files.getPosixFilePermissions(path)))
          .isEqualTo("rw-rw----");
    }
    assertThat(path).doesNotExist();
  }

  /** Regression test: startup blocked forever while probing the socket of a hung daemon. */
  @Test
  @Timeout(value = 60, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
  void startFailsPromptlyWhenHungDaemonOwnsTheSocket() throws Exception {
    Path path = dir.resolve("h.sock");
    UnixDomainSocketAddress address = UnixDomainSocketAddress.of(path);
    try (ServerSocketChannel hung = ServerSocketChannel.open(StandardProtocolFamily.UNIX);
        SocketChannel first = SocketChannel.open(StandardProtocolFamily.UNIX);
        SocketChannel second = SocketChannel.open(StandardProtocolFamily.UNIX)) {
      hung.bind(address, 1);
      first.connect(address);
      second.connect(address);
      assertThatThrownBy(() -> socket(path, Duration.ofSeconds(30)))
          .isInstanceOf(IOException.class)
          .hasMessageContaining("another daemon is using");
      assertThat(path).exists();
    }
  }

  @Test
  void refusesSocketPathTakenByDirectoryOrFileOrRunningDaemon() throws Exception {
    Path directory = Files.createDirectory(dir.resolve("d.sock"));
    Path file = Files.writeString(dir.resolve("f.sock"), "precious");
    Path living = dir.resolve("l.sock");
    try (ControlSocket socket = socket(living, Duration.ofSeconds(30))) {
      for (Path path : List.of(directory, file, living)) {
        assertThatThrownBy(() -> socket(path, Duration.ofSeconds(30)))
            .isInstanceOf(IOException.class)
            .hasMessageContaining(path.toString());
      }
      assertThat(sendRequest(living, "{}\n")).contains("\"exit\":0");
    }
    assertThat(file).hasContent("precious");
  }

  @Test
  void doesNotMistakeFifoForStaleSocket() throws Exception {
    Path pipe = dir.resolve("p.sock");
    assertThat(new ProcessBuilder("mkfifo", pipe.toString()).start().waitFor()).isZero();
    assertThatThrownBy(() -> socket(pipe, Duration.ofSeconds(30)))
        .isInstanceOf(IOException.class)
        .hasMessageContaining(pipe + " exists and is not a socket");
    assertThat(pipe).exists();
  }

  @Test
  void clientCanStopStreamedResponseBySendingEmptyLine() throws Exception {
    Path path = dir.resolve("s.sock");
    try (ControlSocket socket =
            socket(
                path,
                (request, reply) -> {
                  assertThat(reply.hasClientAskedToStopStreaming()).isFalse();
                  reply.sendItem(request);
                  reply.flush();
                  await().until(reply::hasClientAskedToStopStreaming);
                  reply.sendResult(ExitCode.OK, request);
                },
                Duration.ofSeconds(30),
                Duration.ofSeconds(30));
        SocketChannel channel = connect(path)) {
      channel.write(ByteBuffer.wrap("{}\n".getBytes(StandardCharsets.UTF_8)));
      assertThat(channel.read(ByteBuffer.allocate(64))).isPositive();
      channel.write(ByteBuffer.wrap("\n".getBytes(StandardCharsets.UTF_8)));
      ByteBuffer response = ByteBuffer.allocate(64);
      assertThat(channel.read(response)).isPositive();
      assertThat(StandardCharsets.UTF_8.decode(response.flip()).toString()).contains("\"exit\":0");
    }
  }

  /** Starts a control socket that echoes each request as its result. */
  private static ControlSocket socket(Path path, Duration timeout) throws IOException {
    return socket(path, timeout, timeout);
  }

  private static ControlSocket socket(Path path, Duration requestTimeout, Duration timeout)
      throws IOException {
    return socket(
        path, (request, reply) -> reply.sendResult(ExitCode.OK, request), requestTimeout, timeout);
  }

  private static ControlSocket socket(
      Path path, ControlRequestDispatcher requests, Duration requestTimeout, Duration timeout)
      throws IOException {
    ControlSocket socket =
        new ControlSocket(
            ControlAccessRole.GROUP,
            path,
            PosixFilePermissions.fromString("rw-rw----"),
            Optional.empty(),
            requests,
            requestTimeout,
            timeout);
    socket.start();
    return socket;
  }

  private static SocketChannel connect(Path path) throws IOException {
    SocketChannel channel = SocketChannel.open(StandardProtocolFamily.UNIX);
    channel.connect(UnixDomainSocketAddress.of(path));
    return channel;
  }

  private static String sendRequest(Path path, String request) throws IOException {
    try (SocketChannel channel = connect(path)) {
      ByteBuffer out = ByteBuffer.wrap(request.getBytes(StandardCharsets.UTF_8));
      while (out.hasRemaining()) {
        channel.write(out);
      }
      StringBuilder response = new StringBuilder();
      ByteBuffer in = ByteBuffer.allocate(4096);
      while (channel.read(in) >= 0) {
        response.append(StandardCharsets.UTF_8.decode(in.flip()));
        in.clear();
      }
      return response.toString();
    }
  }
}
