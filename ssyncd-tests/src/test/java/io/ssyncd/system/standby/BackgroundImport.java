package io.ssyncd.system.standby;

import io.ssyncd.testkit.DaemonMember;
import io.ssyncd.testkit.Distribution;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;

/** {@code ssyncdctl import ADDRESS --follow} in the background, as in a terminal that stays. */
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

  public static BackgroundImport start(DaemonMember on, String master) {
    List<String> command = new ArrayList<>(on.host().commandPrefix());
    command.add(Distribution.currentBuild().ssyncdctl().toString());
    command.addAll(
        List.of("--socket", on.controlSocket().toString(), "import", master, "--follow"));
    try {
      return new BackgroundImport(
          new ProcessBuilder(command).redirectError(ProcessBuilder.Redirect.DISCARD).start());
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  /** Ends it as Ctrl-C would; what it said. */
  public String end() {
    process.toHandle().destroy(); // the process' own would close what is to be read
    return out.orTimeout(60, TimeUnit.SECONDS).join();
  }

  @Override
  public void close() {
    process.destroyForcibly();
  }
}
