package io.ssyncd.source.pound;

import io.ssyncd.session.Scope;
import io.ssyncd.source.pound.FarmConfig.Backend;
import io.ssyncd.source.pound.FarmConfig.BackendKind;
import io.ssyncd.source.pound.FarmConfig.Listener;
import io.ssyncd.source.pound.FarmConfig.Service;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.SortedSet;
import java.util.TreeSet;
import org.jspecify.annotations.Nullable;

/**
 * Parses the listener, service and backend blocks of a pound.cfg, using the grammar of Pound
 * 2.8a.15: one directive per line, and blocks closed by {@code End}. Irrelevant directives are
 * skipped. A misplaced structural directive is an error, because the positions that identify
 * services and backends would be unreliable. An instance parses one file.
 */
final class FarmConfigReader {
  private static final Set<String> STRUCTURE =
      Set.of(
          "listenhttp",
          "listenhttps",
          "service",
          "backend",
          "emergency",
          "redirect",
          "redirectappend",
          "redirectdynamic",
          "session",
          "orurls",
          "end");

  private static final Set<String> REDIRECT_STATUS = Set.of("301", "302", "307");

  private final Path file;
  private final PoundConfigLineReader lines;
  private final PoundConfigDigest digest = new PoundConfigDigest();

  private final List<PoundServiceIdentity> names = new ArrayList<>();
  private final List<Backend> globalBackends = new ArrayList<>();

  /** The current global IgnoreCase setting, which applies to the URL patterns of later services. */
  private boolean ignoreCase;

  /** A parsed Service block, with the strings that identify the service and its backends. */
  private record ParsedService(
      Service service, boolean disabled, String requestMatchingRules, List<String> backends) {}

  /** The settings of a Session block in pound.cfg. */
  private record SessionSettings(SessionType type, int ttlSeconds, String id) {
    static final SessionSettings NONE = new SessionSettings(SessionType.NONE, 0, "");
  }

  FarmConfigReader(Path file) throws FarmConfigException {
    this.file = file;
    this.lines = new PoundConfigLineReader(file);
  }

  PoundFarm read() throws FarmConfigException {
    String name = "";
    String user = "";
    String control = "";
    List<Listener> listeners = new ArrayList<>();
    boolean globalSessions = false;
    for (PoundConfigLine line = lines.next(); line != null; line = lines.next()) {
      switch (line.lowerCaseDirective()) {
        case "name" -> name = parseFarmName(line);
        case "user" -> user = PoundConfigLine.reinterpretLatin1AsUtf8(line.quotedArgument());
        case "control" -> control = parseControlSocket(line);
        case "listenhttp", "listenhttps" -> listeners.add(parseListener(line, listeners.size()));
        case "service" -> {
          Service global = parseService(line).service();
          digest.markLastAddedServiceAsGlobal();
          if (global.keepsSessions()) {
            globalSessions = true;
            globalBackends.addAll(global.backends());
          }
        }
        case "ignorecase" -> ignoreCase = line.lenientBooleanArgument();
        default -> skipDirective(line, null);
      }
    }
    FarmConfig config =
        new FarmConfig(
            file,
            name,
            user,
            listeners,
            globalSessions,
            lines.newestFileModificationTime(),
            digest.toHex());
    return new PoundFarm(
        config,
        names,
        globalBackends,
        control,
        lines.configLinesAffectingSessions(),
        lines.newestMtimeOrCtime());
  }

  /** Returns the quoted path. Any other syntax gives "", because the control socket is optional. */
  private static String parseControlSocket(PoundConfigLine line) throws FarmConfigException {
    return line.argumentText().matches("\".+\"")
        ? PoundConfigLine.reinterpretLatin1AsUtf8(line.quotedArgument())
        : "";
  }

  /** As in Pound, trailing blanks are part of the name. */
  private static String parseFarmName(PoundConfigLine line) throws FarmConfigException {
    try {
      return Scope.farm(PoundConfigLine.reinterpretLatin1AsUtf8(line.rest())).name();
    } catch (IllegalArgumentException e) {
      throw line.syntaxError(String.valueOf(e.getMessage()));
    }
  }

  private Listener parseListener(PoundConfigLine block, int position) throws FarmConfigException {
    block.requireNoArgument();
    String address = "";
    int port = 0;
    List<ParsedService> services = new ArrayList<>();
    PoundConfigLine line;
    while ((line = nextLineInBlock(block)) != null) {
      switch (line.lowerCaseDirective()) {
        case "address" -> address = line.wordArgument();
        case "port" -> port = line.intArgument(1, 65_535);
        case "service" -> services.add(parseService(line));
        default -> skipDirective(line, block);
      }
    }
    requireDirective(!address.isEmpty(), block, "Address");
    requireDirective(port != 0, block, "Port");
    digest.finishListener(port);
    String host = address.indexOf(':') < 0 ? address : "[" + address + "]";
    for (int s = 0; s < services.size(); s++) {
      ParsedService each = services.get(s);
      String name = each.service().name();
      names.add(
          new PoundServiceIdentity(
              position,
              port,
              address,
              s,
              name,
              each.disabled(),
              each.requestMatchingRules(),
              each.backends()));
    }
    return new Listener(host + ":" + port, services.stream().map(ParsedService::service).toList());
  }

  private ParsedService parseService(PoundConfigLine block) throws FarmConfigException {
    String name =
        block.argumentText().isEmpty()
            ? ""
            : PoundConfigLine.reinterpretLatin1AsUtf8(block.quotedArgument());
    SessionSettings sessions = SessionSettings.NONE;
    List<Backend> backends = new ArrayList<>();
    List<String> backendIdentities = new ArrayList<>();
    SortedSet<String> requests = new TreeSet<>();
    boolean serviceIgnoreCase = ignoreCase;
    boolean disabled = false;
    PoundConfigLine line;
    while ((line = nextLineInBlock(block)) != null) {
      switch (line.lowerCaseDirective()) {
        case "backend" -> {
          backends.add(parseBackend(line));
          backendIdentities.add(
              PoundServiceIdentity.backendIdentity(backends.get(backends.size() - 1), ""));
        }
        case "redirect", "redirectappend", "redirectdynamic" -> {
          backends.add(parseRedirect(line));
          backendIdentities.add(
              PoundServiceIdentity.backendIdentity(
                  Backend.REDIRECT, line.normalizedTextForComparison()));
        }
        // Pound does not number Emergency backends, so this one is not added to the list.
        case "emergency" -> parseBackend(line);
        case "session" -> {
          if (sessions.type() != SessionType.NONE) {
            throw line.syntaxError(
                "a second Session is not allowed in the " + describeBlock(block));
          }
          sessions = parseSessionBlock(line);
        }
        case "orurls" ->
            requests.add(parseOrUrlsBlock(line) + (serviceIgnoreCase ? " in any case" : ""));
        case "url" ->
            requests.add(
                line.normalizedTextForComparison() + (serviceIgnoreCase ? " in any case" : ""));
        case "headrequire", "headdeny" -> requests.add(line.normalizedTextForComparison());
        case "disabled" -> disabled = line.lenientBooleanArgument();
        case "ignorecase" -> serviceIgnoreCase = line.lenientBooleanArgument();
        default -> skipDirective(line, block);
      }
    }
    Service service =
        new Service(name, sessions.type(), Duration.ofSeconds(sessions.ttlSeconds()), backends);
    String all = String.join("\n", requests);
    if (disabled) {
      requests.add("disabled");
    }
    digest.addService(service, sessions.id(), requests);
    return new ParsedService(service, disabled, all, backendIdentities);
  }

  private Backend parseBackend(PoundConfigLine block) throws FarmConfigException {
    block.requireNoArgument();
    String address = "";
    int port = 0;
    boolean disabled = false;
    PoundConfigLine line;
    while ((line = nextLineInBlock(block)) != null) {
      switch (line.lowerCaseDirective()) {
        case "address" -> address = line.wordArgument();
        case "port" -> port = line.intArgument(1, 65_535);
        case "disabled" -> disabled = line.booleanArgument();
        default -> skipDirective(line, block);
      }
    }
    requireDirective(!address.isEmpty(), block, "Address");
    Backend backend = Backend.of(address, port, disabled);
    requireDirective(port != 0 || backend.kind() == BackendKind.SOCKET, block, "Port");
    return backend;
  }

  /** Parses a line {@code Redirect "URL"}, with an optional HTTP status before the URL. */
  private static Backend parseRedirect(PoundConfigLine line) throws FarmConfigException {
    String rest = line.rest();
    boolean status = rest.length() > 3 && REDIRECT_STATUS.contains(rest.substring(0, 3));
    PoundConfigLine url =
        status
            ? new PoundConfigLine(
                line.file(), line.number(), line.directive(), rest.substring(3).stripLeading())
            : line;
    url.quotedArgument();
    return Backend.REDIRECT;
  }

  private SessionSettings parseSessionBlock(PoundConfigLine block) throws FarmConfigException {
    block.requireNoArgument();
    SessionType type = SessionType.NONE;
    int ttl = 0;
    String id = "";
    PoundConfigLine line;
    while ((line = nextLineInBlock(block)) != null) {
      switch (line.lowerCaseDirective()) {
        case "type" -> {
          if (type != SessionType.NONE) {
            throw line.syntaxError("a second Type is not allowed in the " + describeBlock(block));
          }
          type = parseSessionType(line);
        }
        case "ttl" -> {
          ttl = line.intArgument(Integer.MIN_VALUE, Integer.MAX_VALUE);
          if (ttl == 0) {
            throw line.syntaxError("TTL must not be 0");
          }
        }
        case "id" -> {
          if (!type.requiresIdDirective()) {
            throw line.syntaxError("ID must come after Type COOKIE, URL or HEADER");
          }
          id = line.quotedArgument();
        }
        default -> skipDirective(line, block);
      }
    }
    requireDirective(type != SessionType.NONE, block, "Type");
    requireDirective(ttl != 0, block, "TTL");
    requireDirective(!type.requiresIdDirective() || !id.isEmpty(), block, "ID");
    return new SessionSettings(type, ttl, id);
  }

  private static SessionType parseSessionType(PoundConfigLine line) throws FarmConfigException {
    return SessionType.parse(line.argumentText())
        .orElseThrow(() -> line.syntaxError("Type must be IP, COOKIE, URL, PARM, BASIC or HEADER"));
  }

  /** Parses an OrURLs block, and returns its patterns sorted and joined by "or". */
  private String parseOrUrlsBlock(PoundConfigLine block) throws FarmConfigException {
    block.requireNoArgument();
    SortedSet<String> patterns = new TreeSet<>();
    PoundConfigLine line;
    while ((line = nextLineInBlock(block)) != null) {
      skipDirective(line, block);
      patterns.add(line.normalizedTextForComparison());
    }
    return String.join(" or ", patterns);
  }

  /** Returns the block's next line, or null at its End. Fails if the file ends first. */
  private @Nullable PoundConfigLine nextLineInBlock(PoundConfigLine block)
      throws FarmConfigException {
    PoundConfigLine line = lines.next();
    if (line == null) {
      throw block.syntaxError("the " + block.directive() + " block has no End");
    }
    if (line.lowerCaseDirective().equals("end")) {
      line.requireNoArgument();
      return null;
    }
    return line;
  }

  private static void requireDirective(boolean present, PoundConfigLine block, String directiveName)
      throws FarmConfigException {
    if (!present) {
      throw block.syntaxError("the " + block.directive() + " block has no " + directiveName);
    }
  }

  /**
   * Skips a pound.cfg directive that does not affect sessions, or that only another version of
   * Pound knows. Fails on a block directive such as {@code Service}, which at this position
   * indicates a missing or misplaced {@code End}.
   */
  private void skipDirective(PoundConfigLine line, @Nullable PoundConfigLine block)
      throws FarmConfigException {
    if (STRUCTURE.contains(line.lowerCaseDirective())) {
      throw line.syntaxError(
          line.directive()
              + (block == null
                  ? " is not allowed outside a block"
                  : " is not allowed inside the " + describeBlock(block)));
    }
  }

  private static String describeBlock(PoundConfigLine block) {
    return block.directive() + " block that starts on line " + block.number();
  }
}
