package io.ssyncd.node;

import java.util.Arrays;
import java.util.Objects;
import java.util.function.BiConsumer;
import org.jspecify.annotations.Nullable;

/**
 * An immutable, ordered list of named values for displaying a record. A value is a string, a
 * number, a boolean, an array of longs, or null.
 */
public final class Fields implements Comparable<Fields> {
  /** The instance with no fields. */
  public static final Fields NONE = new Fields();

  /** Alternating field names and values. */
  private final @Nullable Object[] all;

  private Fields(@Nullable Object... all) {
    this.all = all;
  }

  /**
   * Creates an instance from alternating names and values. The array is not copied, so the caller
   * must not modify it afterwards.
   */
  public static Fields of(@Nullable Object... namesAndValues) {
    if (namesAndValues.length % 2 != 0) {
      throw new IllegalArgumentException("fields must be given as pairs of name and value");
    }
    return new Fields(namesAndValues);
  }

  /** Returns whether there are no fields. */
  public boolean isEmpty() {
    return all.length == 0;
  }

  /**
   * Returns the string value of the named field, or null if the field is missing or is not a
   * string.
   */
  public @Nullable String text(String name) {
    for (int i = 0; i < all.length; i += 2) {
      if (name.equals(all[i]) && all[i + 1] instanceof String text) {
        return text;
      }
    }
    return null;
  }

  /** Passes each field's name and value to the action, in order. */
  public void forEach(BiConsumer<String, @Nullable Object> action) {
    for (int i = 0; i < all.length; i += 2) {
      action.accept(String.valueOf(all[i]), all[i + 1]);
    }
  }

  /**
   * Compares by the first differing value. Numbers are compared numerically, and other values as
   * strings.
   */
  @Override
  public int compareTo(Fields other) {
    for (int i = 1; i < Math.min(all.length, other.all.length); i += 2) {
      int order = compareFieldValues(all[i], other.all[i]);
      if (order != 0) {
        return order;
      }
    }
    return Integer.compare(all.length, other.all.length);
  }

  private static int compareFieldValues(@Nullable Object a, @Nullable Object b) {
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

  /**
   * Hashes only the values. The names rarely differ, and hashing must be fast enough to group a
   * million sessions.
   */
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

  /** Returns only the field names, because a value may be secret. */
  @Override
  public String toString() {
    StringBuilder names = new StringBuilder();
    forEach((name, value) -> names.append(names.isEmpty() ? "" : ", ").append(name));
    return names.toString();
  }
}
