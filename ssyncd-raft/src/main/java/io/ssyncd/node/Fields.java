package io.ssyncd.node;

import java.util.Arrays;
import java.util.Objects;
import java.util.function.BiConsumer;
import org.jspecify.annotations.Nullable;

/**
 * What is told of a record: names and values, in their order. Immutable. A value is a text, a
 * number, a boolean, an array of longs, or null.
 */
public final class Fields implements Comparable<Fields> {
  /** Nothing is told. */
  public static final Fields NONE = new Fields();

  /** A name, its value, the next name. */
  private final @Nullable Object[] all;

  private Fields(@Nullable Object... all) {
    this.all = all;
  }

  /** Each name with its value behind it; an array of them is not to be changed any more. */
  public static Fields of(@Nullable Object... namesAndValues) {
    if (namesAndValues.length % 2 != 0) {
      throw new IllegalArgumentException("fields must be given as pairs of name and value");
    }
    return new Fields(namesAndValues);
  }

  /** Whether nothing is told. */
  public boolean isEmpty() {
    return all.length == 0;
  }

  /** The text of that name; null if there is none. */
  public @Nullable String text(String name) {
    for (int i = 0; i < all.length; i += 2) {
      if (name.equals(all[i]) && all[i + 1] instanceof String text) {
        return text;
      }
    }
    return null;
  }

  /** Takes each name and its value, in their order. */
  public void forEach(BiConsumer<String, @Nullable Object> to) {
    for (int i = 0; i < all.length; i += 2) {
      to.accept(String.valueOf(all[i]), all[i + 1]);
    }
  }

  /** By the first value that differs: numbers as such, others as text. */
  @Override
  public int compareTo(Fields other) {
    for (int i = 1; i < Math.min(all.length, other.all.length); i += 2) {
      int order = compare(all[i], other.all[i]);
      if (order != 0) {
        return order;
      }
    }
    return Integer.compare(all.length, other.all.length);
  }

  private static int compare(@Nullable Object a, @Nullable Object b) {
    if (a instanceof Number x && b instanceof Number y) {
      return Long.compare(x.longValue(), y.longValue());
    }
    return a == null || b == null
        ? Boolean.compare(a != null, b != null)
        : a.toString().compareTo(b.toString());
  }

  @Override
  public boolean equals(Object other) {
    return other instanceof Fields that && Arrays.deepEquals(all, that.all);
  }

  /** Of the values: the names are nearly always the same, and a million sessions are counted so. */
  @Override
  public int hashCode() {
    int hash = all.length;
    for (int i = 1; i < all.length; i += 2) {
      Object value = all[i];
      hash =
          31 * hash + (value instanceof long[] numbers ? numbers.length : Objects.hashCode(value));
    }
    return hash;
  }

  /** The names alone: a value may be a secret. */
  @Override
  public String toString() {
    StringBuilder names = new StringBuilder();
    forEach((name, value) -> names.append(names.isEmpty() ? "" : ", ").append(name));
    return names.toString();
  }
}
