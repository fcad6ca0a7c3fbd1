package io.ssyncd.testkit;

import io.ssyncd.pound.standin.Farm;
import io.ssyncd.pound.standin.SimulatedSession;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/** Runs Pound's control tool, poundctl, and parses its session listing. */
final class PoundctlRunner {
  private static final Pattern LISTENER = Pattern.compile(" *(-?\\d+)\\. http.*| *-1\\. Global.*");
  private static final Pattern SERVICE = Pattern.compile(" +(\\d+)\\. Service .*");
  private static final Pattern SESSION = Pattern.compile(" +\\d+\\. Session (.*) -> (\\d+)");

  private final Path binary;
  private final Path socket;
  private final Farm farm;

  /**
   * @param socket the path in the {@code Control} directive of pound.cfg
   */
  PoundctlRunner(Path binary, Path socket, Farm farm) {
    this.binary = binary;
    this.socket = socket;
    this.farm = farm;
  }

  /**
   * Runs poundctl and returns its output. poundctl exits with 0 even if a given backend does not
   * exist.
   */
  String run(String... arguments) throws IOException {
    List<String> command = new ArrayList<>();
    command.addAll(List.of(binary.toString(), "-c", socket.toString()));
    command.addAll(List.of(arguments));
    Process process = new ProcessBuilder(command).redirectErrorStream(true).start();
    byte[] output = process.getInputStream().readAllBytes();
    try {
      if (process.waitFor() != 0) {
        throw new IOException("poundctl: " + new String(output, StandardCharsets.ISO_8859_1));
      }
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      throw new IOException("interrupted", e);
    }
    return new String(output, StandardCharsets.ISO_8859_1);
  }

  /**
   * Returns the sessions of all non-global services. Their last access time is -1, because poundctl
   * does not list it.
   */
  List<SimulatedSession> sessions() throws IOException {
    List<SimulatedSession> sessions = new ArrayList<>();
    int listener = -1;
    int service = -1;
    for (String line : run().split("\n", -1)) {
      Matcher l = LISTENER.matcher(line);
      Matcher s = SERVICE.matcher(line);
      Matcher key = SESSION.matcher(line);
      if (l.matches()) {
        listener = l.group(1) == null ? -1 : Integer.parseInt(l.group(1));
      } else if (s.matches()) {
        service = Integer.parseInt(s.group(1));
      } else if (key.matches() && listener >= 0) {
        sessions.add(parseSession(listener, service, key));
      }
    }
    return sessions;
  }

  private SimulatedSession parseSession(int listener, int service, Matcher match) {
    int backend = Integer.parseInt(match.group(2));
    String content =
        farm.listeners().get(listener).services().get(service).backends().get(backend).address();
    return new SimulatedSession(
        listener,
        service,
        backend,
        PoundProcess.encodeSessionKeyAsLatin1(match.group(1)),
        content,
        -1);
  }
}
