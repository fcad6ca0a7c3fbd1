package io.ssyncd.bench;

import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;

/**
 * Measures this machine's fdatasync and loopback round-trip times, which are lower bounds for the
 * commit latency of any durable replicated log.
 */
final class DiskAndLoopbackLatencyBenchmark {
  private static final int SYNCS = 300;
  private static final int ROUND_TRIPS = 3_000;

  /** The size of each write, which is typical of a Raft log entry under low load. */
  private static final int BYTES = 128;

  private DiskAndLoopbackLatencyBenchmark() {}

  /** Times sequential writes into a preallocated file, each followed by an fdatasync. */
  static LatencySamples measureFdatasync(Path directory) throws IOException {
    Path file = directory.resolve("synced");
    long[] nanos = new long[SYNCS];
    try (FileChannel channel =
        FileChannel.open(file, StandardOpenOption.CREATE, StandardOpenOption.WRITE)) {
      channel.write(ByteBuffer.allocate(SYNCS * BYTES));
      channel.force(true);
      for (int i = 0; i < SYNCS; i++) {
        long start = System.nanoTime();
        channel.write(ByteBuffer.allocate(BYTES), (long) i * BYTES);
        channel.force(false);
        nanos[i] = System.nanoTime() - start;
      }
    }
    Files.delete(file);
    return new LatencySamples(nanos);
  }

  /** Times round trips of one byte to another thread over loopback TCP. */
  static LatencySamples measureLoopbackRoundTrips() throws IOException {
    long[] nanos = new long[ROUND_TRIPS];
    try (ServerSocket server = new ServerSocket(0, 1, InetAddress.getLoopbackAddress());
        Socket client = new Socket(server.getInetAddress(), server.getLocalPort());
        Socket accepted = server.accept()) {
      client.setTcpNoDelay(true);
      accepted.setTcpNoDelay(true);
      Thread echo = new Thread(() -> echo(accepted), "echo");
      echo.setDaemon(true);
      echo.start();
      OutputStream out = client.getOutputStream();
      InputStream in = client.getInputStream();
      for (int i = 0; i < ROUND_TRIPS; i++) {
        long start = System.nanoTime();
        out.write(1);
        if (in.read() < 0) {
          throw new IOException("the echo hung up");
        }
        nanos[i] = System.nanoTime() - start;
      }
    }
    return new LatencySamples(nanos);
  }

  private static void echo(Socket socket) {
    try {
      for (int read = socket.getInputStream().read();
          read >= 0;
          read = socket.getInputStream().read()) {
        socket.getOutputStream().write(read);
      }
    } catch (IOException closed) {
      // Ignore the I/O error in this echo thread. The thread that measures the round trips also
      // sees the closed connection, and reports the error.
      return;
    }
  }
}
