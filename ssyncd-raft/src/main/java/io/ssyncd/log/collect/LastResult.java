package io.ssyncd.log.collect;

import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/**
 * Caches the latest result of a pure function, for periodic checks whose input rarely changes. The
 * input and the result must be immutable. Thread-safe.
 */
public final class LastResult<I, R> {
  private record Entry<I, R>(I input, R result) {}

  private final Function<I, R> function;
  private volatile @Nullable Entry<I, R> last;

  public LastResult(Function<I, R> function) {
    this.function = function;
  }

  @SuppressWarnings("ReferenceEquality") // Only a new instance needs the slow comparison.
  public R of(I input) {
    Entry<I, R> entry = last;
    if (entry == null || entry.input != input) {
      R result = entry != null && entry.input.equals(input) ? entry.result : function.apply(input);
      entry = new Entry<>(input, result);
      last = entry;
    }
    return entry.result;
  }
}
