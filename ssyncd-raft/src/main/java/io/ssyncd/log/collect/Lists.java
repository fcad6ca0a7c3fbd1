package io.ssyncd.log.collect;

import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import java.util.function.Function;
import java.util.function.Predicate;
import java.util.function.ToLongFunction;
import org.jspecify.annotations.Nullable;

/**
 * Replaces streams in code that runs on every tick. The daemon uses only the JVM's first compiler,
 * with which building a stream costs several times as much as a loop over a few members. The
 * returned lists are new and mutable.
 */
public final class Lists {
  private Lists() {}

  public static <T> boolean any(Collection<T> items, Predicate<? super T> test) {
    for (T item : items) {
      if (test.test(item)) {
        return true;
      }
    }
    return false;
  }

  public static <T> List<T> filter(Collection<T> items, Predicate<? super T> test) {
    List<T> matches = new ArrayList<>();
    for (T item : items) {
      if (test.test(item)) {
        matches.add(item);
      }
    }
    return matches;
  }

  /** Omits the items for which the function returns null. */
  public static <T, R> List<R> map(Collection<T> items, Function<? super T, @Nullable R> function) {
    List<R> results = new ArrayList<>();
    for (T item : items) {
      R result = function.apply(item);
      if (result != null) {
        results.add(result);
      }
    }
    return results;
  }

  public static <T> long sum(Collection<T> items, ToLongFunction<? super T> function) {
    long sum = 0;
    for (T item : items) {
      sum += function.applyAsLong(item);
    }
    return sum;
  }
}
