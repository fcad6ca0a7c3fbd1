package io.ssyncd.pound.standin;

import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.HexFormat;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;

/**
 * Executes the text commands that control a simulator process. Each command is one line, and its
 * response ends with a line that starts with {@code ok} or {@code err}. SERVICE is {@code L/S}
 * (listener and service), {@code S} for listener 0, or {@code -1/S} for a global service. B is a
 * backend. KEY is text without spaces, or {@code hex:...}.
 *
 * <ul>
 *   <li>{@code add SERVICE KEY BACKEND}: like poundctl -N; sends an event even if the key exists.
 *   <li>{@code request SERVICE KEY}: refreshes or creates a session; returns the backend.
 *   <li>{@code emergency SERVICE KEY}: simulates an Emergency backend response that carries the
 *       key.
 *   <li>{@code touch SERVICE KEY}: refreshes a session that must exist.
 *   <li>{@code delete SERVICE KEY}: like poundctl -n.
 *   <li>{@code flush L S B}: like poundctl -f; returns the number of deleted sessions.
 *   <li>{@code killbackend L S B}: marks a backend dead; returns the number of deleted sessions.
 *   <li>{@code revive L S B}: marks a backend alive.
 *   <li>{@code disable L S B}, {@code enable L S B}: like poundctl -b and -B.
 *   <li>{@code traffic N [PREFIX]}: makes requests with N keys across all services.
 *   <li>{@code rate R SECONDS [PREFIX [DISTINCT]]}: makes R requests per second in the background.
 *   <li>{@code wait}: waits for the last {@code rate} to finish; returns its request count.
 *   <li>{@code expire}: deletes expired sessions now; returns their number.
 *   <li>{@code dump}: prints {@code L S B KEYHEX CONTENT LASTACCESS} for each session; returns
 *       their number.
 *   <li>{@code count}: returns the number of sessions; never blocks.
 *   <li>{@code digest}: returns an order-independent digest of all sessions and their last access
 *       times.
 *   <li>{@code stats}: returns {@code name=value} counters; never blocks.
 *   <li>{@code clock N}, {@code clock +N}, {@code clock real}: freezes, shifts or resets the clock.
 *   <li>{@code stall}, {@code resume}: stops or resumes reading from the socket.
 *   <li>{@code stall-after N}: stops reading after N more session writes.
 *   <li>{@code restart-worker}: restarts as after a crash, but keeps the pid.
 *   <li>{@code quit}: exits with status 0, as the end of input does.
 * </ul>
 *
 * <p>Not thread-safe.
 */
public final class SimulatorCommandInterpreter {
  private final PoundSimulator pound;
  private final AdjustableClock clock;
  private CompletableFuture<Long> rate = CompletableFuture.completedFuture(0L);

  /**
   * @param clock the clock with which the simulator was started
   */
  public SimulatorCommandInterpreter(PoundSimulator pound, AdjustableClock clock) {
    this.pound = pound;
    this.clock = clock;
  }

  /**
   * Executes one command line.
   *
   * @param responseLineConsumer receives the response lines; the last starts with {@code ok} or
   *     {@code err}
   */
  public void execute(String line, Consumer<String> responseLineConsumer) {
    String response;
    try {
      response =
          dispatch(new CommandTokens(List.of(line.strip().split("[ \t]+"))), responseLineConsumer);
    } catch (IllegalArgumentException | IllegalStateException | IOException e) {
      response = "err " + e.getMessage();
    }
    responseLineConsumer.accept(response);
  }

  private String dispatch(CommandTokens tokens, Consumer<String> out) throws IOException {
    return switch (tokens.nextToken()) {
      case "add", "request", "emergency", "touch", "delete" -> runSessionCommand(tokens);
      case "flush", "killbackend", "revive", "disable", "enable" -> runBackendCommand(tokens);
      case "traffic" -> {
        pound.generateTraffic(tokens.nextInt(), tokens.nextTokenOr("t"));
        yield "ok";
      }
      case "rate" -> runSteadyTrafficCommand(tokens);
      case "wait" -> "ok " + rate.join();
      case "expire" -> "ok " + pound.expireSessions();
      case "dump" -> dumpSessions(out);
      case "count" -> "ok " + pound.sessionCount();
      case "digest" -> "ok " + pound.digestOfSessions();
      case "stats" -> formatStats(pound.stats());
      case "clock" -> runClockCommand(tokens.nextToken());
      case "stall" -> runStallOrResumeCommand(true);
      case "resume" -> runStallOrResumeCommand(false);
      case "stall-after" -> {
        pound.stallAfterSessionWrites(tokens.nextInt());
        yield "ok";
      }
      case "restart-worker" -> {
        pound.restartWorker();
        yield "ok";
      }
      default -> "err unknown command";
    };
  }

  private String runSessionCommand(CommandTokens tokens) {
    String command = tokens.commandName();
    int[] at = tokens.nextListenerAndServiceIds();
    byte[] key = tokens.nextKey();
    return switch (command) {
      case "add" -> {
        pound.addSession(at[0], at[1], key, tokens.nextInt());
        yield "ok";
      }
      case "request" -> "ok " + pound.routeClientRequestToBackend(at[0], at[1], key);
      case "emergency" -> {
        pound.simulateEmergencyBackendResponse(at[0], at[1], key);
        yield "ok";
      }
      case "touch" -> pound.refreshSession(at[0], at[1], key) ? "ok" : "err no such session";
      default -> pound.deleteSession(at[0], at[1], key) ? "ok" : "err no such session";
    };
  }

  private String runBackendCommand(CommandTokens tokens) {
    String command = tokens.commandName();
    int l = tokens.nextInt();
    int s = tokens.nextInt();
    int b = tokens.nextInt();
    return switch (command) {
      case "flush" -> "ok " + pound.deleteSessionsOfBackend(l, s, b);
      case "killbackend" -> "ok " + pound.markBackendDeadAndDeleteSessions(l, s, b);
      case "revive" -> {
        pound.reviveBackend(l, s, b);
        yield "ok";
      }
      default -> {
        pound.setBackendDisabled(l, s, b, command.equals("disable"));
        yield "ok";
      }
    };
  }

  private String runSteadyTrafficCommand(CommandTokens tokens) {
    int perSecond = tokens.nextInt();
    Duration duration = Duration.ofSeconds(tokens.nextInt());
    String prefix = tokens.nextTokenOr("r");
    int distinct = tokens.hasNext() ? tokens.nextInt() : Integer.MAX_VALUE;
    rate.cancel(false);
    rate = pound.startSteadyTraffic(perSecond, duration, prefix, distinct);
    return "ok";
  }

  private String dumpSessions(Consumer<String> out) {
    List<SimulatedSession> sessions = pound.sessions();
    sessions.forEach(session -> out.accept(session.toDumpLine()));
    return "ok " + sessions.size();
  }

  private String runClockCommand(String timeArgument) {
    if (timeArgument.equals("real")) {
      clock.resetToSystemTime();
    } else if (timeArgument.startsWith("+")) {
      clock.advance(Long.parseLong(timeArgument.substring(1)));
    } else {
      clock.set(Long.parseLong(timeArgument));
    }
    return "ok";
  }

  private String runStallOrResumeCommand(boolean stalled) {
    pound.setStalled(stalled);
    return "ok";
  }

  private static String formatStats(PoundSimulator.Stats stats) {
    return "ok connections="
        + stats.connections()
        + " listening="
        + stats.listening()
        + " deaf="
        + stats.eventsDisabled()
        + " blocked="
        + stats.blocked()
        + " sent="
        + stats.framesSent()
        + " dumps="
        + stats.dumps()
        + " writes="
        + stats.writes()
        + " dropped="
        + stats.droppedWriteFrames()
        + " ignored="
        + stats.ignoredFrames();
  }

  /** The tokens of a command line, consumed from left to right. */
  private static final class CommandTokens {
    private final List<String> words;
    private int next;

    CommandTokens(List<String> words) {
      this.words = words;
    }

    String commandName() {
      return words.get(0);
    }

    boolean hasNext() {
      return next < words.size();
    }

    String nextToken() {
      if (!hasNext()) {
        throw new IllegalArgumentException(commandName() + ": too few words");
      }
      return words.get(next++);
    }

    String nextTokenOr(String defaultValue) {
      return hasNext() ? nextToken() : defaultValue;
    }

    int nextInt() {
      return Integer.parseInt(nextToken());
    }

    /**
     * Parses the next token as {@code L/S} or {@code S}, and returns the listener id and the
     * service id.
     */
    int[] nextListenerAndServiceIds() {
      String[] ids = nextToken().split("/", -1);
      return ids.length == 1
          ? new int[] {0, Integer.parseInt(ids[0])}
          : new int[] {Integer.parseInt(ids[0]), Integer.parseInt(ids[1])};
    }

    byte[] nextKey() {
      String text = nextToken();
      return text.startsWith("hex:")
          ? HexFormat.of().parseHex(text.substring(4))
          : text.getBytes(StandardCharsets.ISO_8859_1);
    }
  }
}
