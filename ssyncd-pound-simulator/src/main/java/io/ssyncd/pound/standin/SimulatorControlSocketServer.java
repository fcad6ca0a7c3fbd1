package io.ssyncd.pound.standin;

import java.io.Closeable;
import java.io.IOException;
import java.net.StandardProtocolFamily;
import java.net.UnixDomainSocketAddress;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.channels.ServerSocketChannel;
import java.nio.channels.SocketChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.concurrent.atomic.LongAdder;
import java.util.function.Consumer;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * Serves the backend and session commands of Pound's control socket; other commands are ignored. As
 * in Pound, one thread reads one command per connection and sends no response. The system calls
 * dominate the cost in both programs, so no delay is added.
 */
public final class SimulatorControlSocketServer implements Closeable {
  /** The number of "add session" in Pound 2.8a.15. Releases without {@code poundctl -C} use 7. */
  public static final int ADD_SESSION = 8;

  private static final int BACKLOG = 512;
  private static final int KEY_BYTES = SimulatedSessionTable.MAX_REQUEST_KEY_BYTES + 1;

  private final Supplier<SimulatorSessionTables> tables;
  private final int addCommand;
  private final ServerSocketChannel server;

  private final LongAdder backendCommands = new LongAdder();
  private long commandsUntilStall = Long.MAX_VALUE;

  SimulatorControlSocketServer(
      Path path, int addCommand, Supplier<SimulatorSessionTables> tables, Consumer<String> onCrash)
      throws IOException {
    this.tables = tables;
    this.addCommand = addCommand;
    Files.deleteIfExists(path);
    this.server = ServerSocketChannel.open(StandardProtocolFamily.UNIX);
    try {
      server.bind(UnixDomainSocketAddress.of(path), BACKLOG);
      Files.setPosixFilePermissions(path, PosixFilePermissions.fromString("rwx------"));
    } catch (IOException e) {
      server.close();
      throw e;
    }
    Thread thread = new Thread(() -> run(onCrash), "pound-control-" + path.getFileName());
    thread.setDaemon(true);
    thread.start();
  }

  /** Returns how often a backend was enabled, disabled or flushed. */
  public long backendCommandCount() {
    return backendCommands.sum();
  }

  /** Hangs after this many further commands. {@link Long#MAX_VALUE} resumes. */
  public synchronized void stallAfter(long commands) {
    commandsUntilStall = commands;
    notifyAll();
  }

  private synchronized void waitWhileStalled() throws InterruptedException {
    while (commandsUntilStall == 0) {
      wait();
    }
    commandsUntilStall--;
  }

  private void run(Consumer<String> onCrash) {
    ByteBuffer command =
        ByteBuffer.allocateDirect(4 * Integer.BYTES + KEY_BYTES).order(ByteOrder.nativeOrder());
    try {
      while (server.isOpen()) {
        try (SocketChannel connection = server.accept()) {
          waitWhileStalled();
          if (server.isOpen() && connection.read(command.clear()) == command.capacity()) {
            execute(command.flip());
          }
        }
      }
    } catch (IOException | InterruptedException e) {
      if (server.isOpen()) {
        onCrash.accept("the control thread failed: " + e);
      }
    }
  }

  private void execute(ByteBuffer command) {
    int number = command.getInt();
    SimulatedSessionTable service =
        tables.get().service(Math.max(-1, command.getInt()), Math.max(0, command.getInt()));
    int backend = Math.max(0, command.getInt());
    byte[] key = new byte[KEY_BYTES];
    command.get(key);
    Operation operation = Operation.of(number, addCommand);
    if (operation == null
        || service == null
        || (operation != Operation.DELETE_SESSION && !service.hasBackend(backend))) {
      return;
    }
    switch (operation) {
      case ADD_SESSION -> service.add(SimulatedSessionTable.truncateKey(key), backend, 0);
      case DELETE_SESSION -> service.delete(SimulatedSessionTable.truncateKey(key));
      case ENABLE_BACKEND, DISABLE_BACKEND -> {
        backendCommands.increment();
        service.setBackendDisabled(backend, operation == Operation.DISABLE_BACKEND);
      }
      case FLUSH_BACKEND -> {
        backendCommands.increment();
        service.deleteSessionsOfBackend(backend);
      }
    }
  }

  private enum Operation {
    ENABLE_BACKEND,
    DISABLE_BACKEND,
    ADD_SESSION,
    DELETE_SESSION,
    FLUSH_BACKEND;

    static @Nullable Operation of(int number, int addCommand) {
      return switch (number - addCommand) {
        case -2 -> ENABLE_BACKEND;
        case -1 -> DISABLE_BACKEND;
        case 0 -> ADD_SESSION;
        case 1 -> DELETE_SESSION;
        case 2 -> FLUSH_BACKEND;
        default -> null;
      };
    }
  }

  @Override
  public void close() throws IOException {
    server.close();
    stallAfter(Long.MAX_VALUE);
  }
}
