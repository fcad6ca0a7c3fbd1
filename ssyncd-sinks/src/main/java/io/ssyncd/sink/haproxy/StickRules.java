package io.ssyncd.sink.haproxy;

import io.ssyncd.source.haproxy.AdminSocket;
import java.io.IOException;
import java.io.InputStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.InvalidPathException;
import java.nio.file.Path;
import java.nio.file.attribute.FileTime;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Optional;
import java.util.SortedMap;
import java.util.SortedSet;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.function.Predicate;

/**
 * The {@code stick} rules with which a HAProxy process uses its replicated tables. A complete table
 * is useless to a standby that looks clients up by another key. No socket shows these rules, so
 * they are read from the configuration files that the process names.
 *
 * <p>Conditions are left out, because they often name the host's own addresses.
 *
 * @param byBackend every backend with its rules, such as {@code match req.cook(SID) table shop}
 */
record StickRules(SortedMap<String, SortedSet<String>> byBackend) {
  static final StickRules NONE = new StickRules(Collections.emptySortedMap());

  /** Suffices for about 500,000 {@code server} lines. */
  private static final int MAX_FILE_BYTES = 32 << 20;

  private static final int MAX_WORD_LENGTH = 1024;
  private static final String FILES_VARIABLE = "HAPROXY_CFGFILES";

  /** The files cannot be read, or may differ from those that the process has loaded. */
  static final class UnknownException extends Exception {
    private static final long serialVersionUID = 1L;

    UnknownException(String reason) {
      super(reason);
    }
  }

  /**
   * Reads the rules of the process behind the socket.
   *
   * @param isReplicated tests a table's name in the peers protocol
   */
  static StickRules load(AdminSocket socket, Predicate<String> isReplicated)
      throws IOException, InterruptedException, UnknownException {
    String variable = socket.run("show env " + FILES_VARIABLE).strip();
    if (!variable.startsWith(FILES_VARIABLE + "=")) {
      throw new UnknownException("HAProxy does not name its configuration files");
    }
    Duration uptime = socket.uptime();
    // The uptime is rounded down, so this is never earlier than the real start.
    Instant started = Instant.now().minus(uptime);
    List<String> lines = new ArrayList<>();
    for (String name : variable.substring(FILES_VARIABLE.length() + 1).split(";", -1)) {
      lines.addAll(read(name, started));
    }
    return parse(lines, isReplicated)
        .orElseThrow(() -> new UnknownException("HAProxy sees other files than ssyncd does"));
  }

  private static List<String> read(String name, Instant started) throws UnknownException {
    if (!name.startsWith("/")) {
      throw new UnknownException("HAProxy was started with the relative path " + name);
    }
    try (InputStream in = Files.newInputStream(Path.of(name))) {
      byte[] contents = in.readNBytes(MAX_FILE_BYTES + 1);
      if (contents.length > MAX_FILE_BYTES) {
        throw new UnknownException(name + " is larger than 32 MiB");
      }
      // Deployment tools preserve the modification time, but cannot set the change time.
      FileTime changed = (FileTime) Files.getAttribute(Path.of(name), "unix:ctime");
      if (changed.toInstant().isAfter(started)) {
        throw new UnknownException(name + " has changed since HAProxy loaded it");
      }
      return new String(contents, StandardCharsets.ISO_8859_1).lines().toList();
    } catch (IOException | InvalidPathException e) {
      throw new UnknownException(name + " cannot be read (" + e + ")");
    }
  }

  /**
   * Returns nothing if the lines lack the peer {@code ssyncd}. They then belong to another HAProxy,
   * for example because the connected one runs in a container.
   */
  static Optional<StickRules> parse(List<String> lines, Predicate<String> isReplicated) {
    SortedMap<String, SortedSet<String>> byBackend = new TreeMap<>();
    String backend = "";
    boolean hasPeer = false;
    for (String line : lines) {
      List<String> words = split(line);
      if (words.size() < 2) {
        continue;
      }
      switch (words.get(0)) {
        case "backend", "listen" -> {
          backend = words.get(1);
          byBackend.putIfAbsent(backend, new TreeSet<>());
        }
        case "peer", "server" -> hasPeer |= words.get(1).equals("ssyncd");
        case "stick" -> {
          // The peers protocol calls the table SECTION/NAME of a peers section /NAME.
          String table =
              words.size() > 4 && words.get(3).equals("table")
                  ? words.get(4).replaceFirst("^[^/]+/", "/")
                  : backend;
          if (words.size() > 2 && isReplicated.test(table)) {
            SortedSet<String> rules = byBackend.computeIfAbsent(backend, name -> new TreeSet<>());
            String action = words.get(1);
            (action.equals("on") ? List.of("match", "store-request") : List.of(action))
                .forEach(each -> rules.add(each + " " + words.get(2) + " table " + table));
          }
        }
        default -> {}
      }
    }
    return hasPeer ? Optional.of(new StickRules(byBackend)) : Optional.empty();
  }

  /** Splits a line as HAProxy does, but leaves variables and escape sequences unexpanded. */
  private static List<String> split(String line) {
    List<String> words = new ArrayList<>();
    StringBuilder word = new StringBuilder();
    char quote = 0;
    for (int i = 0; i <= line.length(); i++) {
      char c = i < line.length() ? line.charAt(i) : '\n';
      if (c == '\n' || (quote == 0 && (c == '#' || c == ' ' || c == '\t'))) {
        if (!word.isEmpty()) {
          words.add(word.substring(0, Math.min(word.length(), MAX_WORD_LENGTH)));
          word.setLength(0);
        }
        if (c == '#') {
          break;
        }
      } else if (c == '\\' && quote != '\'' && i + 1 < line.length()) {
        word.append(line.charAt(++i));
      } else if (c == quote || (quote == 0 && (c == '"' || c == '\''))) {
        quote = c == quote ? 0 : c;
      } else {
        word.append(c);
      }
    }
    return words;
  }

  /** Omits the backends without rules, which the other balancers need not know. */
  StickRules withoutEmptyBackends() {
    SortedMap<String, SortedSet<String>> used = new TreeMap<>(byBackend);
    used.values().removeIf(SortedSet::isEmpty);
    return new StickRules(used);
  }

  /** Returns the reference's rules that are missing here, in the backends that both have. */
  List<String> findMissing(StickRules reference) {
    List<String> missing = new ArrayList<>();
    reference.byBackend.forEach(
        (backend, rules) ->
            rules.stream()
                .filter(rule -> !byBackend.getOrDefault(backend, rules).contains(rule))
                .forEach(rule -> missing.add("\"stick " + rule + "\" in backend " + backend)));
    return missing;
  }
}
