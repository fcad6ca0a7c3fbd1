package io.ssyncd.haproxy.model;

import io.ssyncd.haproxy.peers.Connector;
import io.ssyncd.node.runtime.MemberRuntime;
import io.ssyncd.node.runtime.Simulator;
import java.io.IOException;
import java.net.ConnectException;
import java.net.SocketAddress;
import java.nio.ByteBuffer;
import java.nio.channels.SelectionKey;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.HashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Queue;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/** The Unix sockets of one simulated host. Bytes arrive in order, and some after a random delay. */
final class SimulatedSockets {
  /** One in this many writes is delayed. The others need no thread switch, and keep runs fast. */
  private static final int DELAYED_WRITES = 8;

  /** The admin socket is polled with many small writes, and their timing rarely matters. */
  private static final int DELAYED_ADMIN_WRITES = 100;

  private static final int MAX_DELAY_NANOS = 1_000_000;

  /** The server's handler of one connection. */
  interface Handler {
    /** Consumes the complete messages, and leaves an incomplete one in the buffer. */
    void onInput(ByteBuffer input);

    void onClosed();
  }

  private final Simulator simulator;
  private final Map<SocketAddress, Function<Connection, Handler>> listeners = new HashMap<>();
  private final Set<Connection> open = new LinkedHashSet<>();

  SimulatedSockets(Simulator simulator) {
    this.simulator = simulator;
  }

  /** Replaces the previous listener at this address, whose connections stay open. */
  void listen(SocketAddress address, Function<Connection, Handler> listener) {
    listeners.put(address, listener);
  }

  void stopListening() {
    listeners.clear();
  }

  /** Acts as the kernel does when the clients' process has ended. */
  void closeClientConnections() {
    List.copyOf(open).forEach(Connection::close);
  }

  Connector connectorFor(MemberRuntime client) {
    return new Connector() {
      @Override
      public ByteStream connect(SocketAddress address) throws IOException {
        if (!isListening(address)) {
          throw new ConnectException("Connection refused");
        }
        Connection connection =
            new Connection(
                client,
                address.equals(HaproxyModel.ADMIN_SOCKET) ? DELAYED_ADMIN_WRITES : DELAYED_WRITES);
        connection.handler = listeners.get(address).apply(connection);
        open.add(connection);
        return connection;
      }

      @Override
      public boolean isListening(SocketAddress address) {
        return listeners.containsKey(address);
      }
    };
  }

  /** One direction of a connection. */
  private final class Pipe {
    private final Queue<Runnable> inFlight = new ArrayDeque<>();
    private final int delayedWrites;
    private ByteBuffer arrived = ByteBuffer.allocate(0);

    Pipe(int delayedWrites) {
      this.delayedWrites = delayedWrites;
    }

    void send(ByteBuffer bytes, Runnable onArrival) {
      ByteBuffer copy = ByteBuffer.allocate(bytes.remaining()).put(bytes).flip();
      deliver(
          () -> {
            int size = arrived.remaining() + copy.remaining();
            arrived = ByteBuffer.allocate(size).put(arrived).put(copy).flip();
            onArrival.run();
          });
    }

    void deliver(Runnable arrival) {
      if (inFlight.isEmpty() && simulator.random().nextInt(delayedWrites) != 0) {
        arrival.run();
      } else {
        inFlight.add(arrival);
        simulator.after(
            Duration.ofNanos(simulator.random().nextInt(MAX_DELAY_NANOS)),
            () -> inFlight.remove().run());
      }
    }
  }

  /** The client uses the methods of the interface, and the server uses the others. */
  final class Connection implements Connector.ByteStream {
    private final MemberRuntime client;
    private final Pipe toServer;
    private final Pipe toClient;
    private @Nullable Handler handler;
    private @Nullable CompletableFuture<Void> waiting;
    private boolean watchingInput;
    private boolean wakeUpPending;
    private boolean endOfInput;

    private Connection(MemberRuntime client, int delayedWrites) {
      this.toServer = new Pipe(delayedWrites);
      this.toClient = new Pipe(delayedWrites);
      this.client = client;
    }

    void respond(ByteBuffer bytes) {
      if (handler != null && bytes.hasRemaining()) {
        toClient.send(bytes, this::onInput);
      }
    }

    /** Closes the server's side. Its handler receives no further calls. */
    void hangUp() {
      handler = null;
      toClient.deliver(
          () -> {
            endOfInput = true;
            onInput();
          });
    }

    @Override
    public boolean finishConnect() {
      return true;
    }

    @Override
    public int read(ByteBuffer to) {
      ByteBuffer from = toClient.arrived;
      int bytes = Math.min(from.remaining(), to.remaining());
      to.put(from.slice(from.position(), bytes));
      from.position(from.position() + bytes);
      return bytes == 0 && endOfInput ? -1 : bytes;
    }

    @Override
    public void write(ByteBuffer from) throws IOException {
      if (endOfInput) {
        throw new IOException("Broken pipe");
      }
      toServer.send(
          from,
          () -> {
            if (handler != null) {
              handler.onInput(toServer.arrived);
            }
          });
    }

    @Override
    public void await(int operations, long timeoutMs) throws InterruptedException {
      watchingInput = operations == SelectionKey.OP_READ;
      boolean ready =
          watchingInput ? toClient.arrived.hasRemaining() || endOfInput : operations != 0;
      if (!ready && !wakeUpPending) {
        waiting = new CompletableFuture<>();
        try {
          client.await(client.completeOnTimeout(waiting, null, Duration.ofMillis(timeoutMs)));
        } catch (ExecutionException e) {
          throw new AssertionError("The future never fails.", e);
        }
      }
      wakeUpPending = false;
      if (Thread.interrupted()) {
        throw new InterruptedException();
      }
    }

    @Override
    public void wakeUp() {
      wakeUpPending = true;
      endWait();
    }

    private void onInput() {
      if (watchingInput) {
        endWait();
      }
    }

    private void endWait() {
      if (waiting != null) {
        waiting.complete(null);
      }
    }

    @Override
    public void close() {
      open.remove(this);
      toServer.deliver(
          () -> {
            Handler closing = handler;
            handler = null;
            if (closing != null) {
              closing.onClosed();
            }
          });
    }
  }
}
