package io.ssyncd.haproxy.admin;

import io.ssyncd.node.peer.ClientPorts;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Stream;

/**
 * Finds the ports for clients in haproxy.cfg. A proxy counts unless it evidently serves only
 * statistics, metrics or a health check. All branches of an {@code .if} count.
 */
public final class ListenerReader {
  private static final Pattern VARIABLE =
      Pattern.compile("\\$(?:(\\w+)|\\{(\\w+)(?:\\[\\*])?(?:-([^}]*))?})");
  private static final Pattern NOT_TCP =
      Pattern.compile("/.*|(\\w+\\+)?(unix|uxst|uxdg|abnsz?|sockpair|rhttp|quic[46]?|udp[46]?)@.*");

  private static final class Section {
    final List<String> addresses = new ArrayList<>();
    final Set<String> backends = new HashSet<>();
    String defaultBackend = "";
    final List<List<String>> redirects = new ArrayList<>();
    boolean hasServers;
    String statisticsUri = "/haproxy?stats";
    boolean showsStatistics;
    boolean answersItself;
    boolean exportsOnly;

    /** Whether all requests go to the daemon's /ready, as in haproxy-active.cfg. */
    boolean forwardsReadiness;

    void read(List<String> words) {
      String argument = words.get(1);
      switch (words.get(0)) {
        case "bind" -> addresses.add(argument);
        case "use_backend" -> backends.add(argument);
        case "default_backend" -> defaultBackend = argument;
        case "server", "server-template", "dispatch" -> hasServers = true;
        case "redirect" -> redirects.add(words);
        case "stats" -> {
          showsStatistics = true;
          statisticsUri = argument.equals("uri") ? words.get(words.size() - 1) : statisticsUri;
        }
        case "monitor-uri" -> answersItself = true;
        case "http-request", "tcp-request" -> {
          if (argument.equals("redirect")) {
            redirects.add(words);
          }
          exportsOnly |= words.get(words.size() - 1).equals("prometheus-exporter");
          showsStatistics |= words.contains("prometheus-exporter");
          answersItself |=
              argument.equals("return") || words.get(words.size() - 1).equals("reject");
          forwardsReadiness |=
              words.size() == 3
                  && argument.matches("set-(path|pathq|uri)")
                  && words.get(2).matches("/ready(\\?.*)?");
        }
        default -> {}
      }
    }

    /** A backend that is unknown, because a map or an expression selects it, counts. */
    boolean isForClients(Map<String, Section> byName) {
      Set<String> targets = new HashSet<>(backends);
      // The URI is a prefix, and all other requests go on to the backend.
      boolean onlyStatistics = exportsOnly || statisticsUri.equals("/");
      if (!defaultBackend.isEmpty() && !onlyStatistics) {
        targets.add(defaultBackend);
      }
      if (forwardsReadiness) {
        return false;
      }
      if (hasServers
          || (!onlyStatistics
              && redirects.stream().anyMatch(rule -> !rule.contains(statisticsUri)))) {
        return true;
      }
      return targets.isEmpty()
          ? !showsStatistics && !answersItself
          : targets.stream()
              .map(byName::get)
              .anyMatch(each -> each == null || each.isForClients(Map.of()));
    }
  }

  private ListenerReader() {}

  /**
   * @param environment the output of {@code show env}
   */
  public static ClientPorts parse(String text, String environment) {
    List<Section> frontends = new ArrayList<>();
    Map<String, Section> backends = new HashMap<>();
    Map<String, Section> namedDefaults = new HashMap<>();
    Section defaults = new Section();
    Section section = new Section();
    for (String line : (Iterable<String>) text.lines()::iterator) {
      List<String> words = StickRuleReader.split(line);
      String keyword = words.isEmpty() ? "" : words.get(0);
      String name = words.size() < 2 ? "" : words.get(1);
      switch (keyword) {
        case "global", "peers", "log-forward", "ring" -> section = new Section();
        case "defaults" -> {
          section = new Section();
          defaults = section;
          namedDefaults.put(name, section);
        }
        case "frontend", "listen", "backend" -> {
          section = new Section();
          if (!keyword.equals("backend")) {
            Section parent =
                words.size() == 4 ? namedDefaults.getOrDefault(words.get(3), defaults) : defaults;
            section.defaultBackend = parent.defaultBackend;
            frontends.add(section);
          }
          if (!keyword.equals("frontend")) {
            backends.put(name, section);
          }
        }
        default -> {
          if (words.size() > 1) {
            section.read(words);
          }
        }
      }
    }
    return ClientPorts.parseFrontends(
        frontends.stream()
            .filter(each -> each.isForClients(backends))
            .map(
                each ->
                    each.addresses.stream()
                        .flatMap(list -> Stream.of(expand(list, environment).split(",", -1)))
                        .filter(NOT_TCP.asMatchPredicate().negate())
                        .map(address -> address.substring(address.indexOf('@') + 1))
                        .toList())
            .toList());
  }

  /** Replaces the variables in a word with their values in the output of {@code show env}. */
  static String expand(String word, String environment) {
    return VARIABLE
        .matcher(word)
        .replaceAll(
            variable -> {
              String prefix =
                  Objects.requireNonNullElse(variable.group(1), variable.group(2)) + "=";
              return Matcher.quoteReplacement(
                  environment
                      .lines()
                      .filter(line -> line.startsWith(prefix))
                      .map(line -> line.substring(prefix.length()))
                      .findFirst()
                      .orElse(Objects.requireNonNullElse(variable.group(3), "")));
            });
  }
}
