package io.ssyncd.pound.standin;

import java.io.Closeable;
import java.io.IOException;
import java.nio.file.Path;
import java.util.SplittableRandom;
import java.util.concurrent.ScheduledThreadPoolExecutor;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;

/**
 * Models Pound's worker process. It owns everything that a crash destroys: the session tables,
 * event stream, socket and expiry timer.
 */
final class SimulatedPoundWorker implements Closeable {
  private final SimulatorSessionTables tables;
  private final SimulatorSessionEventStream stream;
  private final SimulatorRequestHandler handler;
  private final SimulatorSessionSocketServer server;
  private final ScheduledThreadPoolExecutor sweeper;

  private SimulatedPoundWorker(
      SimulatorSessionTables tables,
      SimulatorSessionEventStream stream,
      SimulatorRequestHandler handler,
      SimulatorSessionSocketServer server,
      ScheduledThreadPoolExecutor sweeper) {
    this.tables = tables;
    this.stream = stream;
    this.handler = handler;
    this.server = server;
    this.sweeper = sweeper;
  }

  /**
   * Creates a worker and binds its socket.
   *
   * @param onCrash called at most once with the reason when the worker crashes
   */
  static SimulatedPoundWorker open(
      Farm farm,
      Path socket,
      PoundSimulator.SimulatorOptions options,
      SplittableRandom random,
      Consumer<String> onCrash)
      throws IOException {
    SimulatorSessionEventStream stream = new SimulatorSessionEventStream(farm.name());
    SimulatorSessionTables tables =
        new SimulatorSessionTables(farm, stream, options.clock(), random);
    SimulatorRequestHandler handler = new SimulatorRequestHandler(tables, stream);
    ScheduledThreadPoolExecutor sweeper = newExpiryExecutor(farm.name());
    Consumer<String> end =
        reason -> {
          sweeper.shutdownNow();
          onCrash.accept(reason);
        };
    SimulatorSessionSocketServer server =
        new SimulatorSessionSocketServer(
            socket,
            stream,
            handler,
            new SimulatedPoundReceiveBuffer(options.simulateWriteCost()),
            end);
    SimulatedPoundWorker worker =
        new SimulatedPoundWorker(tables, stream, handler, server, sweeper);
    long millis = options.sweepInterval().toMillis();
    if (millis > 0) {
      var unused =
          sweeper.scheduleAtFixedRate(
              worker::expireSessions, millis, millis, TimeUnit.MILLISECONDS);
    }
    return worker;
  }

  void start() {
    server.start();
  }

  private static ScheduledThreadPoolExecutor newExpiryExecutor(String farm) {
    return new ScheduledThreadPoolExecutor(
        1,
        work -> {
          Thread thread = new Thread(work, "pound-sweep-" + farm);
          thread.setDaemon(true);
          return thread;
        });
  }

  SimulatorSessionTables tables() {
    return tables;
  }

  int expireSessions() {
    int expiredCount = 0;
    for (SimulatedSessionTable service : tables.allServices()) {
      expiredCount += service.deleteExpiredSessions();
    }
    return expiredCount;
  }

  void setStalled(boolean stalled) {
    server.setStalled(stalled);
  }

  void stallAfterSessionWrites(long additionalWrites) {
    server.stallAfterSessionWrites(additionalWrites);
  }

  PoundSimulator.Stats stats() {
    return new PoundSimulator.Stats(
        stream.connectionCount(),
        stream.isClientSubscribedToEvents(),
        stream.areEventsDisabledBySendFailure(),
        stream.isSendBlocked(),
        stream.sentFrameCount(),
        handler.dumpRequestCount(),
        handler.storedSessionCount(),
        handler.droppedWriteFrameCount(),
        handler.unsupportedFrameCount());
  }

  @Override
  public void close() {
    server.close();
    sweeper.shutdownNow();
  }
}
