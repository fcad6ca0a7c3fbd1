package io.ssyncd.testkit;

import java.io.DataInputStream;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.charset.StandardCharsets;
import java.util.SortedMap;
import java.util.TreeMap;

/**
 * Simulates the backup of a legacy C++ ssyncd pair. The simulator sends a hello frame captured from
 * the C++ ssyncd, and stores the master's updates as the C++ ssyncd does, without its bugs. It
 * reads until {@link #stopReading} is called. Thread-safe.
 */
public final class LegacyBackupSimulator implements AutoCloseable {
  private final Socket socket = new Socket();
  private final SortedMap<String, String> sessions = new TreeMap<>();
  private final SortedMap<String, String> entries = new TreeMap<>();
  private volatile boolean stalled;
  private volatile boolean disconnected;
  private int clears;

  /** Connects to a master and sends the hello frame. */
  public LegacyBackupSimulator(String host, int port) {
    try {
      socket.setReceiveBufferSize(16 * 1024);
      socket.connect(new InetSocketAddress(host, port), 10_000);
      socket.getOutputStream().write(ProtocolCaptures.readCapture("50"));
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
    Thread thread = new Thread(this::readFrames, "old-backup");
    thread.setDaemon(true);
    thread.start();
  }

  /** Stops reading from the master but keeps the connection open. */
  public void stopReading() {
    stalled = true;
  }

  public boolean isDisconnected() {
    return disconnected;
  }

  /**
   * Returns the received sessions as a map from {@code "farm listener service key"} to {@code
   * "backend address seconds"}.
   */
  public synchronized SortedMap<String, String> sessions() {
    return new TreeMap<>(sessions);
  }

  /**
   * Returns the received xt_recent entries as a map from {@code "table address"} to the TTL and
   * timestamps, oldest first.
   */
  public synchronized SortedMap<String, String> recentEntries() {
    return new TreeMap<>(entries);
  }

  /** Returns the number of CLEAR frames received, each of which deletes a farm's sessions. */
  public synchronized int receivedClearFrameCount() {
    return clears;
  }

  private void readFrames() {
    try (DataInputStream in = new DataInputStream(socket.getInputStream())) {
      while (!stalled) {
        byte[] head = new byte[5];
        in.readFully(head);
        if ((head[0] & 0xff) != 0xef || (head[1] & 0xff) != 0xab) {
          throw new AssertionError("no frame");
        }
        byte[] body = new byte[(head[3] & 0xff | (head[4] & 0xff) << 8) - 5];
        in.readFully(body);
        applyFrame(head[2], ByteBuffer.wrap(body).order(ByteOrder.LITTLE_ENDIAN));
      }
      Thread.sleep(Long.MAX_VALUE);
    } catch (IOException | InterruptedException end) {
      disconnected = true;
    }
  }

  private synchronized void applyFrame(int type, ByteBuffer in) {
    if (type == 6) {
      applySessionFrame(in);
    } else if (type == 4) {
      applyRecentFrame(in);
    }
  }

  private void applySessionFrame(ByteBuffer in) {
    int action = in.get();
    String farm = readLengthPrefixedString(in, 0);
    int listener = in.getInt();
    int service = in.getInt();
    int backend = in.getInt();
    String key = farm + " " + listener + " " + service + " " + readLengthPrefixedString(in, 0);
    switch (action) {
      case 0 -> {
        clears++;
        sessions.keySet().removeIf(each -> each.startsWith(farm + " "));
      }
      case 2, 4 ->
          sessions.put(key, backend + " " + readLengthPrefixedString(in, 0) + " " + in.getLong());
      case 3 -> sessions.remove(key);
      default -> throw new AssertionError("action " + action);
    }
    if (in.hasRemaining()) {
      throw new AssertionError("a frame is longer than it is");
    }
  }

  private void applyRecentFrame(ByteBuffer in) {
    int action = in.get();
    if (action == 3) {
      String table = readLengthPrefixedString(in, -1);
      entries.keySet().removeIf(each -> each.startsWith(table + " "));
      return;
    }
    in.get();
    String ip =
        "%d.%d.%d.%d".formatted(in.get() & 0xff, in.get() & 0xff, in.get() & 0xff, in.get() & 0xff);
    StringBuilder stamps = new StringBuilder();
    if (action == 1) {
      in.get();
      stamps.append(in.get() & 0xff);
      int count = in.get() & 0xff;
      for (int i = 0; i < count; i++) {
        stamps.append(' ').append(in.getLong());
      }
    }
    String key = readLengthPrefixedString(in, -1) + " " + ip;
    if (action == 1) {
      entries.put(key, stamps.toString());
    } else {
      entries.remove(key);
    }
  }

  private static String readLengthPrefixedString(ByteBuffer in, int bytesNotCountedInPrefix) {
    byte[] bytes = new byte[(in.get() & 0xff) + bytesNotCountedInPrefix];
    in.get(bytes);
    return new String(bytes, StandardCharsets.ISO_8859_1);
  }

  @Override
  public void close() {
    try {
      socket.close();
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }
}
