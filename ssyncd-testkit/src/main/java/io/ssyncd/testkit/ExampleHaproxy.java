package io.ssyncd.testkit;

import static io.ssyncd.testkit.HaproxyExample.replace;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * Runs HAProxy in a network namespace with a distribution's example haproxy.cfg, including its hold
 * and chroot. Faults can overlap, so the methods also accept a dead or hung HAProxy. Requires root.
 * Not thread-safe.
 */
public final class ExampleHaproxy implements AutoCloseable {
  /** The example's path in a distribution. */
  public static final String EXAMPLE = "deploy/examples/haproxy.cfg";

  /** The addresses of web1, web2 and web3 in the {@link BalancerNetwork}. They use port 8080. */
  public static final List<String> SERVERS =
      List.of(
          BalancerNetwork.PREFIX + 211, BalancerNetwork.PREFIX + 212, BalancerNetwork.PREFIX + 213);

  private final NetworkNamespace namespace;
  private final HaproxyProcess process;
  private final String config;
  private final String ssyncdSection;
  private boolean running;
  private @Nullable Long suspendedWorker;

  /**
   * Writes the configuration, but does not start HAProxy.
   *
   * @param directory an absolute path that replaces /var/lib/haproxy
   * @param cookie the name of the session cookie
   */
  public ExampleHaproxy(
      UnpackedDistribution distribution,
      NetworkNamespace namespace,
      Path directory,
      int port,
      String cookie)
      throws IOException {
    this.namespace = namespace;
    this.process = new HaproxyProcess(directory);
    HaproxyExample example =
        HaproxyExample.install(distribution.home().resolve("deploy/examples"), directory);
    this.ssyncdSection = example.ssyncdSection();
    String text = example.config();
    text = replace(text, "bind :80\n", "bind :" + port + "\n");
    text = replace(text, "cook(SID)", "cook(" + cookie + ")");
    for (int i = 0; i < SERVERS.size(); i++) {
      text = replace(text, "10.1.0." + (11 + i), SERVERS.get(i));
    }
    this.config = text;
    writeExampleConfig();
  }

  /** Returns the process, for queries. They block while HAProxy is suspended. */
  public HaproxyProcess process() {
    return process;
  }

  /** Returns the {@code haproxy} section of the example ssyncd.conf, with this HAProxy's paths. */
  public String ssyncdSection() {
    return ssyncdSection;
  }

  /** Writes the example for the next start or reload. */
  public ExampleHaproxy writeExampleConfig() throws IOException {
    return writeConfig(config);
  }

  /** Writes the example with its server lines rotated, which changes every server's numeric ID. */
  public ExampleHaproxy writeConfigWithRotatedServers(int distance) throws IOException {
    List<String> servers = config.lines().filter(line -> line.contains(" server web")).toList();
    List<String> rotated = new ArrayList<>(servers);
    Collections.rotate(rotated, distance);
    return writeConfig(replace(config, String.join("\n", servers), String.join("\n", rotated)));
  }

  /**
   * Writes the example with the table {@code shop} outside the peers section. Another table takes
   * its place, because HAProxy would otherwise not open the peer socket.
   */
  public ExampleHaproxy writeConfigWithoutSharedTable() throws IOException {
    return writeConfig(
        replace(config, " peers ssyncd\n", "\n")
            + "backend other\n    stick-table type ip size 10 peers ssyncd\n");
  }

  /** Writes the example with one of its texts replaced. */
  public ExampleHaproxy writeConfigWithReplacement(String oldText, String newText)
      throws IOException {
    return writeConfig(replace(config, oldText, newText));
  }

  private ExampleHaproxy writeConfig(String text) throws IOException {
    Files.writeString(process.configFile(), text);
    return this;
  }

  /** Starts HAProxy unless it is running, and waits until its runtime socket responds. */
  public void start() throws IOException, InterruptedException {
    if (!running) {
      HaproxyProcess unused = namespace.callInNamespace(process::start);
      running = true;
    }
  }

  /** Reloads HAProxy unless it is dead or hung. */
  public void reload() throws IOException {
    if (isResponsive()) {
      process.reload();
    }
  }

  /** Runs {@code clear table shop} unless HAProxy is dead or hung. */
  public void clearTable() throws IOException {
    if (isResponsive()) {
      String response = process.command("clear table shop");
      if (!response.isBlank()) {
        throw new IOException("HAProxy did not clear the table: " + response);
      }
    }
  }

  /** Suspends the worker with SIGSTOP until {@link #resume}. */
  public void suspend() throws IOException {
    if (isResponsive()) {
      long worker = process.workerPid();
      HaproxyProcess.signal("STOP", worker);
      suspendedWorker = worker;
    }
  }

  public void resume() {
    if (suspendedWorker != null) {
      HaproxyProcess.signal("CONT", suspendedWorker);
      suspendedWorker = null;
    }
  }

  private boolean isResponsive() {
    return running && suspendedWorker == null;
  }

  /** Kills all processes with SIGKILL. HAProxy can be started again. */
  @Override
  public void close() {
    process.close();
    running = false;
    suspendedWorker = null;
  }
}
