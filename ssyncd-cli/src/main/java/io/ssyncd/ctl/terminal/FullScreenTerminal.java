package io.ssyncd.ctl.terminal;

import static java.util.stream.Collectors.joining;

import io.ssyncd.log.concurrent.Threads;
import io.ssyncd.log.process.ProcessLauncher;
import java.io.IOException;
import java.io.InputStream;
import java.io.PrintStream;
import java.nio.charset.StandardCharsets;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * A full-screen terminal view that uses only ANSI escape sequences and {@code stty}. The previous
 * screen and terminal settings are restored on close or JVM shutdown.
 */
public final class FullScreenTerminal implements AutoCloseable {
  private static final String ENTER = "\u001b[?1049h\u001b[?25l\u001b[2J";
  private static final String LEAVE = "\u001b[?25h\u001b[?1049l";
  private static final String HOME = "\u001b[H";
  private static final String CLEAR_TO_END_OF_LINE = "\u001b[K";
  private static final String CLEAR_REST = "\u001b[J";
  private static final Pattern SIZE = Pattern.compile("(\\d+) (\\d+)");
  private static final int LINES = 24;
  private static final int ESCAPE = 27;
  private static final int INTERRUPT = 3;
  private static final long KEY_POLL_MS = 50;

  private final PrintStream out;
  private final InputStream keys;
  private final String savedSttySettings;
  private final Thread restore = Threads.newThread("screen", this::restoreTerminal);
  private boolean restored;

  private FullScreenTerminal(PrintStream out, InputStream keys, String savedSttySettings) {
    this.out = out;
    this.keys = keys;
    this.savedSttySettings = savedSttySettings;
  }

  /**
   * Switches to the terminal's alternate screen, as full-screen programs such as top do, and turns
   * off echo and line buffering.
   *
   * @throws IOException if {@code stty} fails, in which case the terminal is unchanged
   */
  public static FullScreenTerminal open(PrintStream out, InputStream keyboardInput)
      throws IOException, InterruptedException {
    FullScreenTerminal screen = new FullScreenTerminal(out, keyboardInput, runStty("-g"));
    runStty("-icanon", "-echo", "min", "0", "time", "0");
    Runtime.getRuntime().addShutdownHook(screen.restore);
    out.print(ENTER);
    out.flush();
    return screen;
  }

  /** Returns the current terminal height, or 24 if the height is unknown. */
  public int heightInLines() throws InterruptedException {
    try {
      Matcher size = SIZE.matcher(runStty("size"));
      int lines = size.find() ? Integer.parseInt(size.group(1)) : LINES;
      return lines > 0 ? lines : LINES;
    } catch (IOException e) {
      return LINES;
    }
  }

  /**
   * Replaces the screen content with the text.
   *
   * @param lines the screen height; further lines of the text are omitted
   */
  public void draw(String text, int lines) {
    String shown =
        text.lines().limit(lines).map(line -> line + CLEAR_TO_END_OF_LINE).collect(joining("\r\n"));
    out.writeBytes((HOME + shown + CLEAR_REST).getBytes(StandardCharsets.UTF_8));
    out.flush();
  }

  /** Returns true as soon as the user presses q, Escape or Ctrl-C, or false after the timeout. */
  public boolean awaitQuitKey(long timeoutMs) throws IOException, InterruptedException {
    long end = System.nanoTime() + TimeUnit.MILLISECONDS.toNanos(timeoutMs);
    while (System.nanoTime() < end) {
      while (keys.available() > 0) {
        int key = keys.read();
        if (key == 'q' || key == 'Q' || key == ESCAPE || key == INTERRUPT) {
          return true;
        }
      }
      Thread.sleep(KEY_POLL_MS);
    }
    return false;
  }

  private synchronized void restoreTerminal() {
    if (restored) {
      return;
    }
    restored = true;
    out.print(LEAVE);
    out.flush();
    try {
      runStty(savedSttySettings);
    } catch (IOException e) {
      // The terminal was closed, so its settings cannot be restored.
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
  }

  @Override
  public void close() {
    restoreTerminal();
    try {
      Runtime.getRuntime().removeShutdownHook(restore);
    } catch (IllegalStateException e) {
      // The shutdown hook cannot be removed, because the JVM is already shutting down. This is
      // harmless.
    }
  }

  private static String runStty(String... arguments) throws IOException, InterruptedException {
    List<String> command = new java.util.ArrayList<>(List.of("stty"));
    command.addAll(List.of(arguments));
    Process process =
        new ProcessLauncher(command).inheritInput().mergeErrorsIntoOutput().start().process();
    String output = new String(process.getInputStream().readAllBytes(), StandardCharsets.US_ASCII);
    if (process.waitFor() != 0) {
      throw new IOException("stty: " + output.strip());
    }
    return output.strip();
  }
}
