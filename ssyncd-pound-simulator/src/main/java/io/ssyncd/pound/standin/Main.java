package io.ssyncd.pound.standin;

import java.io.BufferedOutputStream;
import java.io.BufferedReader;
import java.io.FileDescriptor;
import java.io.FileOutputStream;
import java.io.IOException;
import java.io.InputStreamReader;
import java.io.PrintStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.time.Duration;
import java.util.HashMap;
import java.util.Map;

/**
 * Runs the Pound simulator as a separate process, so that clients see its pid as Pound's. Options:
 *
 * <ul>
 *   <li>{@code --dir DIR}: the directory for the socket.
 *   <li>{@code --config pound.cfg}: the farm to serve. A {@code Control} line opens the control
 *       socket, with DIR in place of {@code /tmp}.
 *   <li>{@code --farm NAME --spec SPEC}: an alternative to a file; see {@link Farm#ofSpec}. With
 *       {@code --config}, {@code --farm} overrides the file's {@code Name}.
 *   <li>{@code --clock SECONDS}: freezes the clock at this Unix time.
 *   <li>{@code --sweep MILLIS}: the interval between expiry runs, 60000 by default; 0 expires only
 *       on command.
 *   <li>{@code --seed N}: the random seed for choosing backends.
 *   <li>{@code --moves-buffer true}: makes each session write take 0.1 to 0.2 ms, as in Pound.
 * </ul>
 *
 * <p>The process prints {@code ready PID SOCKET}, then executes {@link SimulatorCommandInterpreter}
 * commands until standard input ends. Input that would crash Pound's worker halts it with status
 * 139, after one line on standard error. Pound's monitor would start a new worker within 10 to 30
 * ms; here the caller must restart the process. Other exit codes are 64 (bad arguments), 78 (bad
 * configuration) and 70 (cannot open the socket).
 */
public final class Main {
  /** The exit status that a shell reports for a process killed by SIGSEGV. */
  public static final int CRASH_EXIT_STATUS = 139;

  private static final int OUT_BYTES = 1 << 16;

  private static final int USAGE = 64;
  private static final int SOFTWARE = 70;
  private static final int CONFIGURATION = 78;

  private Main() {}

  /** Runs until standard input ends or the simulated Pound crashes. */
  public static void main(String[] args) throws IOException {
    Map<String, String> options = parseCommandLineOptions(args);
    AdjustableClock clock = new AdjustableClock();
    if (options.containsKey("clock")) {
      clock.set(longOption(options, "clock", 0));
    }
    PoundSimulator pound = start(options, clock);
    var unused = pound.crashReasonFuture().thenAccept(Main::exitAsSimulatedCrash);
    serveCommands(pound, clock);
    pound.close();
    System.exit(0);
  }

  private static void exitAsSimulatedCrash(String reason) {
    System.err.println("dead: " + reason);
    System.err.flush();
    Runtime.getRuntime().halt(CRASH_EXIT_STATUS);
  }

  private static PoundSimulator start(Map<String, String> options, AdjustableClock clock) {
    try {
      Farm farm = loadFarm(options);
      if (farm.name().getBytes(StandardCharsets.UTF_8).length >= Farm.FATAL_NAME_BYTES) {
        exitAsSimulatedCrash(
            "a farm name of " + farm.name().length() + " characters crashes Pound");
      }
      PoundSimulator.SimulatorOptions simulatorOptions =
          new PoundSimulator.SimulatorOptions(
              Duration.ofMillis(longOption(options, "sweep", 60_000)),
              clock,
              longOption(options, "seed", 1),
              Boolean.parseBoolean(options.get("moves-buffer")));
      Path directory = Path.of(options.getOrDefault("dir", "/tmp"));
      String config = options.get("config");
      Path control =
          config == null ? null : PoundCfgReader.readControlSocket(Path.of(config)).orElse(null);
      if (control != null && Path.of("/tmp").equals(control.getParent())) {
        control = directory.resolve(control.getFileName());
      }
      return PoundSimulator.start(farm, directory, simulatorOptions, control);
    } catch (PoundCfgException e) {
      throw printErrorAndExit(CONFIGURATION, String.valueOf(e.getMessage()));
    } catch (IOException | IllegalArgumentException e) {
      throw printErrorAndExit(SOFTWARE, e.toString());
    }
  }

  private static Farm loadFarm(Map<String, String> options) throws PoundCfgException {
    String config = options.get("config");
    String name = options.get("farm");
    if (config != null) {
      Farm farm = PoundCfgReader.read(Path.of(config));
      return name == null ? farm : new Farm(name, farm.listeners(), farm.globalServices());
    }
    if (name == null) {
      throw printErrorAndExit(USAGE, "Specify --config or --farm.");
    }
    return Farm.ofSpec(name, options.getOrDefault("spec", "2x300"));
  }

  private static void serveCommands(PoundSimulator pound, AdjustableClock clock)
      throws IOException {
    BufferedReader in =
        new BufferedReader(new InputStreamReader(System.in, StandardCharsets.UTF_8));
    PrintStream out =
        new PrintStream(
            new BufferedOutputStream(new FileOutputStream(FileDescriptor.out), OUT_BYTES),
            false,
            StandardCharsets.UTF_8);
    out.println("ready " + ProcessHandle.current().pid() + " " + pound.socket());
    out.flush();
    SimulatorCommandInterpreter protocol = new SimulatorCommandInterpreter(pound, clock);
    for (String line = in.readLine(); line != null; line = in.readLine()) {
      if (line.strip().equals("quit")) {
        out.println("ok");
        out.flush();
        return;
      }
      protocol.execute(line, out::println);
      out.flush();
    }
  }

  private static Map<String, String> parseCommandLineOptions(String[] args) {
    Map<String, String> options = new HashMap<>();
    for (int i = 0; i < args.length; i += 2) {
      if (!args[i].startsWith("--") || i + 1 == args.length) {
        throw printErrorAndExit(USAGE, "Unknown argument, or option without a value: " + args[i]);
      }
      options.put(args[i].substring(2), args[i + 1]);
    }
    return options;
  }

  private static long longOption(Map<String, String> options, String name, long defaultValue) {
    String text = options.get(name);
    try {
      return text == null ? defaultValue : Long.parseLong(text);
    } catch (NumberFormatException e) {
      throw printErrorAndExit(USAGE, "--" + name + " must be a number.");
    }
  }

  /**
   * Prints the message and exits the JVM. The method never returns. It declares an exception as its
   * return type so that callers can write {@code throw exit(...)} to satisfy the compiler.
   */
  private static IllegalStateException printErrorAndExit(int status, String message) {
    System.err.println(message);
    System.exit(status);
    return new IllegalStateException(message);
  }
}
