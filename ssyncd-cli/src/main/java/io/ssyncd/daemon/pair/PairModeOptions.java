package io.ssyncd.daemon.pair;

import java.nio.file.Path;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Option;
import picocli.CommandLine.ParameterException;
import picocli.CommandLine.Spec;
import picocli.CommandLine.Spec.Target;

/**
 * The command-line options of pair mode (two members without a configuration file). They consist of
 * the flags of the legacy C++ ssyncd and some additions.
 */
public final class PairModeOptions {
  /**
   * The key file that is used if no option names one. Scripts written for the legacy C++ ssyncd
   * pass no key option.
   */
  static final Path DEFAULT_KEY_FILE = Path.of("/etc/ssyncd/pair.key");

  static final Path DEFAULT_DATA_DIR = Path.of("/var/lib/ssyncd");

  /** The default port of the legacy C++ ssyncd. */
  static final int DEFAULT_PORT = 7777;

  @Spec(Target.MIXEE)
  private @Nullable CommandSpec spec;

  @Option(
      names = {"-M", "--master"},
      description =
          "Run as the master. If this host already belongs to a pair, it keeps its data and runs"
              + " alone, without waiting for the other member.")
  private boolean master;

  @Option(
      names = {"-B", "--backup"},
      description = "Run as the backup of the master that -a specifies.")
  private boolean backup;

  @Option(
      names = {"-a", "--address"},
      paramLabel = "IP",
      description =
          "With -B, the master's address. With -M, the backup's address; the master then listens"
              + " only on the local address that has a route to the backup.")
  private @Nullable String address;

  @Option(
      names = {"-p", "--port"},
      paramLabel = "PORT",
      description = "The TCP port of both members (default: " + DEFAULT_PORT + ").")
  private @Nullable Integer port;

  @Option(
      names = "--bind",
      paramLabel = "IP[:PORT]",
      description =
          "The local address to listen on (default: the address that has a route to the other"
              + " member).")
  private @Nullable String bind;

  @Option(
      names = "--key-file",
      paramLabel = "FILE",
      description =
          "The shared key that authenticates the members. FILE must have at least 32 bytes and be"
              + " readable only by its owner (default: /etc/ssyncd/pair.key, if it exists).")
  private @Nullable Path keyFile;

  @Option(
      names = "--insecure",
      description =
          "Run without a shared key. Anyone who can reach the port can then join the cluster and"
              + " modify sessions.")
  private boolean insecure;

  @Option(
      names = "--data-dir",
      paramLabel = "DIR",
      defaultValue = "/var/lib/ssyncd",
      description = "The data directory (default: ${DEFAULT-VALUE}).")
  private Path dataDir = DEFAULT_DATA_DIR;

  @Option(
      names = "--socket",
      paramLabel = "PATH",
      defaultValue = "${env:SSYNCD_SOCKET:-/run/ssyncd/ssyncd.sock}",
      description =
          "The control socket (default: $SSYNCD_SOCKET, or else /run/ssyncd/ssyncd.sock).")
  private Path socket = Path.of("/run/ssyncd/ssyncd.sock");

  @Option(
      names = "--pound-config",
      paramLabel = "PATTERN",
      description =
          "The path of each farm's pound.cfg, with %%s for the farm's name (default:"
              + " /etc/pound/%%s.cfg).")
  private @Nullable String poundConfig;

  @Option(
      names = "--pound-sockets",
      paramLabel = "DIR",
      description = "The directory of Pound's session sockets (default: /tmp).")
  private @Nullable Path poundSockets;

  /**
   * Validates the options and returns whether {@code -M} (master) or {@code -B} (backup) was given.
   * These flags select pair mode, in which two members run without a configuration file. Without
   * either flag, any other option of this class is a usage error.
   */
  public boolean isPairModeRequested() {
    if (master && backup) {
      throw usageError("-M cannot be combined with -B");
    }
    if (!master && !backup) {
      rejectOptionsThatRequirePairMode();
      return false;
    }
    validate();
    return true;
  }

  private void rejectOptionsThatRequirePairMode() {
    Map<String, @Nullable Object> given = new LinkedHashMap<>();
    given.put("-a", address);
    given.put("-p", port);
    given.put("--bind", bind);
    given.put("--key-file", keyFile);
    given.put("--insecure", insecure ? true : null);
    given.put("--pound-config", poundConfig);
    given.put("--pound-sockets", poundSockets);
    given.forEach(
        (option, value) -> {
          if (value != null) {
            throw usageError(
                option
                    + " is only valid in pair mode (-M or -B); without those flags, settings come"
                    + " from the configuration file");
          }
        });
  }

  private void validate() {
    if (port != null && (port < 1 || port > 65535)) {
      throw usageError("-p must be a port between 1 and 65535, not " + port);
    }
    if (insecure && keyFile != null) {
      throw usageError("--key-file cannot be combined with --insecure");
    }
    if (bind != null && BindAddress.parse(bind).isEmpty()) {
      throw usageError("--bind must be IP or IP:PORT, not " + bind);
    }
    if (poundConfig != null && !poundConfig.contains("%s")) {
      throw usageError(
          "--pound-config must be a path with %s for the farm's name, not " + poundConfig);
    }
  }

  public ParameterException usageError(String message) {
    return new ParameterException(
        Objects.requireNonNull(spec, "set by picocli").commandLine(), message);
  }

  public boolean isMaster() {
    return master;
  }

  Optional<String> peerAddress() {
    return Optional.ofNullable(address);
  }

  Optional<Integer> port() {
    return Optional.ofNullable(port);
  }

  Optional<String> bindAddress() {
    return Optional.ofNullable(bind);
  }

  Optional<Path> keyFile() {
    return Optional.ofNullable(keyFile).map(Path::toAbsolutePath);
  }

  boolean insecure() {
    return insecure;
  }

  Path dataDir() {
    return dataDir;
  }

  public Path controlSocketPath() {
    return socket;
  }

  Optional<String> poundConfigPathPattern() {
    return Optional.ofNullable(poundConfig);
  }

  Optional<Path> poundSocketDirectory() {
    return Optional.ofNullable(poundSockets).map(Path::toAbsolutePath);
  }
}
