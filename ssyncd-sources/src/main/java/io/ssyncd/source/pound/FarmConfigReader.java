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
  private final ConfigLines lines;
  private final SessionsDigest digest = new SessionsDigest();
  private final List<String> unknown = new ArrayList<>();

  private final List<ServiceNames> names = new ArrayList<>();
  private final List<Backend> globalBackends = new ArrayList<>();

  /** The current global IgnoreCase setting, which applies to the URL patterns of later services. */
  private boolean anyCase;

  /** A parsed Service block, with the strings that identify the service and its backends. */
  private record Described(
      Service service, boolean disabled, String requests, List<String> backends) {}

  /** The settings of a Session block in pound.cfg. */
  private record Persistence(SessionType type, int ttlSeconds, String id) {
    static final Persistence NONE = new Persistence(SessionType.NONE, 0, "");
  }

  FarmConfigReader(Path file) throws FarmConfigException {
    this.file = file;
    this.lines = new ConfigLines(file);
  }

  PoundFarm read() throws FarmConfigException {
    String name = "";
    String user = "";
    List<Listener> listeners = new ArrayList<>();
    boolean globalSessions = false;
    for (ConfigLine line = lines.next(); line != null; line = lines.next()) {
      switch (line.name()) {
        case "name" -> name = farmName(line);
        case "user" -> user = ConfigLine.utf8(line.quoted());
        case "listenhttp", "listenhttps" -> listeners.add(listener(line, listeners.size()));
        case "service" -> {
          Service global = service(line).service();
          digest.global();
          if (global.keepsSessions()) {
            globalSessions = true;
            globalBackends.addAll(global.backends());
          }
        }
        case "ignorecase" -> anyCase = line.isOne();
        default -> passOver(line, null);
      }
    }
    FarmConfig config =
        new FarmConfig(
            file,
            name,
            user,
            listeners,
            globalSessions,
            lines.newestModification(),
            digest.text(),
            unknown);
    return new PoundFarm(config, names, globalBackends, lines.said(), lines.newestChange());
  }

  /** Parses the Name directive. As in Pound, trailing blanks are part of the name. */
  private static String farmName(ConfigLine line) throws FarmConfigException {
    try {
      return Scope.farm(ConfigLine.utf8(line.rest())).name();
    } catch (IllegalArgumentException e) {
      throw line.wrong(String.valueOf(e.getMessage()));
    }
  }

  private Listener listener(ConfigLine block, int position) throws FarmConfigException {
    block.requireAlone();
    String address = "";
    int port = 0;
    List<Described> services = new ArrayList<>();
    for (ConfigLine line = within(block); !isEnd(line); line = within(block)) {
      switch (line.name()) {
        case "address" -> address = line.word();
        case "port" -> port = line.number(1, 65_535);
        case "service" -> services.add(service(line));
        default -> passOver(line, block);
      }
    }
    require(!address.isEmpty(), block, "Address");
    require(port != 0, block, "Port");
    digest.listener(port);
    String host = address.indexOf(':') < 0 ? address : "[" + address + "]";
    for (int s = 0; s < services.size(); s++) {
      Described each = services.get(s);
      String name = each.service().name();
      names.add(
          new ServiceNames(
              position, port, address, s, name, each.disabled(), each.requests(), each.backends()));
    }
    return new Listener(host + ":" + port, services.stream().map(Described::service).toList());
  }

  private Described service(ConfigLine block) throws FarmConfigException {
    String name = block.value().isEmpty() ? "" : ConfigLine.utf8(block.quoted());
    Persistence sessions = Persistence.NONE;
    List<Backend> backends = new ArrayList<>();
    List<String> known = new ArrayList<>();
    SortedSet<String> requests = new TreeSet<>();
    boolean anyCaseHere = anyCase;
    boolean disabled = false;
    for (ConfigLine line = within(block); !isEnd(line); line = within(block)) {
      switch (line.name()) {
        case "backend" -> {
          backends.add(backend(line));
          known.add(ServiceNames.of(backends.get(backends.size() - 1), ""));
        }
        case "redirect", "redirectappend", "redirectdynamic" -> {
          backends.add(redirect(line));
          known.add(ServiceNames.of(Backend.REDIRECT, line.normal()));
        }
        case "emergency" ->
            backend(line); // An Emergency backend has no position, so it is not added to the list.
        case "session" -> {
          if (sessions.type() != SessionType.NONE) {
            throw line.wrong("a second Session is not allowed in the " + opened(block));
          }
          sessions = session(line);
        }
        case "orurls" -> requests.add(orUrls(line) + (anyCaseHere ? " in any case" : ""));
        case "url" -> requests.add(line.normal() + (anyCaseHere ? " in any case" : ""));
        case "headrequire", "headdeny" -> requests.add(line.normal());
        case "disabled" -> disabled = line.isOne();
        case "ignorecase" -> anyCaseHere = line.isOne();
        default -> passOver(line, block);
      }
    }
    Service service =
        new Service(name, sessions.type(), Duration.ofSeconds(sessions.ttlSeconds()), backends);
    String all = String.join("\n", requests);
    if (disabled) {
      requests.add("disabled");
    }
    digest.service(service, sessions.id(), requests);
    return new Described(service, disabled, all, known);
  }

  private Backend backend(ConfigLine block) throws FarmConfigException {
    block.requireAlone();
    String address = "";
    int port = 0;
    boolean disabled = false;
    for (ConfigLine line = within(block); !isEnd(line); line = within(block)) {
      switch (line.name()) {
        case "address" -> address = line.word();
        case "port" -> port = line.number(1, 65_535);
        case "disabled" -> disabled = line.flag();
        default -> passOver(line, block);
      }
    }
    require(!address.isEmpty(), block, "Address");
    Backend backend = Backend.of(address, port, disabled);
    require(port != 0 || backend.kind() == BackendKind.SOCKET, block, "Port");
    return backend;
  }

  /** Parses a line {@code Redirect "URL"}, with an optional HTTP status before the URL. */
  private static Backend redirect(ConfigLine line) throws FarmConfigException {
    String rest = line.rest();
    boolean status = rest.length() > 3 && REDIRECT_STATUS.contains(rest.substring(0, 3));
    ConfigLine url =
        status
            ? new ConfigLine(
                line.file(), line.number(), line.directive(), rest.substring(3).stripLeading())
            : line;
    url.quoted();
    return Backend.REDIRECT;
  }

  private Persistence session(ConfigLine block) throws FarmConfigException {
    block.requireAlone();
    SessionType type = SessionType.NONE;
    int ttl = 0;
    String id = "";
    for (ConfigLine line = within(block); !isEnd(line); line = within(block)) {
      switch (line.name()) {
        case "type" -> {
          if (type != SessionType.NONE) {
            throw line.wrong("a second Type is not allowed in the " + opened(block));
          }
          type = type(line);
        }
        case "ttl" -> {
          ttl = line.number(Integer.MIN_VALUE, Integer.MAX_VALUE);
          if (ttl == 0) {
            throw line.wrong("TTL must not be 0");
          }
        }
        case "id" -> {
          if (!type.hasId()) {
            throw line.wrong("ID must come after Type COOKIE, URL or HEADER");
          }
          id = line.quoted();
        }
        default -> passOver(line, block);
      }
    }
    require(type != SessionType.NONE, block, "Type");
    require(ttl != 0, block, "TTL");
    require(!type.hasId() || !id.isEmpty(), block, "ID");
    return new Persistence(type, ttl, id);
  }

  private static SessionType type(ConfigLine line) throws FarmConfigException {
    return SessionType.named(line.value())
        .orElseThrow(() -> line.wrong("Type must be IP, COOKIE, URL, PARM, BASIC or HEADER"));
  }

  /** Parses an OrURLs block, and returns its patterns sorted and joined by "or". */
  private String orUrls(ConfigLine block) throws FarmConfigException {
    block.requireAlone();
    SortedSet<String> patterns = new TreeSet<>();
    for (ConfigLine line = within(block); !isEnd(line); line = within(block)) {
      passOver(line, block);
      patterns.add(line.normal());
    }
    return String.join(" or ", patterns);
  }

  /** Returns the next line, and fails if the file ends before the block's End. */
  private ConfigLine within(ConfigLine block) throws FarmConfigException {
    ConfigLine line = lines.next();
    if (line == null) {
      throw block.wrong("the " + block.directive() + " block has no End");
    }
    return line;
  }

  private static boolean isEnd(ConfigLine line) throws FarmConfigException {
    if (!line.name().equals("end")) {
      return false;
    }
    line.requireAlone();
    return true;
  }

  private static void require(boolean there, ConfigLine block, String what)
      throws FarmConfigException {
    if (!there) {
      throw block.wrong("the " + block.directive() + " block has no " + what);
    }
  }

  /**
   * Skips an irrelevant directive. Fails on a structural directive, which indicates a missing or
   * misplaced End.
   */
  private void passOver(ConfigLine line, @Nullable ConfigLine block) throws FarmConfigException {
    if (STRUCTURE.contains(line.name())) {
      throw line.wrong(
          line.directive()
              + (block == null
                  ? " is not allowed outside a block"
                  : " is not allowed inside the " + opened(block)));
    }
    if (!KnownDirectives.has(line.directive()) && unknown.size() < FarmConfig.MAX_UNKNOWN) {
      unknown.add(line.place() + ": " + ConfigLine.utf8(line.directive()));
    }
  }

  private static String opened(ConfigLine block) {
    return block.directive() + " block that starts on line " + block.number();
  }
}
