package io.ssyncd.testkit;

import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.OutputStream;
import java.io.UncheckedIOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.nio.charset.StandardCharsets;
import java.util.Arrays;
import java.util.HashSet;
import java.util.Set;
import java.util.SortedMap;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/**
 * Simulates the master of a legacy C++ ssyncd pair, based on captured traffic (captures 50 and 51
 * in {@link ProtocolCaptures}). Thread-safe.
 *
 * <p>When a backup sends its hello frame, the simulator responds with a full dump and then streams
 * updates. The dump lists xt_recent entries and then sessions, each sorted by key, and has no end
 * marker.
 *
 * <p>The simulator reproduces two bugs of the C++ ssyncd:
 *
 * <ul>
 *   <li>It sends only the low 8 bits of listener, service and backend IDs.
 *   <li>It sends garbage IDs in a CLEAR frame, which deletes all of a farm's sessions.
 * </ul>
 */
public final class LegacyMasterSimulator implements AutoCloseable {
  private static final byte[] HELLO = ProtocolCaptures.readCapture("50");
  private static final int CHUNK_BYTES = 1400;

  private final InetAddress address;
  private final int port;
  private final SortedMap<String, byte[]> sessions = new TreeMap<>();
  private final SortedMap<String, byte[]> entries = new TreeMap<>();
  private final Set<Socket> backups = new HashSet<>();
  private ServerSocket server;
  private long breakAfter = -1;
  private int singleBytes;
  private int hellos;

  private LegacyMasterSimulator(String address) throws IOException {
    this.address = InetAddress.getByName(address);
    this.server = new ServerSocket();
    server.bind(new InetSocketAddress(this.address, 0));
    this.port = server.getLocalPort();
    startAcceptThread();
  }

  /** Starts a simulated master on a free port of the given address. */
  public static LegacyMasterSimulator listenOn(String address) {
    try {
      return new LegacyMasterSimulator(address);
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  public String hostAndPort() {
    return address.getHostAddress() + ":" + port;
  }

  /** Returns the total number of hello frames (full dump requests) received from backups. */
  public synchronized int receivedDumpRequestCount() {
    return hellos;
  }

  /** Truncates the next dump after the given number of bytes and closes its connection. */
  public synchronized LegacyMasterSimulator disconnectAfterBytes(long bytes) {
    breakAfter = bytes;
    return this;
  }

  public synchronized LegacyMasterSimulator sendStartOfDumpByteByByte(int leadingByteCount) {
    singleBytes = leadingByteCount;
    return this;
  }

  /** Closes the listening socket and all connections, to simulate a host failure. */
  public synchronized void goOffline() {
    try {
      server.close();
      for (Socket backup : backups) {
        backup.close();
      }
      backups.clear();
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  /** Resumes listening on the same port. */
  public synchronized void goOnline() {
    try {
      server = new ServerSocket();
      server.setReuseAddress(true);
      server.bind(new InetSocketAddress(address, port));
      startAcceptThread();
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  /** Adds or refreshes a session and sends the change to all backups. */
  public synchronized LegacyMasterSimulator putSession(
      String farm,
      int listener,
      int service,
      int backend,
      String key,
      String backendIp,
      long lastAccessSeconds) {
    byte[] add =
        sessionFrame(2, farm, listener, service, backend, key, backendIp, lastAccessSeconds);
    boolean isNew =
        sessions.put(formatSortableSessionId(farm, listener, service, key), add) == null;
    broadcast(
        isNew
            ? add
            : sessionFrame(4, farm, listener, service, backend, key, backendIp, lastAccessSeconds));
    return this;
  }

  /** Deletes a session and sends the deletion to all backups. */
  public synchronized LegacyMasterSimulator deleteSession(
      String farm, int listener, int service, String key) {
    if (sessions.remove(formatSortableSessionId(farm, listener, service, key)) != null) {
      broadcast(sessionFrame(3, farm, listener, service, 0, key, null, 0));
    }
    return this;
  }

  /**
   * Deletes all of a farm's sessions and sends a CLEAR frame, as the C++ ssyncd does when its Pound
   * connects or disconnects.
   */
  public synchronized LegacyMasterSimulator clearFarmSessions(String farm) {
    sessions.keySet().removeIf(mapKey -> mapKey.startsWith(farm + "\0"));
    broadcast(encodeClearFarmFrame(farm));
    return this;
  }

  public synchronized int sessionCount() {
    return sessions.size();
  }

  /** Adds or updates an xt_recent entry and sends the change to all backups. */
  public synchronized LegacyMasterSimulator putRecentEntry(
      String table, String clientIp, int ipTtl, int index, long... jiffies) {
    byte[] update = encodeXtRecentFrame(1, table, clientIp, ipTtl, index, jiffies);
    entries.put(table + "\0" + clientIp, update);
    broadcast(update);
    return this;
  }

  /** Deletes an xt_recent entry and sends the deletion to all backups. */
  public synchronized LegacyMasterSimulator deleteRecentEntry(String table, String ip) {
    if (entries.remove(table + "\0" + ip) != null) {
      broadcast(encodeXtRecentFrame(2, table, ip, 0, 0));
    }
    return this;
  }

  public synchronized int recentEntryCount() {
    return entries.size();
  }

  public synchronized void broadcast(byte[] bytes) {
    backups.removeIf(
        backup -> {
          try {
            backup.getOutputStream().write(bytes);
            return false;
          } catch (IOException gone) {
            return true;
          }
        });
  }

  private void startAcceptThread() {
    ServerSocket now = server;
    Thread thread =
        new Thread(
            () -> {
              while (!now.isClosed()) {
                try {
                  Socket backup = now.accept();
                  backup.setTcpNoDelay(true);
                  Thread serving =
                      new Thread(() -> handleBackupConnection(backup), "old-master-backup");
                  serving.setDaemon(true);
                  serving.start();
                } catch (IOException closed) {
                  return;
                }
              }
            },
            "old-master");
    thread.setDaemon(true);
    thread.start();
  }

  private void handleBackupConnection(Socket backup) {
    try {
      byte[] hello = backup.getInputStream().readNBytes(HELLO.length);
      if (!Arrays.equals(hello, HELLO)) {
        throw new AssertionError("no hello of a backup: " + Arrays.toString(hello));
      }
      synchronized (this) {
        hellos++;
        sendFullDump(backup);
        backups.add(backup);
      }
    } catch (IOException gone) {
      synchronized (this) {
        backups.remove(backup);
      }
    }
  }

  private void sendFullDump(Socket backup) throws IOException {
    ByteArrayOutputStream all = new ByteArrayOutputStream();
    for (byte[] entry : entries.values()) {
      all.writeBytes(entry);
    }
    for (byte[] session : sessions.values()) {
      all.writeBytes(session);
    }
    byte[] bytes = all.toByteArray();
    int end = breakAfter < 0 ? bytes.length : (int) Math.min(breakAfter, bytes.length);
    breakAfter = -1;
    OutputStream out = backup.getOutputStream();
    for (int at = 0; at < end; ) {
      int part = at < singleBytes ? 1 : Math.min(CHUNK_BYTES, end - at);
      out.write(bytes, at, part);
      at += part;
    }
    if (end < bytes.length) {
      backup.close();
      throw new IOException("broken off");
    }
  }

  private static String formatSortableSessionId(
      String farm, int listener, int service, String key) {
    return "%s\0%010d\0%010d\0%s".formatted(farm, listener, service, key);
  }

  /**
   * Builds a CLEAR frame, which makes a backup delete all of the farm's sessions. The C++ ssyncd
   * sends garbage in the frame's ID fields, so those bytes are copied from captured traffic.
   */
  private static byte[] encodeClearFarmFrame(String farm) {
    byte[] captured = Arrays.copyOf(ProtocolCaptures.readCapture("51"), 22);
    FrameBuilder frame = new FrameBuilder(6).appendByte(0).appendLengthPrefixed(farm);
    frame.appendBytes(Arrays.copyOfRange(captured, 9, 22));
    return frame.build();
  }

  /** Encodes a session frame as the C++ ssyncd does. */
  public static byte[] sessionFrame(
      int action,
      String farm,
      int listener,
      int service,
      int backend,
      String key,
      @Nullable String ip,
      long seconds) {
    FrameBuilder frame = new FrameBuilder(6).appendByte(action).appendLengthPrefixed(farm);
    frame
        .appendIdTruncatedToLowByte(listener)
        .appendIdTruncatedToLowByte(service)
        .appendIdTruncatedToLowByte(backend)
        .appendLengthPrefixed(key);
    if (ip != null) {
      frame.appendLengthPrefixed(ip).appendLittleEndianLong(seconds);
    }
    return frame.build();
  }

  /**
   * Encodes a change of an xt_recent entry as the legacy C++ ssyncd does. The frame ends with a
   * length byte and the table name. The length byte counts a terminating NUL, although no NUL is
   * sent.
   */
  public static byte[] encodeXtRecentFrame(
      int action, String table, String clientIp, int ipTtl, int index, long... jiffies) {
    FrameBuilder frame = new FrameBuilder(4).appendByte(action).appendByte(1);
    for (String part : clientIp.split("\\.", -1)) {
      frame.appendByte(Integer.parseInt(part));
    }
    if (action == 1) {
      frame.appendByte(index).appendByte(ipTtl).appendByte(jiffies.length);
      for (long stamp : jiffies) {
        frame.appendLittleEndianLong(stamp);
      }
    }
    return frame
        .appendByte(table.length() + 1)
        .appendBytes(FrameBuilder.encodeLatin1(table))
        .build();
  }

  @Override
  public void close() {
    goOffline();
  }

  private static final class FrameBuilder {
    private final ByteArrayOutputStream out = new ByteArrayOutputStream();

    FrameBuilder(int type) {
      appendByte(0xef).appendByte(0xab).appendByte(type).appendByte(0).appendByte(0);
    }

    static byte[] encodeLatin1(String text) {
      return text.getBytes(StandardCharsets.ISO_8859_1);
    }

    FrameBuilder appendByte(int value) {
      out.write(value);
      return this;
    }

    FrameBuilder appendBytes(byte[] bytes) {
      out.writeBytes(bytes);
      return this;
    }

    FrameBuilder appendLengthPrefixed(String text) {
      return appendByte(text.length()).appendBytes(encodeLatin1(text));
    }

    /**
     * Appends a listener, service or backend ID as a 32-bit little-endian number. Only the ID's
     * lowest byte is kept, to reproduce a bug of the legacy C++ ssyncd.
     */
    FrameBuilder appendIdTruncatedToLowByte(int listenerServiceOrBackendId) {
      return appendByte(listenerServiceOrBackendId).appendByte(0).appendByte(0).appendByte(0);
    }

    FrameBuilder appendLittleEndianLong(long value) {
      for (int i = 0; i < Long.BYTES; i++) {
        appendByte((int) (value >>> 8 * i));
      }
      return this;
    }

    byte[] build() {
      byte[] bytes = out.toByteArray();
      bytes[3] = (byte) bytes.length;
      bytes[4] = (byte) (bytes.length >> 8);
      return bytes;
    }
  }
}
