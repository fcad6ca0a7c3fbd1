package io.ssyncd.testkit.mishap;

import com.fasterxml.jackson.databind.node.ObjectNode;
import io.ssyncd.testkit.BalancerNetwork;
import io.ssyncd.testkit.ControlSocketClient;
import io.ssyncd.testkit.DaemonProcess;
import io.ssyncd.testkit.Host;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/**
 * Controls the ssyncd process of one balancer. Every method may be called whether or not the
 * process is running. Not thread-safe.
 */
final class BalancerDaemonController {
  /** The sections for Pound, xt_recent and nftables. */
  private static final String OTHER_FARMS =
      """
        http { socket-dir = "HOME/pound", farms.shop.config = "HOME/pound/shop.cfg" }
        recent { enabled = true, tables = ["_*"], policies { "_*" { seconds = TTL } } }
        nft {
          enabled = true
          maps = ["inet shop clients*"]
          backends { "inet shop clients*" = "inet shop backends" }
        }
      """;

  private final MishapTestbed.TestbedSettings setup;
  private final Host host;
  private final String name;
  private final Path directory;
  private final String haproxySection;
  private final KeepalivedMarkerProcess alias;
  private @Nullable DaemonProcess process;

  /** Writes the configuration, but does not start the daemon. */
  BalancerDaemonController(
      MishapTestbed.TestbedSettings setup,
      Host host,
      String name,
      Path directory,
      String haproxySection)
      throws IOException {
    this.setup = setup;
    this.host = host;
    this.name = name;
    this.directory = directory;
    this.haproxySection = haproxySection;
    this.alias = new KeepalivedMarkerProcess(directory);
    writeConfigFile("");
  }

  /**
   * Writes the configuration file for the daemon's next start. Settings that the file omits keep
   * their defaults.
   *
   * @param configOverrides additional settings for the {@code ssyncd} section
   */
  void writeConfigFile(String configOverrides) throws IOException {
    Files.writeString(
        configFile(),
        """
        ssyncd {
          node = NODE
          data-dir = "HOME/disk/data"
          control.socket = "HOME/run/ssyncd.sock"
          cluster {
            members {
              lb1.address = "PREFIX1:7777"
              lb2.address = "PREFIX2:7777"
              lb3.address = "PREFIX3:7777"
            }
            tls { certificate = "KEYS/NODE.crt", key = "KEYS/NODE.key", ca = "KEYS/ca.crt" }
          }
          OTHER_FARMS
          HAPROXY
          promotion {
            vip = ["VIP"]
            track-file = "HOME/run/ready"
            notify-fifo = "HOME/run/keepalived.fifo"
            gate = GATE
            PROBES
          }
          OVERRIDES
        }
        """
            .replace(
                "OTHER_FARMS", setup.farms().contains(FarmKind.HTTP) ? OTHER_FARMS.strip() : "")
            .replace("PROBES", probesSection())
            .replace("NODE", name)
            .replace("PREFIX", BalancerNetwork.PREFIX)
            .replace("TTL", Integer.toString(MishapFarms.TTL_SECONDS))
            .replace("VIP", MishapFarms.VIP)
            .replace("GATE", setup.promotionGateMode().toString())
            .replace("OVERRIDES", configOverrides)
            .replace("KEYS", setup.certificateDirectory().toString())
            .replace("HOME", directory.toString())
            .replace("HAPROXY", haproxySection));
  }

  /** Returns one probe for each farm, or nothing for a release without probes. */
  private String probesSection() {
    if (!Files.exists(setup.distribution().home().resolve("docs/operations/probes.md"))) {
      return "";
    }
    return setup.farms().stream()
        .map(
            kind ->
                "probes.%s { port = %d, path = \"%s\" }"
                    .formatted(kind, kind.port(), MishapFarms.TRACKED_PATH))
        .collect(Collectors.joining("\n    "));
  }

  private Path configFile() {
    return directory.resolve("ssyncd.conf");
  }

  Path controlSocket() {
    return directory.resolve("run/ssyncd.sock");
  }

  /** Returns the process name by which keepalived tracks this daemon. */
  String processName() {
    return alias.uniqueProcessName();
  }

  /** Returns the daemon's process, or empty if the daemon is not running. */
  Optional<ProcessHandle> process() {
    return Optional.ofNullable(process)
        .filter(DaemonProcess::isAlive)
        .flatMap(running -> ProcessHandle.of(running.pid()));
  }

  /** Starts the daemon unless it is running, without waiting for it to become ready. */
  void start() {
    if (process().isEmpty()) {
      kill();
      process =
          DaemonProcess.start(
              setup.distribution(),
              host.commandPrefix(),
              configFile(),
              Map.of(),
              directory.resolve("ssyncd.log"));
      process().ifPresent(alias::startAliasProcess);
    }
  }

  /** Sends SIGTERM, then SIGCONT as systemd does, and waits for the exit. */
  void stop() {
    process()
        .ifPresent(
            running -> {
              running.destroy();
              Signals.resume(running);
            });
    if (process != null) {
      int unused = process.awaitExit();
    }
  }

  void restart() {
    stop();
    start();
  }

  void kill() {
    if (process != null) {
      // Kill the child processes too, as systemd would. A leftover conntrack process would keep the
      // network namespace alive.
      List<ProcessHandle> children =
          process().map(running -> running.descendants().toList()).orElse(List.of());
      process.close();
      children.forEach(ProcessHandle::destroyForcibly);
      process = null;
    }
  }

  /**
   * Sends a command to the daemon's control socket and waits for the result.
   *
   * @param argument the command's argument, such as {@code master} in {@code switch master}; empty
   *     if there is none
   * @return the reason why the command failed; empty if it exited with 0
   */
  Optional<String> tryRunControlCommand(String commandName, String argument) {
    ObjectNode request = ControlSocketClient.newRequest(commandName);
    if (!argument.isEmpty()) {
      request.put("to", argument);
    }
    return trySend(commandName, request);
  }

  /** Runs {@code drill}, and returns the reason if that fails. */
  Optional<String> tryRunDrill() {
    return trySend("drill", ControlSocketClient.newRequest("drill"));
  }

  /** Runs {@code start KIND} or {@code stop KIND}, and returns the reason if that fails. */
  Optional<String> trySetReplicating(FarmKind kind, boolean replicating) {
    String commandName = replicating ? "start" : "stop";
    return trySend(
        commandName, ControlSocketClient.newRequest(commandName).put("kind", kind.toString()));
  }

  private Optional<String> trySend(String commandName, ObjectNode request) {
    try {
      ControlSocketClient.Reply reply = ControlSocketClient.send(controlSocket(), request);
      return reply.exitCode() == 0
          ? Optional.empty()
          : Optional.of(
              "%s on %s exited %d: %s"
                  .formatted(
                      commandName,
                      name,
                      reply.exitCode(),
                      reply.error() == null ? reply.result() : reply.error()));
    } catch (IOException e) {
      return Optional.of(
          "%s on %s got no response: %s".formatted(commandName, name, e.getMessage()));
    }
  }
}
