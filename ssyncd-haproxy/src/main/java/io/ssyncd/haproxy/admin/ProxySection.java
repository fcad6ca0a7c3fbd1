package io.ssyncd.haproxy.admin;

import io.ssyncd.haproxy.admin.ConditionalBlocks.Truth;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * A {@code frontend}, {@code backend}, {@code listen} or {@code defaults} section of haproxy.cfg,
 * reduced to what {@link HoldCoverage} needs. It does not change after {@link #parseAll}.
 *
 * <p>A line in an undecidable {@code .if} block counts only if it protects clients, so that it can
 * never cause a false warning.
 */
public final class ProxySection {
  private static final Set<String> OTHER_SECTIONS =
      Set.of(
          ("acme cache crt-store fcgi-app global healthcheck http-errors log-forward log-profile"
                  + " mailers namespace_list peers program resolvers ring traces userlist")
              .split(" "));

  private static final Set<String> FINAL_ACTIONS =
      Set.of("deny", "redirect", "reject", "return", "silent-drop", "tarpit", "use-service");

  private static final Pattern LOCAL_SOCKET =
      Pattern.compile("(?:unix@|(?=/))(?:.*/)?([^/]+)|(abnsz?@.*|127\\..*|localhost:.*)");

  /** State that a new HAProxy process lacks until ssyncd has restored it. */
  public record Resource(Type type, String name) {
    public enum Type {
      /** The name is that of the peers protocol. */
      TABLE,
      /** A map or ACL file. */
      FILE,
      /** The states of a backend's servers. */
      SERVERS
    }
  }

  /** The rule sets, in the order in which HAProxy runs them. */
  enum Phase {
    CONNECTION,
    SESSION,
    CONTENT,
    HTTP,
    LATER
  }

  enum Effect {
    NONE,
    HOLDS,
    /** Matching clients skip the rest of the rule set. */
    SKIPS,
    /** No client gets past this rule. */
    ENDS
  }

  /**
   * @param keyword the start of the rule, without arguments, which can be secret
   * @param uses an empty name stands for the proxy that runs the rule
   */
  record Rule(ProxySection owner, Phase phase, String keyword, Effect effect, Set<Resource> uses) {}

  private final String type;
  private final @Nullable ProxySection defaults;
  private final List<Rule> ownRules = new ArrayList<>();
  private final Map<String, List<String>> acls = new HashMap<>();
  private final Set<String> switchedBackends = new LinkedHashSet<>();
  private String defaultBackend = "";
  private boolean inheritsBackend = true;
  private boolean showsStatistics;
  private boolean showsOnlyStatistics;
  private boolean disabled;
  private final boolean certain;

  final String name;
  boolean http;
  boolean hasInspectDelay;

  /** Each address is a {@link #localSocket}, or empty if other hosts can reach it. */
  final Set<String> listeners = new HashSet<>();

  /** The {@link #localSocket} of each server that may be another frontend of this process. */
  final Set<String> localServers = new LinkedHashSet<>();

  private ProxySection(String type, String name, @Nullable ProxySection defaults, boolean certain) {
    this.type = type;
    this.name = name;
    this.defaults = defaults;
    this.certain = certain && (defaults == null || defaults.certain);
    if (defaults != null) {
      defaultBackend = defaults.defaultBackend;
      disabled = defaults.disabled;
      http = defaults.http;
      hasInspectDelay = defaults.hasInspectDelay;
    }
  }

  /**
   * Returns the proxies of all files, without the {@code defaults} sections.
   *
   * @param environment the output of {@code show env}
   */
  public static List<ProxySection> parseAll(
      String text, String environment, @Nullable HaproxyRelease release) {
    List<ProxySection> proxies = new ArrayList<>();
    ConditionalBlocks blocks = new ConditionalBlocks(environment, release);
    Map<String, ProxySection> namedDefaults = new HashMap<>();
    ProxySection lastDefaults = null;
    ProxySection current = null;
    for (String line : (Iterable<String>) text.lines()::iterator) {
      List<String> words = blocks.read(line);
      String keyword = word(words, 0);
      if (blocks.isActive() == Truth.FALSE) {
        continue;
      }
      boolean certain = blocks.isActive() == Truth.TRUE;
      int from = words.size() - 2;
      ProxySection named =
          from > 0 && words.get(from).equals("from")
              ? namedDefaults.get(words.get(from + 1))
              : null;
      switch (keyword) {
        case "defaults" -> {
          current = new ProxySection(keyword, from == 1 ? "" : word(words, 1), named, certain);
          namedDefaults.put(current.name, current);
          lastDefaults = current;
        }
        case "frontend", "backend", "listen" -> {
          current =
              new ProxySection(
                  keyword, word(words, 1), named == null ? lastDefaults : named, certain);
          proxies.add(current);
        }
        default -> {
          if (OTHER_SECTIONS.contains(keyword)) {
            current = null;
          } else if (current != null) {
            current.read(words, certain);
          }
        }
      }
    }
    proxies.forEach(proxy -> proxy.acls.clear());
    return List.copyOf(proxies);
  }

  static String word(List<String> words, int index) {
    return index < words.size() ? words.get(index) : "";
  }

  private void read(List<String> words, boolean loaded) {
    String argument = word(words, 1);
    switch (word(words, 0)) {
      case "disabled" -> disabled = true;
      case "enabled" -> disabled &= !loaded;
      case "mode" -> http = argument.equals("http") || (http && !loaded);
      case "acl" -> {
        if (words.size() > 2 && (loaded || mentionsHold(words))) {
          acls.computeIfAbsent(argument, unused -> new ArrayList<>())
              .addAll(words.subList(2, words.size()));
        }
      }
      case "bind" ->
          Stream.of(argument.split(",", -1))
              .filter(address -> loaded)
              .forEach(address -> listeners.add(localSocket(address)));
      case "server" -> {
        String socket = localSocket(word(words, 2));
        if (!socket.isEmpty()) {
          localServers.add(socket);
        }
      }
      case "default_backend" -> {
        defaultBackend = loaded ? argument : "";
        inheritsBackend = false;
      }
      case "use_backend" -> {
        if (loaded) {
          switchedBackends.add(argument);
        }
        addRule(Phase.LATER, words, 0, loaded);
      }
      case "stats" -> {
        showsStatistics = true;
        showsOnlyStatistics |= argument.equals("uri") && word(words, 2).equals("/");
      }
      case "tcp-request" -> {
        switch (argument) {
          case "inspect-delay" -> hasInspectDelay = true;
          case "connection" -> addRule(Phase.CONNECTION, words, 2, loaded);
          case "session" -> addRule(Phase.SESSION, words, 2, loaded);
          default -> addRule(Phase.CONTENT, words, 2, loaded);
        }
        http |= word(words, 2).equals("switch-mode");
      }
      case "http-request" -> addRule(Phase.HTTP, words, 1, loaded);
      case "redirect" -> addRule(Phase.LATER, words, 0, loaded);
      case "stick", "http-response" -> addRule(Phase.LATER, words, 1, loaded);
      default -> {}
    }
  }

  /**
   * Returns a text that is equal for a listener and a server on the same local socket, or an empty
   * one for other addresses. It omits directories, which a chroot or {@code unix-bind} changes.
   */
  private static String localSocket(String address) {
    Matcher local = LOCAL_SOCKET.matcher(address);
    return local.matches() ? Objects.requireNonNullElse(local.group(1), address) : "";
  }

  private void addRule(Phase phase, List<String> words, int actionIndex, boolean loaded) {
    String action = word(words, actionIndex).replaceFirst("\\(.*", "");
    int condition = Math.max(words.indexOf("if"), words.indexOf("unless"));
    List<String> expanded = new ArrayList<>();
    for (int i = 0; i < words.size(); i++) {
      List<String> acl =
          condition > 0 && i > condition ? acls.get(words.get(i).replaceFirst("^!+", "")) : null;
      expanded.addAll(acl == null ? List.of(words.get(i)) : acl);
    }
    Effect effect = Effect.NONE;
    // Any rule that waits or refuses until the variable is set does the hold's job.
    if (phase != Phase.LATER
        && (action.equals("lua.ssyncd-wait")
            || (mentionsHold(expanded) && !action.matches("(set|unset|add|del)-.*")))) {
      effect = Effect.HOLDS;
    } else if (condition < 0 && FINAL_ACTIONS.contains(action)) {
      effect = Effect.ENDS;
    } else if (loaded && (action.equals("accept") || action.equals("allow"))) {
      effect = Effect.SKIPS;
    }
    Set<Resource> uses = loaded ? ResourceUses.find(expanded) : new LinkedHashSet<>();
    if (loaded && (action.startsWith("track-sc") || words.get(0).equals("stick"))) {
      boolean named = word(words, actionIndex + 2).equals("table");
      uses.add(ResourceUses.table(named ? word(words, actionIndex + 3) : ""));
    }
    if (effect != Effect.NONE || !uses.isEmpty()) {
      String keyword = (String.join(" ", words.subList(0, actionIndex)) + " " + action).strip();
      ownRules.add(new Rule(this, phase, keyword, effect, uses));
    }
  }

  private static boolean mentionsHold(List<String> words) {
    return words.stream().anyMatch(word -> word.contains("var(proc.ssyncd_filled"));
  }

  /** Returns the rules in the order in which they run. In each set, the inherited ones lead. */
  List<Rule> rules() {
    return Stream.concat(
            defaults == null ? Stream.empty() : defaults.ownRules.stream(), ownRules.stream())
        .sorted(Comparator.comparing(Rule::phase))
        .toList();
  }

  /** Returns the backends that the section names. A name can contain expressions. */
  List<String> targets() {
    // A statistics page is not meant to serve the backend that all frontends inherit.
    boolean unused = showsOnlyStatistics || (showsStatistics && inheritsBackend);
    return Stream.concat(switchedBackends.stream(), Stream.of(unused ? "" : defaultBackend))
        .filter(target -> !target.isEmpty())
        .toList();
  }

  boolean isBackend() {
    return !type.equals("frontend");
  }

  /** Returns whether the process is known to have started this proxy. */
  boolean isEnabled() {
    return certain && !disabled;
  }

  /** Returns a text such as {@code frontend www}. */
  @Override
  public String toString() {
    return type + " " + name;
  }
}
