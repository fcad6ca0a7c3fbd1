package io.ssyncd.testkit;

import io.ssyncd.pound.standin.Farm;
import io.ssyncd.pound.standin.Main;
import io.ssyncd.pound.standin.PoundCfgWriter;
import io.ssyncd.pound.standin.SimulatedSession;
import java.io.BufferedReader;
import java.io.BufferedWriter;
import java.io.IOException;
import java.io.InputStreamReader;
import java.io.OutputStreamWriter;
import java.io.UncheckedIOException;
import java.net.URISyntaxException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Collections;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import java.util.concurrent.TimeUnit;

/**
 * Runs the Pound simulator as a child process and controls it with {@link
 * io.ssyncd.pound.standin.SimulatorCommandInterpreter} commands.
 */
public final class PoundSimulatorProcess implements PoundProcess {
  private static final int EXIT_SECONDS = 10;

  private final Path directory;
  private Farm farm;
  private Farm configured;
  private final Path config;
  private final Path log;
  private final Map<String, String> environment;
  private final String[] arguments;

  /** A simulator with Pound's slow session socket also gets Pound's fast control socket. */
  private final boolean hasControlSocket;

  private Process process;
  private BufferedReader responses;
  private BufferedWriter commands;

  private PoundSimulatorProcess(
      Map<String, String> environment, Path directory, Farm farm, String... arguments)
      throws IOException {
    this.environment = Map.copyOf(environment);
    this.directory = Files.createDirectories(directory);
    this.farm = farm;
    this.configured = farm;
    this.config = directory.resolve(farm.name() + ".cfg");
    this.log = directory.resolve(farm.name() + ".log");
    this.arguments = arguments.clone();
    this.hasControlSocket =
        Collections.indexOfSubList(List.of(arguments), List.of("--moves-buffer", "true")) >= 0;
    writeConfigFile(farm);
    this.process = launch();
    this.responses = createStdoutReader(process);
    this.commands = createStdinWriter(process);
    awaitReady();
  }

  /**
   * Starts a simulator process.
   *
   * @param arguments additional command-line arguments for {@link Main}
   */
  public static PoundSimulatorProcess start(Path directory, Farm farm, String... arguments)
      throws IOException {
    return start(Map.of(), directory, farm, arguments);
  }

  /**
   * Starts a simulator process.
   *
   * @param environment variables added to this process's environment
   * @param arguments additional command-line arguments for {@link Main}
   */
  public static PoundSimulatorProcess start(
      Map<String, String> environment, Path directory, Farm farm, String... arguments)
      throws IOException {
    return new PoundSimulatorProcess(environment, directory, farm, arguments);
  }

  private Process launch() throws IOException {
    List<String> command = new ArrayList<>();
    command.add(Path.of(System.getProperty("java.home"), "bin", "java").toString());
    command.addAll(List.of("-Xmx512m", "-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1"));
    command.addAll(List.of("-cp", classPath()));
    command.add(Main.class.getName());
    command.addAll(List.of("--dir", directory.toString(), "--config", config.toString()));
    command.addAll(List.of(arguments));
    ProcessBuilder builder =
        new ProcessBuilder(command).redirectError(ProcessBuilder.Redirect.appendTo(log.toFile()));
    builder.environment().putAll(environment);
    return builder.start();
  }

  private static String classPath() {
    try {
      return Path.of(Main.class.getProtectionDomain().getCodeSource().getLocation().toURI())
          .toString();
    } catch (URISyntaxException e) {
      throw new IllegalStateException(e);
    }
  }

  private static BufferedReader createStdoutReader(Process process) {
    return new BufferedReader(
        new InputStreamReader(process.getInputStream(), StandardCharsets.UTF_8));
  }

  private static BufferedWriter createStdinWriter(Process process) {
    return new BufferedWriter(
        new OutputStreamWriter(process.getOutputStream(), StandardCharsets.UTF_8));
  }

  private void awaitReady() throws IOException {
    String line = responses.readLine();
    if (line == null || !line.startsWith("ready ")) {
      throw new IOException("stand-in did not start: " + readLog());
    }
  }

  /**
   * Runs a command and returns the last response line without its {@code ok} prefix.
   *
   * @throws IllegalStateException if the command fails or the simulator has exited
   */
  public String runCommand(String command) throws IOException {
    List<String> lines = runCommandAndReadAllLines(command);
    return lines.get(lines.size() - 1);
  }

  /** Runs a command and returns all response lines, the last without its {@code ok} prefix. */
  public List<String> runCommandAndReadAllLines(String command) throws IOException {
    List<String> lines = new ArrayList<>();
    try {
      commands.write(command);
      commands.newLine();
      commands.flush();
      for (String line = responses.readLine(); line != null; line = responses.readLine()) {
        if (line.startsWith("err")) {
          throw new IllegalStateException(command.split(" ", 2)[0] + ": " + line);
        }
        if (line.startsWith("ok")) {
          lines.add(line.substring(2).strip());
          return lines;
        }
        lines.add(line);
      }
    } catch (IOException e) {
      throw new IllegalStateException("stand-in is dead: " + readLog(), e);
    }
    throw new IllegalStateException("stand-in is dead: " + readLog());
  }

  /** Returns one named value from the simulator's {@code stats} command. */
  public String readStatistic(String name) throws IOException {
    for (String pair : runCommand("stats").split(" ", -1)) {
      if (pair.startsWith(name + "=")) {
        return pair.substring(name.length() + 1);
      }
    }
    throw new IllegalArgumentException("no counter " + name);
  }

  public int sessionCount() throws IOException {
    return Integer.parseInt(runCommand("count"));
  }

  /** Returns an order-independent digest of all sessions. */
  public String sessionDigest() throws IOException {
    return runCommand("digest");
  }

  /**
   * Simulates requests with {@code sessionCount} different session keys, spread over the services.
   */
  public void generateTraffic(int sessionCount, String keyPrefix) throws IOException {
    runCommand("traffic " + sessionCount + " " + keyPrefix);
  }

  /** Deletes expired sessions now and returns their number. */
  public int expireSessions() throws IOException {
    return Integer.parseInt(runCommand("expire"));
  }

  public void freezeClockAt(long unixSeconds) throws IOException {
    runCommand("clock " + unixSeconds);
  }

  /** Returns the exit status of the terminated process; see {@link Main#CRASH_EXIT_STATUS}. */
  public int exitStatus() {
    return process.exitValue();
  }

  @Override
  public Farm farm() {
    return farm;
  }

  @Override
  public Path configFile() {
    return config;
  }

  @Override
  public Path sessionSocket() {
    return directory.resolve("ssync_" + farm.name() + ".socket");
  }

  @Override
  public long pid() {
    return process.pid();
  }

  @Override
  public boolean isAlive() {
    return process.isAlive();
  }

  @Override
  public void restartWorker() throws IOException {
    killProcess();
    process = launch();
    responses = createStdoutReader(process);
    commands = createStdinWriter(process);
    awaitReady();
  }

  @Override
  public void writeConfigFile(Farm changed) throws IOException {
    List<String> directives = new ArrayList<>(List.of("Daemon 0", "LogFacility -"));
    if (hasControlSocket) {
      directives.add("Control \"/tmp/" + changed.name() + ".ctl\"");
    }
    Files.writeString(config, PoundCfgWriter.write(changed, directives.toArray(String[]::new)));
    configured = changed;
  }

  @Override
  public void restartWithCurrentConfig() throws IOException {
    restartWorker();
    farm = configured;
  }

  @Override
  public void sendClientRequest(int listener, int service, byte[] key) throws IOException {
    runCommand("request " + formatServiceAndKey(listener, service, key));
  }

  @Override
  public void addSession(int listener, int service, byte[] key, int backend) throws IOException {
    runCommand("add " + formatServiceAndKey(listener, service, key) + " " + backend);
  }

  @Override
  public void deleteSession(int listener, int service, byte[] key) throws IOException {
    runCommand("delete " + formatServiceAndKey(listener, service, key));
  }

  private static String formatServiceAndKey(int listener, int service, byte[] key) {
    return listener + "/" + service + " hex:" + HexFormat.of().formatHex(key);
  }

  @Override
  public void deleteBackendSessions(int listener, int service, int backend) throws IOException {
    runCommand("flush " + listener + " " + service + " " + backend);
  }

  @Override
  public void setBackendDisabled(int listener, int service, int backend, boolean disabled)
      throws IOException {
    runCommand((disabled ? "disable " : "enable ") + listener + " " + service + " " + backend);
  }

  @Override
  public void simulateBackendFailure(int listener, int service, int backend) throws IOException {
    runCommand("killbackend " + listener + " " + service + " " + backend);
  }

  @Override
  public List<SimulatedSession> sessions() throws IOException {
    List<String> lines = runCommandAndReadAllLines("dump");
    return lines.subList(0, lines.size() - 1).stream().map(SimulatedSession::parse).toList();
  }

  @Override
  public String readLog() {
    try {
      return Files.exists(log) ? Files.readString(log) : "";
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  @Override
  public void close() {
    killProcess();
  }

  private void killProcess() {
    process.destroyForcibly();
    try {
      if (!process.waitFor(EXIT_SECONDS, TimeUnit.SECONDS)) {
        throw new IllegalStateException("stand-in " + process.pid() + " does not end");
      }
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
  }
}
