package io.ssyncd.daemon.settings;

import com.typesafe.config.ConfigException;
import com.typesafe.config.ConfigOrigin;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * Estimates from above how much memory the substitutions of a configuration need, without resolving
 * them. Thirty lines such as {@code b = ${a}${a}} would otherwise fill any heap.
 *
 * <p>A substitution is assumed to copy every definition whose key contains the last word of its
 * path. That covers each way in which sections are merged, copied or included. Not thread-safe.
 */
final class SubstitutionEstimate {
  static final int MAX_SUBSTITUTIONS = 1000;
  static final int MAX_MEGABYTES = 16;

  /** The library needs cubic time to resolve the repeated definitions of one key. */
  static final int MAX_SUBSTITUTIONS_OF_A_KEY = 250;

  /** What a token costs beyond its text. */
  private static final int TOKEN_BYTES = 16;

  /** One key with its value. The totals include all nested definitions. */
  static final class Definition {
    private final List<String> key;
    private final @Nullable Definition parent;
    private final int depth;
    private final List<Reference> references = new ArrayList<>();
    private long bytes;

    private Definition(List<String> key, @Nullable Definition parent) {
      this.key = key;
      this.parent = parent;
      this.depth = key.size() + depthOf(parent);
    }

    private String path() {
      String prefix = parent == null ? "" : parent.path();
      return key.isEmpty()
          ? prefix
          : (prefix.isEmpty() ? "" : prefix + ".") + String.join(".", key);
    }

    /** Returns the number of words in the definition's full path. */
    static int depthOf(@Nullable Definition definition) {
      return definition == null ? 0 : definition.depth;
    }
  }

  /**
   * @param name the last word of the path
   * @param replaced the definition whose own value it is a part of; null within a list
   * @param environmentBytes the size of the environment variable with that path
   */
  private record Reference(
      String name, @Nullable Definition replaced, int environmentBytes, ConfigOrigin origin) {}

  private final Map<String, List<Definition>> definitions = new HashMap<>();
  private final List<Reference> references = new ArrayList<>();
  private final Map<String, Set<String>> reachableNames = new HashMap<>();
  private final Map<String, Integer> referencesByPath = new HashMap<>();
  private final Map<String, Double> sizes = new HashMap<>();

  Definition define(List<String> key, @Nullable Definition parent) {
    Definition definition = new Definition(key, parent);
    for (String name : new HashSet<>(key)) {
      definitions.computeIfAbsent(name, unused -> new ArrayList<>()).add(definition);
    }
    addToken(definition, String.join(".", key));
    return definition;
  }

  void addToken(@Nullable Definition owner, String token) {
    for (Definition each = owner; each != null; each = each.parent) {
      each.bytes += TOKEN_BYTES + token.length();
    }
  }

  /** Counts the substitution that {@code +=} implies. */
  void addAppend(@Nullable Definition definition, ConfigOrigin origin) {
    if (definition != null) {
      addReference(definition, definition, definition.key, origin);
    }
  }

  void addReference(
      @Nullable Definition owner,
      @Nullable Definition replaced,
      List<String> path,
      ConfigOrigin origin) {
    if (references.size() == MAX_SUBSTITUTIONS) {
      throw new ConfigException.Parse(
          origin, "the configuration exceeds the limit of " + MAX_SUBSTITUTIONS + " substitutions");
    }
    if (replaced != null
        && referencesByPath.merge(replaced.path(), 1, Integer::sum) > MAX_SUBSTITUTIONS_OF_A_KEY) {
      throw new ConfigException.Parse(
          origin,
          "one key has more than "
              + MAX_SUBSTITUTIONS_OF_A_KEY
              + " substitutions or lines with +=; write its value as one list");
    }
    String variable = System.getenv().getOrDefault(String.join(".", path).replace('\0', ' '), "");
    Reference reference =
        new Reference(path.get(path.size() - 1), replaced, variable.length(), origin);
    references.add(reference);
    for (Definition each = owner; each != null; each = each.parent) {
      each.references.add(reference);
    }
  }

  /** Call this after the last file. Throws a {@link ConfigException} that names a substitution. */
  void requireWithinLimit() {
    double total = 0;
    for (Reference reference : references) {
      total += reference.environmentBytes + sizeOf(reference.name);
      if (total > MAX_MEGABYTES * 1e6) {
        throw new ConfigException.Parse(
            reference.origin,
            "the substitutions could expand to more than "
                + MAX_MEGABYTES
                + " MB; look for values that repeat each other");
      }
    }
  }

  /**
   * Names that refer to each other form one cycle, because a key may use its own earlier value.
   * Each definition in the cycle multiplies its size by the number of copies that it makes. The
   * earlier value survives as one more copy, unless the definition replaces it.
   */
  private double sizeOf(String name) {
    Double known = sizes.get(name);
    if (known != null) {
      return known;
    }
    Set<String> cycle = new HashSet<>(reachableFrom(name));
    cycle.removeIf(other -> !reachableFrom(other).contains(name));
    double bytes = 0;
    double factor = 1;
    for (String member : cycle) {
      for (Definition definition : definitions.getOrDefault(member, List.of())) {
        bytes += definition.bytes;
        int copies = 0;
        boolean replaces = false;
        for (Reference reference : definition.references) {
          bytes += reference.environmentBytes;
          if (cycle.contains(reference.name)) {
            copies++;
            replaces |=
                Objects.equals(reference.replaced, definition)
                    && member.equals(definition.key.get(definition.key.size() - 1));
          } else {
            bytes += sizeOf(reference.name);
          }
        }
        factor *= replaces ? copies : copies + 1;
      }
    }
    for (String member : cycle) {
      sizes.put(member, bytes * factor);
    }
    return bytes * factor;
  }

  /** Returns the name itself, and all that its definitions use directly or indirectly. */
  private Set<String> reachableFrom(String name) {
    return reachableNames.computeIfAbsent(
        name,
        start -> {
          Set<String> found = new HashSet<>(Set.of(start));
          Deque<String> pending = new ArrayDeque<>(found);
          while (!pending.isEmpty()) {
            for (Definition definition : definitions.getOrDefault(pending.pop(), List.of())) {
              for (Reference reference : definition.references) {
                if (found.add(reference.name)) {
                  pending.push(reference.name);
                }
              }
            }
          }
          return found;
        });
  }
}
