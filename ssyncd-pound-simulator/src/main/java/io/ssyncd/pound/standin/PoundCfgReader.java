package io.ssyncd.pound.standin;

import io.ssyncd.pound.standin.Farm.SimulatedBackend;
import io.ssyncd.pound.standin.Farm.SimulatedListener;
import io.ssyncd.pound.standin.Farm.SimulatedService;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.List;
import java.util.Locale;
import java.util.Optional;
import org.jspecify.annotations.Nullable;

/**
 * Parses the parts of a pound.cfg that affect the session protocol: names, order, addresses, TTLs
 * and disabled backends. Other directives are skipped. It is independent of the daemon's parser, so
 * that tests can compare the two.
 *
 * <p>{@code Include} is followed, as in Pound up to 2.8a.13; Pound 2.8a.15 rejects it.
 */
public final class PoundCfgReader {
  /** Maximum nesting depth of {@code Include} directives, as in Pound ({@code MAX_FIN}). */
  private static final int MAX_DEPTH = 99;

  private final Deque<ConfigFileCursor> sources = new ArrayDeque<>();
  private String name = "";

  /** The lines of a configuration file and the current read position. */
  private static final class ConfigFileCursor {
    final Path file;
    final List<String> lines;
    int next;

    ConfigFileCursor(Path file) throws PoundCfgException {
      this.file = file;
      try {
        this.lines = Files.readAllLines(file, StandardCharsets.ISO_8859_1);
      } catch (IOException e) {
        throw new PoundCfgException("cannot read " + file + ": " + e, e);
      }
    }
  }

  /** A directive's keyword, its unquoted value, and its file and line for error messages. */
  private record Directive(String keyword, String value, String sourceLocation) {
    boolean hasKeyword(String expectedKeyword) {
      return keyword.equalsIgnoreCase(expectedKeyword);
    }

    int intValue() throws PoundCfgException {
      try {
        return Integer.parseInt(value);
      } catch (NumberFormatException e) {
        throw new PoundCfgException(
            sourceLocation + ": " + keyword + " must be followed by a number", e);
      }
    }
  }

  private PoundCfgReader() {}

  /**
   * Parses a pound.cfg.
   *
   * @throws PoundCfgException if the file is unreadable or invalid
   */
  public static Farm read(Path file) throws PoundCfgException {
    PoundCfgReader reader = new PoundCfgReader();
    reader.sources.push(new ConfigFileCursor(file));
    Farm farm = reader.parseFarm();
    if (farm.name().isEmpty()) {
      throw new PoundCfgException(file + ": the file has no Name directive");
    }
    return farm;
  }

  /** Returns the path in the file's {@code Control} line, if it has one. */
  static Optional<Path> readControlSocket(Path file) throws PoundCfgException {
    PoundCfgReader reader = new PoundCfgReader();
    reader.sources.push(new ConfigFileCursor(file));
    for (Directive line = reader.nextDirective(); line != null; line = reader.nextDirective()) {
      if (line.hasKeyword("Control")) {
        return Optional.of(Path.of(line.value));
      }
    }
    return Optional.empty();
  }

  private Farm parseFarm() throws PoundCfgException {
    List<SimulatedListener> listeners = new ArrayList<>();
    List<SimulatedService> globals = new ArrayList<>();
    for (Directive line = nextDirective(); line != null; line = nextDirective()) {
      if (line.hasKeyword("Name")) {
        name = line.value;
      } else if (line.hasKeyword("ListenHTTP") || line.hasKeyword("ListenHTTPS")) {
        listeners.add(parseListener());
      } else if (line.hasKeyword("Service")) {
        globals.add(parseService(line.value));
      }
    }
    return new Farm(name, listeners, globals);
  }

  private SimulatedListener parseListener() throws PoundCfgException {
    String address = "0.0.0.0";
    int port = 0;
    List<SimulatedService> services = new ArrayList<>();
    for (Directive line = nextLineInBlock("listener");
        !line.hasKeyword("End");
        line = nextLineInBlock("listener")) {
      switch (line.keyword.toLowerCase(Locale.ROOT)) {
        case "address" -> address = line.value;
        case "port" -> port = line.intValue();
        case "service" -> services.add(parseService(line.value));
        default -> {}
      }
    }
    return new SimulatedListener(address, port, services);
  }

  private SimulatedService parseService(String serviceName) throws PoundCfgException {
    SimulatorSessionType type = SimulatorSessionType.NONE;
    String id = "";
    int ttl = 0;
    SimulatedBackend emergency = null;
    List<SimulatedBackend> backends = new ArrayList<>();
    for (Directive line = nextLineInBlock("Service");
        !line.hasKeyword("End");
        line = nextLineInBlock("Service")) {
      switch (line.keyword.toLowerCase(Locale.ROOT)) {
        case "session" -> {
          SimulatedService session = parseSessionBlock(line.sourceLocation);
          type = session.type();
          id = session.id();
          ttl = session.ttlSeconds();
        }
        case "backend" -> backends.add(parseBackend(line.sourceLocation));
        case "redirect", "redirectappend", "redirectdynamic" ->
            backends.add(new SimulatedBackend(SimulatedBackend.REDIRECT, 0, 1, false));
        case "emergency" -> emergency = parseBackend(line.sourceLocation);
        case "orurls" -> skipBlock();
        default -> {}
      }
    }
    return new SimulatedService(serviceName, type, id, ttl, backends, emergency);
  }

  private SimulatedService parseSessionBlock(String sourceLocation) throws PoundCfgException {
    SimulatorSessionType type = SimulatorSessionType.NONE;
    String id = "";
    int ttl = 0;
    for (Directive line = nextLineInBlock("Session");
        !line.hasKeyword("End");
        line = nextLineInBlock("Session")) {
      switch (line.keyword.toLowerCase(Locale.ROOT)) {
        case "type" -> type = parseSessionType(line);
        case "ttl" -> ttl = line.intValue();
        case "id" -> id = line.value;
        default ->
            throw new PoundCfgException(
                line.sourceLocation + ": unknown directive " + line.keyword);
      }
    }
    if (type == SimulatorSessionType.NONE
        || ttl == 0
        || type.requiresIdDirective() == id.isEmpty()) {
      throw new PoundCfgException(
          sourceLocation
              + ": a Session block needs Type and TTL, and an ID only for the types COOKIE, URL and"
              + " HEADER");
    }
    return new SimulatedService("", type, id, ttl, List.of());
  }

  private static SimulatorSessionType parseSessionType(Directive line) throws PoundCfgException {
    for (SimulatorSessionType type : SimulatorSessionType.values()) {
      if (type != SimulatorSessionType.NONE && type.name().equalsIgnoreCase(line.value)) {
        return type;
      }
    }
    throw new PoundCfgException(line.sourceLocation + ": unknown session type " + line.value);
  }

  private SimulatedBackend parseBackend(String sourceLocation) throws PoundCfgException {
    String address = null;
    int port = 0;
    int priority = SimulatedBackend.DEFAULT_PRIORITY;
    boolean disabled = false;
    for (Directive line = nextLineInBlock("BackEnd");
        !line.hasKeyword("End");
        line = nextLineInBlock("BackEnd")) {
      switch (line.keyword.toLowerCase(Locale.ROOT)) {
        case "address" -> address = line.value;
        case "port" -> port = line.intValue();
        case "priority" -> priority = line.intValue();
        case "disabled" -> disabled = line.intValue() != 0;
        default -> {}
      }
    }
    if (address == null) {
      throw new PoundCfgException(sourceLocation + ": the BackEnd block has no Address");
    }
    return new SimulatedBackend(
        PoundAddressFormat.formatBackendAddress(address), port, priority, disabled);
  }

  private void skipBlock() throws PoundCfgException {
    while (!nextLineInBlock("OrURLs").hasKeyword("End")) {
      // Discard the line, because URL patterns do not affect the session protocol.
    }
  }

  private Directive nextLineInBlock(String block) throws PoundCfgException {
    Directive line = nextDirective();
    if (line == null) {
      throw new PoundCfgException("the file ends inside the block " + block);
    }
    return line;
  }

  /** Returns the next directive, following includes, or null at the end of the top-level file. */
  private @Nullable Directive nextDirective() throws PoundCfgException {
    while (true) {
      ConfigFileCursor source = sources.peek();
      if (source == null) {
        return null;
      }
      if (source.next == source.lines.size()) {
        sources.pop();
        continue;
      }
      String rawLine = source.lines.get(source.next++);
      String text = rawLine.strip();
      String where = source.file + " line " + source.next;
      if (text.isEmpty() || text.startsWith("#")) {
        continue;
      }
      Directive line = parseDirective(text, where);
      if (line.hasKeyword("Name")) {
        return new Directive(line.keyword, parseFarmName(rawLine), where);
      }
      if (!line.hasKeyword("Include")) {
        return line;
      }
      if (sources.size() == MAX_DEPTH) {
        throw new PoundCfgException(where + ": Include directives are nested too deeply");
      }
      sources.push(new ConfigFileCursor(Path.of(line.value)));
    }
  }

  /**
   * Returns the value of a {@code Name} directive. As in Pound, quotes and trailing spaces are part
   * of the name.
   */
  private static String parseFarmName(String line) {
    return line.stripLeading().substring("Name".length()).stripLeading();
  }

  private static Directive parseDirective(String text, String sourceLocation) {
    int blank = 0;
    while (blank < text.length() && text.charAt(blank) != ' ' && text.charAt(blank) != '\t') {
      blank++;
    }
    String value = text.substring(blank).strip();
    if (value.length() > 1 && value.startsWith("\"") && value.endsWith("\"")) {
      value = value.substring(1, value.length() - 1);
    }
    return new Directive(text.substring(0, blank), value, sourceLocation);
  }
}
