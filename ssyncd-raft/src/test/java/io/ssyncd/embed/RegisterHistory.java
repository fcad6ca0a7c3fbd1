package io.ssyncd.embed;

import java.util.BitSet;
import java.util.HashSet;
import java.util.List;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.stream.Collectors;

/**
 * The operations on one key, with a check for linearizability. The check searches for a valid order
 * (Wing and Gong, 1993), and skips the configurations that it has already tried.
 */
final class RegisterHistory {
  static final String ABSENT = "";

  /** The end time of an operation with an unknown outcome, which may take effect late or never. */
  static final long NEVER = Long.MAX_VALUE;

  enum Verb {
    PUT,
    REPLACE,
    REMOVE,
    GET
  }

  record Operation(Verb verb, String expected, String value, Object result, long start, long end) {
    /** Returns the next state, or null if the operation cannot have its result in this state. */
    String applyTo(String state) {
      Object modelResult =
          switch (verb) {
            case PUT -> null;
            case REPLACE -> state.equals(expected);
            case REMOVE -> !state.equals(ABSENT);
            case GET -> state;
          };
      if (end != NEVER && !Objects.equals(result, modelResult)) {
        return null;
      }
      return switch (verb) {
        case PUT -> value;
        case REPLACE -> state.equals(expected) ? value : state;
        case REMOVE -> ABSENT;
        case GET -> state;
      };
    }
  }

  private record Configuration(BitSet remaining, String state) {}

  final List<Operation> operations = new CopyOnWriteArrayList<>();

  boolean isLinearizable() {
    BitSet all = new BitSet();
    all.set(0, operations.size());
    return search(all, ABSENT, new HashSet<>());
  }

  private boolean search(BitSet remaining, String state, Set<Configuration> tried) {
    long firstEnd = remaining.stream().mapToLong(i -> operations.get(i).end()).min().orElse(NEVER);
    if (firstEnd == NEVER) {
      return true;
    }
    if (!tried.add(new Configuration(remaining, state))) {
      return false;
    }
    for (int i : remaining.stream().toArray()) {
      String next = operations.get(i).start() < firstEnd ? operations.get(i).applyTo(state) : null;
      if (next != null) {
        BitSet rest = (BitSet) remaining.clone();
        rest.clear(i);
        if (search(rest, next, tried)) {
          return true;
        }
      }
    }
    return false;
  }

  @Override
  public String toString() {
    return operations.stream().map(Operation::toString).collect(Collectors.joining("\n"));
  }
}
