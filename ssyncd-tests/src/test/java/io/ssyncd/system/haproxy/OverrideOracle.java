package io.ssyncd.system.haproxy;

import static io.ssyncd.system.haproxy.RuntimeState.keysOf;
import static io.ssyncd.system.haproxy.RuntimeState.valuesOf;

import io.ssyncd.system.haproxy.RuntimeState.Entry;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;

/**
 * Decides which contents the balancers may have. It knows only the last state that all balancers
 * shared, and what each command and file edit has done since. It never asks a daemon.
 *
 * <ul>
 *   <li>A key that no one has touched keeps its values at all times, and no other key appears.
 *   <li>A key with one author keeps that author's last values there, and gets them everywhere.
 *   <li>A key with several authors gets the values that one of their commands left.
 *   <li>The entries that no one else has touched end in the order that their author last saw.
 * </ul>
 */
final class OverrideOracle {
  private static final String FILE = "the file";

  /** A second author for a change that may be dropped. */
  private static final String CHANCE = "chance";

  /** The author of the settled order, who touches no key. */
  private static final String SETTLED = "the settled state";

  private record Item(String list, String key) {}

  private record Change(Set<String> authors, List<List<String>> outcomes) {
    List<List<String>> allowed() {
      return authors.size() == 1 ? List.of(outcomes.get(outcomes.size() - 1)) : outcomes;
    }
  }

  private record Order(String author, String list, List<Entry> entries) {}

  private RuntimeState settled;
  private final Map<Item, Change> changes = new HashMap<>();
  private final List<Order> orders = new ArrayList<>();

  /** The members whose HAProxy still runs with the files from before the last edit. */
  private final Set<String> outdated = new HashSet<>();

  /** The keys that the last edit affected, with the values that outdated members may have. */
  private final Map<Item, List<String>> beforeEdit = new HashMap<>();

  /** The edited keys that a command has changed since. Outdated members may have any values. */
  private final Set<Item> changedAfterEdit = new HashSet<>();

  OverrideOracle(RuntimeState configured) {
    settled = configured;
    settle(configured);
  }

  /** Starts afresh from a state that has no violations, and that no change is still heading for. */
  void settle(RuntimeState state) {
    settled = state;
    changes.clear();
    orders.clear();
    state.lists().forEach((list, entries) -> orders.add(new Order(SETTLED, list, entries)));
  }

  /** Records the values that a command has left for one key. */
  void changed(String author, String list, String key, List<String> values) {
    Item item = new Item(list, key);
    Change change =
        changes.computeIfAbsent(item, unused -> new Change(new TreeSet<>(), new ArrayList<>()));
    change.authors().add(author);
    change.outcomes().add(values);
    if (!author.equals(FILE) && beforeEdit.containsKey(item)) {
      changedAfterEdit.add(item);
    }
  }

  /** Records the list that a command has left on its own balancer. */
  void ordered(String author, String list, List<Entry> entries) {
    orders.removeIf(order -> order.author().equals(author) && order.list().equals(list));
    orders.add(new Order(author, list, entries));
  }

  /** Records a command that replaces a whole list, including other members' recent changes. */
  void replaced(String author, String list, List<Entry> entries) {
    knownKeys(list, entries).forEach(key -> changed(author, list, key, valuesOf(entries, key)));
    ordered(author, list, entries);
  }

  /** Allows a changed key to end with its settled values. */
  void mayDrop(String list, String key) {
    changed(CHANCE, list, key, valuesOf(settled.list(list), key));
  }

  /** Allows the loss of a member's unsettled changes, because no daemon may have seen them. */
  void mayLoseChangesOf(String member) {
    Map.copyOf(changes)
        .forEach(
            (item, change) -> {
              if (change.authors().contains(member)) {
                mayDrop(item.list(), item.key());
              }
            });
  }

  /** Records an edit of one list in a settled state. It applies to a member once that reloads. */
  void edited(String list, List<Entry> oldFile, List<Entry> newFile, List<String> members) {
    outdated.addAll(members);
    List<Entry> current = settled.list(list);
    Set<String> keys = keysOf(oldFile, newFile);
    keys.removeIf(key -> valuesOf(oldFile, key).equals(valuesOf(newFile, key)));
    for (String key : keys) {
      changed(FILE, list, key, valuesOf(newFile, key));
      beforeEdit.put(new Item(list, key), valuesOf(current, key));
    }
    if (keys.isEmpty()) {
      // The edit has only moved lines, and the overrides decide how much of that is visible.
      orders.removeIf(order -> order.list().equals(list));
    }
    if (current.equals(oldFile)) {
      ordered(FILE, list, newFile);
    }
  }

  void loadedFiles(String member) {
    outdated.remove(member);
    if (outdated.isEmpty()) {
      beforeEdit.clear();
      changedAfterEdit.clear();
    }
  }

  boolean isOutdated(String member) {
    return outdated.contains(member);
  }

  /**
   * Returns the violations in a member's state.
   *
   * @param converged false while other members' changes may still be on their way
   */
  List<String> violations(String member, RuntimeState state, boolean converged) {
    List<String> found = new ArrayList<>();
    state
        .lists()
        .forEach(
            (list, entries) -> {
              for (String key : knownKeys(list, entries)) {
                List<List<String>> allowed = allowed(member, new Item(list, key), converged);
                if (!allowed.isEmpty()
                    && allowed.stream()
                        .noneMatch(values -> match(values, valuesOf(entries, key), converged))) {
                  found.add(
                      "%s has %s for '%s' in %s, but must have one of %s."
                          .formatted(
                              member,
                              quote(valuesOf(entries, key)),
                              key,
                              list,
                              allowed.stream().map(OverrideOracle::quote).toList()));
                }
              }
            });
    if (converged && found.isEmpty() && !isOutdated(member)) {
      for (Order order : orders) {
        List<Entry> expected = notTouchedByOthers(order, order.entries());
        List<Entry> actual = notTouchedByOthers(order, state.list(order.list()));
        if (!actual.equals(expected)) {
          found.add(
              "%s has the order %s in %s, but %s had %s."
                  .formatted(member, actual, order.list(), order.author(), expected));
        }
      }
    }
    return found;
  }

  /** A daemon moves an entry by appending a copy first, which changes no lookup. */
  private static boolean match(List<String> expected, List<String> actual, boolean converged) {
    return converged
        ? expected.equals(actual)
        : expected.stream().distinct().toList().equals(actual.stream().distinct().toList());
  }

  /** Returns the values that the key may have on the member, or nothing if it may have any. */
  private List<List<String>> allowed(String member, Item item, boolean converged) {
    List<String> old = beforeEdit.get(item);
    if (old != null && isOutdated(member)) {
      return changedAfterEdit.contains(item) ? List.of() : List.of(old);
    }
    Change change = changes.get(item);
    if (change == null) {
      return List.of(valuesOf(settled.list(item.list()), item.key()));
    }
    boolean local = Set.of(Set.of(member), Set.of(FILE)).contains(change.authors());
    return converged || local ? change.allowed() : List.of();
  }

  private List<Entry> notTouchedByOthers(Order order, List<Entry> entries) {
    return entries.stream()
        .filter(
            entry -> {
              Change change = changes.get(new Item(order.list(), entry.key()));
              return change == null || change.authors().equals(Set.of(order.author()));
            })
        .toList();
  }

  private Set<String> knownKeys(String list, List<Entry> entries) {
    Set<String> keys = keysOf(settled.list(list), entries);
    changes.keySet().stream()
        .filter(item -> item.list().equals(list))
        .forEach(item -> keys.add(item.key()));
    return keys;
  }

  private static List<String> quote(List<String> values) {
    return values.stream().map(value -> "'" + value + "'").toList();
  }
}
