package io.ssyncd.sink.pound;

import io.ssyncd.session.Bytes;
import io.ssyncd.session.HttpKey;
import io.ssyncd.session.HttpSession;
import java.io.ByteArrayOutputStream;
import java.io.DataInputStream;
import java.io.EOFException;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.net.StandardProtocolFamily;
import java.net.UnixDomainSocketAddress;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.channels.Channels;
import java.nio.channels.ServerSocketChannel;
import java.nio.channels.SocketChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.atomic.AtomicInteger;
import org.jspecify.annotations.Nullable;

/**
 * A minimal Pound simulator for fault injection. It can drop connections, send arbitrary bytes,
 * ignore requests and fragment its frames.
 */
final class ScriptedPound implements AutoCloseable {
  private static final int ADD = 2;
  private static final int DELETE = 3;
  private static final int UPDATE = 4;
  private static final int WRITE = 5;

  private final ServerSocketChannel server;
  private final Map<HttpKey, HttpSession> sessions = new LinkedHashMap<>();
  private final List<SocketChannel> connections = new CopyOnWriteArrayList<>();
  private volatile @Nullable SocketChannel current;
  volatile boolean ignoresDumpRequests;
  volatile boolean dropsWrites;

  /**
   * While set, the simulator reads no requests on a new connection and sends add events for this
   * session in a loop.
   */
  volatile @Nullable HttpSession endlesslyRepeatedSession;

  /** Sessions that dumps omit, as Pound's do when a new session splits their hash bucket. */
  volatile Set<HttpKey> omittedFromDumps = Set.of();

  /** A session that a client creates during the next dump. */
  volatile @Nullable HttpSession createdDuringNextDump;

  volatile int fragmentBytes = Integer.MAX_VALUE;
  final AtomicInteger requests = new AtomicInteger();

  ScriptedPound(Path directory) throws IOException {
    Path path = directory.resolve("ssync_f1.socket");
    Files.deleteIfExists(path);
    server = ServerSocketChannel.open(StandardProtocolFamily.UNIX);
    server.bind(UnixDomainSocketAddress.of(path), 2);
    startDaemonThread(this::accept);
  }

  private static void startDaemonThread(Runnable run) {
    Thread thread = new Thread(run, "scripted-pound");
    thread.setDaemon(true);
    thread.start();
  }

  private void accept() {
    try {
      while (true) {
        SocketChannel connection = server.accept();
        connections.add(connection);
        current = connection;
        startDaemonThread(() -> serve(connection));
      }
    } catch (IOException e) {
      // The server socket was closed, so stop accepting connections.
    }
  }

  private void serve(SocketChannel connection) {
    try (connection) {
      DataInputStream in = new DataInputStream(Channels.newInputStream(connection));
      for (HttpSession again = endlesslyRepeatedSession;
          again != null;
          again = endlesslyRepeatedSession) {
        sendAddEvent(again);
      }
      while (true) {
        handleRequest(in);
      }
    } catch (EOFException e) {
      connections.remove(connection);
    } catch (IOException e) {
      connections.remove(connection); // The test dropped the connection.
    }
  }

  private void handleRequest(DataInputStream in) throws IOException {
    in.skipNBytes(5);
    int action = in.readUnsignedByte();
    in.skipNBytes(in.readUnsignedByte());
    if (action == 1) {
      requests.incrementAndGet();
      sendDump();
      return;
    }
    long listener = Integer.toUnsignedLong(Integer.reverseBytes(in.readInt()));
    long service = Integer.toUnsignedLong(Integer.reverseBytes(in.readInt()));
    long backend = Integer.toUnsignedLong(Integer.reverseBytes(in.readInt()));
    Bytes key = readString(in);
    if (action == WRITE) {
      Bytes address = readString(in);
      long seconds = Long.reverseBytes(in.readLong());
      if (!dropsWrites) {
        put(
            new HttpSession(
                new HttpKey("f1", listener, service, key), backend, address, seconds * 1000));
      }
    }
  }

  /**
   * Reads a length-prefixed string whose length includes the terminating NUL, and strips the NUL.
   */
  private static Bytes readString(DataInputStream in) throws IOException {
    byte[] bytes = new byte[in.readUnsignedByte()];
    in.readFully(bytes);
    return Bytes.of(bytes, 0, Math.max(0, bytes.length - 1));
  }

  private synchronized void sendDump() throws IOException {
    if (!ignoresDumpRequests) {
      for (HttpSession session : sessions.values()) {
        if (!omittedFromDumps.contains(session.key())) {
          send(encodeFrame(ADD, session));
        }
      }
      HttpSession created = createdDuringNextDump;
      if (created != null) {
        createdDuringNextDump = null;
        add(created);
      }
    }
  }

  /** Stores a session without sending an event. */
  synchronized void put(HttpSession session) {
    sessions.put(session.key(), session);
  }

  /** Removes a session without sending an event. */
  synchronized void removeSilently(HttpKey key) {
    sessions.remove(key);
  }

  synchronized void add(HttpSession session) throws IOException {
    put(session);
    send(encodeFrame(ADD, session));
  }

  synchronized void update(HttpSession session) throws IOException {
    put(session);
    send(encodeFrame(UPDATE, session));
  }

  synchronized void delete(HttpSession session) throws IOException {
    removeSilently(session.key());
    send(encodeFrame(DELETE, session));
  }

  /** Sends an add event without storing the session. */
  void sendAddEvent(HttpSession session) throws IOException {
    send(encodeFrame(ADD, session));
  }

  void send(byte[] bytes) throws IOException {
    SocketChannel to = current;
    if (to == null) {
      throw new IOException("nobody is connected");
    }
    for (int at = 0; at < bytes.length; at += fragmentBytes) {
      ByteBuffer piece = ByteBuffer.wrap(bytes, at, Math.min(fragmentBytes, bytes.length - at));
      while (piece.hasRemaining()) {
        to.write(piece);
      }
      if (fragmentBytes == Integer.MAX_VALUE) {
        return;
      }
    }
  }

  /** Closes all client connections, but keeps the listening socket and the sessions. */
  void dropConnections() throws IOException {
    for (SocketChannel connection : connections) {
      connection.close();
    }
  }

  private static byte[] encodeFrame(int action, HttpSession session) {
    ByteArrayOutputStream out = new ByteArrayOutputStream();
    out.writeBytes(new byte[] {(byte) 0xef, (byte) 0xab, 6, 5, 0, (byte) action, 2, 'f', '1'});
    ByteBuffer ids = ByteBuffer.allocate(12).order(ByteOrder.LITTLE_ENDIAN);
    ids.putInt((int) session.key().listener());
    ids.putInt((int) session.key().service());
    ids.putInt((int) session.backend());
    out.writeBytes(ids.array());
    byte[] key = session.key().key().toArray();
    out.write(key.length);
    out.writeBytes(key);
    if (action != DELETE) {
      out.write(session.address().length());
      out.writeBytes(session.address().toArray());
      ByteBuffer time = ByteBuffer.allocate(8).order(ByteOrder.LITTLE_ENDIAN);
      out.writeBytes(time.putLong(session.lastAccessMs() / 1000).array());
    }
    return out.toByteArray();
  }

  @Override
  public void close() {
    try {
      server.close();
      dropConnections();
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }
}
