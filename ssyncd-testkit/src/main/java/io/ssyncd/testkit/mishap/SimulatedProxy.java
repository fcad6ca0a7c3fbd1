package io.ssyncd.testkit.mishap;

import io.ssyncd.pound.standin.Farm;
import io.ssyncd.pound.standin.PoundCfgException;
import io.ssyncd.pound.standin.PoundCfgReader;
import io.ssyncd.pound.standin.PoundCfgWriter;
import io.ssyncd.pound.standin.PoundSimulator;
import io.ssyncd.testkit.NetworkNamespace;
import java.io.IOException;
import java.io.OutputStream;
import java.net.URISyntaxException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.Nullable;

/**
 * The Pound simulator with an HTTP listener, as one process in a balancer's network namespace.
 * Signals therefore affect the listener and the session socket together, as in the real Pound. The
 * listener responds with the address of the chosen backend and does not contact that backend.
 */
final class SimulatedProxy implements Proxy {
  private static final String READY = "ready";

  private final NetworkNamespace namespace;
  private final Path config;
  private final DrillOptions.SessionWriteCpuCost writeCost;
  private @Nullable Process process;

  /** Writes pound.cfg and starts the simulator process. */
  SimulatedProxy(
      NetworkNamespace namespace,
      Path directory,
      Farm farm,
      DrillOptions.SessionWriteCpuCost writeCost)
      throws IOException {
    this.writeCost = writeCost;
    this.namespace = namespace;
    this.config = directory.resolve(farm.name() + ".cfg");
    writeConfigFile(farm);
    restart();
  }

  @Override
  public void writeConfigFile(Farm farm) throws IOException {
    Files.writeString(config, PoundCfgWriter.write(farm));
  }

  @Override
  public void restart() throws IOException {
    close();
    Path log = config.resolveSibling("pound.log");
    List<String> command = new ArrayList<>(List.of("ip", "netns", "exec", namespace.name()));
    command.add(Path.of(System.getProperty("java.home"), "bin", "java").toString());
    command.addAll(List.of("-Xmx256m", "-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1"));
    command.addAll(List.of("-XX:-UsePerfData", "-cp", classPath()));
    command.addAll(
        List.of(SimulatorProcessMain.class.getName(), config.toString(), writeCost.name()));
    process =
        new ProcessBuilder(command)
            .redirectError(ProcessBuilder.Redirect.appendTo(log.toFile()))
            .start();
    if (!READY.equals(process.inputReader(StandardCharsets.US_ASCII).readLine())) {
      throw new IOException("The simulated Pound did not start. See " + log + ".");
    }
  }

  private static String classPath() throws IOException {
    List<String> entries = new ArrayList<>();
    for (Class<?> type : List.of(SimulatorProcessMain.class, PoundSimulator.class)) {
      try {
        entries.add(
            Path.of(type.getProtectionDomain().getCodeSource().getLocation().toURI()).toString());
      } catch (URISyntaxException e) {
        throw new IOException(e);
      }
    }
    return String.join(":", entries);
  }

  @Override
  public void killWorker() throws IOException {
    restart();
  }

  @Override
  public Optional<ProcessHandle> workerProcess() {
    return Optional.ofNullable(process).filter(Process::isAlive).map(Process::toHandle);
  }

  @Override
  public void close() {
    if (process != null) {
      process.destroyForcibly().onExit().join();
    }
  }

  /**
   * The main class of the simulator process. The process exits when its standard input closes, so
   * it cannot outlive the test.
   */
  static final class SimulatorProcessMain {
    private SimulatorProcessMain() {}

    /**
     * Runs the simulator and its HTTP listener. The arguments are the path of pound.cfg and the
     * name of a {@link DrillOptions.SessionWriteCpuCost} constant.
     */
    public static void main(String[] args) throws IOException, PoundCfgException {
      Path config = Path.of(args[0]);
      Farm farm = PoundCfgReader.read(config);
      PoundSimulator.SimulatorOptions defaults = PoundSimulator.SimulatorOptions.DEFAULT;
      // Give each simulator its own random seed for choosing backends. With equal seeds, a client
      // whose session was lost in a failover could get the same backend again, and the test would
      // miss the loss.
      long seed = ProcessHandle.current().pid();
      PoundSimulator pound =
          PoundSimulator.start(
              farm,
              Objects.requireNonNull(config.getParent()),
              new PoundSimulator.SimulatorOptions(
                  defaults.sweepInterval(),
                  defaults.clock(),
                  seed,
                  DrillOptions.SessionWriteCpuCost.valueOf(args[1])
                      == DrillOptions.SessionWriteCpuCost.POUND));
      CompletableFuture<Void> unused =
          pound
              .crashReasonFuture()
              .thenAccept(SimulatorProcessMain::haltJvmAfterSimulatedPoundCrash);
      HttpResponder listener =
          new HttpResponder(
              FarmKind.HTTP.port(),
              (path, cookie, local) -> routeRequestToBackend(pound, path, cookie));
      System.out.println(READY);
      System.in.transferTo(OutputStream.nullOutputStream());
      listener.close();
      System.exit(0);
    }

    private static void haltJvmAfterSimulatedPoundCrash(String reason) {
      System.err.println("The simulated Pound died: " + reason);
      Runtime.getRuntime().halt(1);
    }

    private static Optional<String> routeRequestToBackend(
        PoundSimulator pound, String path, @Nullable String cookie) {
      int service = MishapFarms.SERVICE_PATHS.indexOf(path);
      if (service < 0) {
        return Optional.empty();
      }
      // A request without a cookie, such as a probe, creates no session.
      int backend =
          cookie == null
              ? 0
              : pound.routeClientRequestToBackend(
                  0, service, cookie.getBytes(StandardCharsets.US_ASCII));
      return Optional.of(
          pound
              .farm()
              .listeners()
              .get(0)
              .services()
              .get(service)
              .backends()
              .get(backend)
              .address());
    }
  }
}
