package io.ssyncd.haproxy.admin;

import io.ssyncd.haproxy.admin.StickRules.Rule;
import java.io.IOException;
import java.time.Instant;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.function.BiConsumer;

/**
 * Reads the {@link StickRules} of a running HAProxy. No socket shows them, so they come from the
 * configuration files that the process names.
 */
public final class StickRuleReader {
  /** Applies to all files together, and suffices for about 500,000 {@code server} lines. */
  private static final int MAX_BYTES = 32 << 20;

  private static final int MAX_WORD_LENGTH = 1024;
  private static final String BLANKS = " \t\f\013";
  private static final String DEFAULT_MODE = "tcp";
  private static final String FILES_VARIABLE = "HAPROXY_CFGFILES";

  /** The files cannot be read, or do not show what the process has loaded. */
  public static final class UnknownException extends Exception {
    private static final long serialVersionUID = 1L;

    UnknownException(String reason) {
      super(reason);
    }
  }

  private StickRuleReader() {}

  /** Returns the text of all files that the process has loaded. */
  public static String load(AdminSocket socket, Instant started)
      throws IOException, InterruptedException, UnknownException {
    String variable = socket.run("show env " + FILES_VARIABLE).strip();
    if (!variable.startsWith(FILES_VARIABLE + "=")) {
      throw new UnknownException("HAProxy does not name its configuration files");
    }
    StringBuilder text = new StringBuilder();
    for (String name : variable.substring(FILES_VARIABLE.length() + 1).split(";", -1)) {
      text.append(read(name, started, MAX_BYTES - text.length())).append('\n');
    }
    return text.toString();
  }

  private static String read(String name, Instant started, int limit) throws UnknownException {
    LoadedFile file;
    try {
      file = LoadedFile.read(name, started, limit);
    } catch (IOException e) {
      throw new UnknownException(String.valueOf(e.getMessage()));
    }
    if (file.changed()) {
      throw new UnknownException(name + " has changed since HAProxy loaded it");
    }
    return file.contents();
  }

  /** Throws if the text evidently belongs to another HAProxy. */
  public static void requirePeer(String text) throws UnknownException {
    if (text.lines()
        .map(StickRuleReader::split)
        .filter(words -> words.size() > 1 && words.get(1).equals("ssyncd"))
        .noneMatch(words -> words.get(0).equals("peer") || words.get(0).equals("server"))) {
      throw new UnknownException(
          "the files that HAProxy names lack the peer ssyncd on this host, as is usual if HAProxy"
              + " runs in a container");
    }
  }

  public static StickRules parse(String text) throws UnknownException {
    requirePeer(text);
    SortedMap<String, List<Rule>> byBackend = new TreeMap<>();
    Map<String, String> modes = new HashMap<>();
    String section = "";
    String defaults = "";
    String backend = "";
    int conditionalDepth = 0;
    for (String line : (Iterable<String>) text.lines()::iterator) {
      List<String> words = split(line);
      String argument = words.size() < 2 ? "" : words.get(1);
      switch (words.isEmpty() ? "" : words.get(0)) {
        case ".if" -> conditionalDepth++;
        case ".endif" -> conditionalDepth--;
        case "mode" -> modes.put(section, argument);
        case "defaults" -> {
          section = "defaults " + (argument.equals("from") ? "" : argument);
          modes.put(section, inheritedMode(words, "", modes));
          defaults = section;
        }
        case "frontend" -> section = "frontend";
        case "backend", "listen" -> {
          backend = argument;
          section = "backend " + backend;
          modes.put(section, inheritedMode(words, defaults, modes));
          byBackend.putIfAbsent(backend, new ArrayList<>());
        }
        case "stick" -> {
          List<Rule> rules = toRules(words, backend);
          if (conditionalDepth > 0 || rules.toString().contains("$")) {
            throw new UnknownException(
                "a rule of backend " + backend + " depends on .if or an environment variable");
          }
          byBackend.computeIfAbsent(backend, name -> new ArrayList<>()).addAll(rules);
        }
        default -> {}
      }
    }
    byBackend.forEach(
        (name, rules) ->
            rules.replaceAll(
                rule -> rule.inMode(modes.getOrDefault("backend " + name, DEFAULT_MODE))));
    return new StickRules(byBackend);
  }

  /**
   * Returns each table's {@code brates-factor}, by its name in the peers protocol, which does not
   * carry the factor. Omits a table whose factor depends on {@code .if} or an environment variable.
   */
  public static Map<String, Integer> parseByteRateFactors(String text) {
    Map<String, Integer> factors = new HashMap<>();
    forEachTable(
        text,
        (table, words) ->
            factors.merge(
                table, byteRateFactor(words), (first, second) -> first.equals(second) ? first : 0));
    factors.values().removeIf(factor -> factor == 0);
    return factors;
  }

  /** Returns the tables with {@code nopurge}, which no socket shows either. */
  public static Set<String> parseNopurgeTables(String text) {
    Set<String> tables = new HashSet<>();
    forEachTable(
        text,
        (table, words) -> {
          if (words.contains("nopurge")) {
            tables.add(table);
          }
        });
    return tables;
  }

  /** Visits each table's name in the peers protocol, and the words of its line. */
  private static void forEachTable(String text, BiConsumer<String, List<String>> visitor) {
    String proxy = "";
    for (String line : (Iterable<String>) text.lines()::iterator) {
      List<String> words = split(line);
      switch (words.size() < 2 ? "" : words.get(0)) {
        case "frontend", "backend", "listen" -> proxy = words.get(1);
        case "stick-table" -> visitor.accept(proxy, words);
        case "table" -> visitor.accept("/" + words.get(1), words);
        default -> {}
      }
    }
  }

  /** Returns 0 if the factor is unknown. HAProxy accepts a size from 1 to 1k. */
  private static int byteRateFactor(List<String> words) {
    int at = words.lastIndexOf("brates-factor") + 1;
    String factor = at == 0 || at == words.size() ? "1" : words.get(at);
    if (factor.equalsIgnoreCase("1k")) {
      return 1024;
    }
    return factor.matches("\\d{1,4}") ? Integer.parseInt(factor) : 0;
  }

  /**
   * Returns the mode of the defaults that a section's first line names, or else of the given ones.
   */
  private static String inheritedMode(
      List<String> words, String defaults, Map<String, String> modes) {
    int from = words.size() - 2;
    boolean named = from > 0 && words.get(from).equals("from");
    return modes.getOrDefault(named ? "defaults " + words.get(from + 1) : defaults, DEFAULT_MODE);
  }

  private static List<Rule> toRules(List<String> words, String backend) {
    if (words.size() < 3) {
      return List.of();
    }
    // The peers protocol calls the table SECTION/NAME of a peers section /NAME.
    String table =
        words.size() > 4 && words.get(3).equals("table")
            ? words.get(4).replaceFirst("^[^/]+/", "/")
            : backend;
    List<String> actions =
        switch (words.get(1)) {
          case "on" -> List.of("match", "store-request");
          case "store" -> List.of("store-request");
          default -> List.of(words.get(1));
        };
    return actions.stream()
        .map(action -> new Rule(action, words.get(2), table, DEFAULT_MODE))
        .toList();
  }

  /** Splits a line into words as HAProxy does, and removes quotes, backslashes and the comment. */
  static List<String> split(String line) {
    List<String> words = new ArrayList<>();
    StringBuilder word = new StringBuilder();
    char quote = 0;
    for (int i = 0; i <= line.length(); i++) {
      char c = i < line.length() ? line.charAt(i) : '\n';
      if (c == '\n' || (quote == 0 && (c == '#' || BLANKS.indexOf(c) >= 0))) {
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
}
