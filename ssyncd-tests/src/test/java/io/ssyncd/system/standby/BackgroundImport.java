package io.ssyncd.system.standby;

import io.ssyncd.testkit.TestClusterMember;
import io.ssyncd.testkit.UnpackedDistribution;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;

/**
 * Runs {@code ssyncdctl import ADDRESS --follow} as a background process and captures its output.
 */
public final class BackgroundImport implements AutoCloseable {
  private final Process process;
  private final CompletableFuture<String> out = new CompletableFuture<>();

  private BackgroundImport(Process process) {
    this.process = process;
    Thread reader =
        new Thread(
            () -> {
              try {
                out.complete(
                    new String(
                        process.getInputStream().readAllBytes(), StandardCharsets.ISO_8859_1));
              } catch (IOException e) {
                out.completeExceptionally(e);
              }
            },
            "following");
    reader.setDaemon(true);
    reader.start();
  }

  public static BackgroundImport start(TestClusterMember on, String master) {
    List<String> command = new ArrayList<>(on.host().commandPrefix());
    command.add(UnpackedDistribution.currentBuild().ssyncdctlPath().toString());
    command.addAll(
        List.of("--socket", on.controlSocket().toString(), "import", master, "--follow"));
    try {
      return new BackgroundImport(
          new ProcessBuilder(command).redirectError(ProcessBuilder.Redirect.DISCARD).start());
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  /**
   * Stops the import with SIGTERM, which has the same effect as Ctrl-C, and returns its standard
   * output.
   */
  public String stopAndReadOutput() {
    // The process handle is used above because Process.destroy() would close the output stream
    // before it is read.
    process.toHandle().destroy();
    return out.orTimeout(60, TimeUnit.SECONDS).join();
  }

  @Override
  public void close() {
    process.destroyForcibly();
  }
}
