package io.ssyncd.testkit;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.concurrent.TimeUnit;

/**
 * Runs the real nftlb in a network namespace. Its API listens on that namespace's loopback address.
 * Requires root. Not thread-safe.
 */
public final class Nftlb implements AutoCloseable {
  private static final Path PROGRAM = Path.of("/usr/sbin/nftlb");
  private static final String KEY = "test";
  private static final String FARMS = "http://127.0.0.1:5555/farms";

  private final NetworkNamespace host;
  private final Process process;

  private Nftlb(NetworkNamespace host, Process process) {
    this.host = host;
    this.process = process;
  }

  public static boolean isInstalled() {
    return Files.isExecutable(PROGRAM);
  }

  /** Returns deploy/examples/nftlb-farm.json with the given states, such as up, down or off. */
  public static String exampleFarm(String web1State, String web2State) throws IOException {
    return Files.readString(Path.of("..", "deploy", "examples", "nftlb-farm.json"))
        .replace("\"0x200\", \"state\": \"up", "\"0x200\", \"state\": \"" + web1State)
        .replace("\"0x201\", \"state\": \"up", "\"0x201\", \"state\": \"" + web2State);
  }

  /**
   * Starts nftlb and waits until it has loaded the farms. nftlb first deletes its old tables.
   *
   * @param dir receives the configuration file and the log
   */
  public static Nftlb start(NetworkNamespace host, Path dir, String farmsJson)
      throws IOException, InterruptedException {
    Path config = Files.writeString(dir.resolve("nftlb-" + host.name() + ".json"), farmsJson);
    Path log = dir.resolve("nftlb-" + host.name() + ".log");
    ProcessBuilder command =
        new ProcessBuilder(
                PROGRAM.toString(),
                "-L",
                "2",
                "-k",
                KEY,
                "-H",
                "127.0.0.1",
                "-c",
                config.toString())
            .redirectErrorStream(true)
            .redirectOutput(log.toFile());
    Nftlb nftlb = new Nftlb(host, host.callInNamespace(command::start));
    long deadline = System.nanoTime() + TimeUnit.SECONDS.toNanos(30);
    // nftlb opens its API after it has loaded the rules.
    while (host.run("ss", "-Hltn", "sport = 5555").isBlank()) {
      if (nftlb.process.waitFor(10, TimeUnit.MILLISECONDS) || System.nanoTime() - deadline > 0) {
        nftlb.close();
        throw new IOException("nftlb did not start: " + Files.readString(log));
      }
    }
    return nftlb;
  }

  /** Changes the state of a backend in the example farm, as a health checker does. */
  public void setBackendState(String backend, String state)
      throws IOException, InterruptedException {
    String change =
        "{\"farms\":[{\"name\":\"shop\",\"backends\":[{\"name\":\"%s\",\"state\":\"%s\"}]}]}"
            .formatted(backend, state);
    host.run("curl", "-fsS", "--noproxy", "*", "-H", "Key: " + KEY, "-d", change, FARMS);
  }

  /** Stops nftlb. Its rules stay in the kernel. */
  @Override
  public void close() throws InterruptedException {
    process.destroyForcibly().waitFor();
  }
}
