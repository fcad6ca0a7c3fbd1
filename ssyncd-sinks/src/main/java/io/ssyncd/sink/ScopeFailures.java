package io.ssyncd.sink;

import java.io.IOException;
import org.jspecify.annotations.Nullable;

/**
 * Collects the failures of an operation that covers several xt_recent tables or nftables maps. The
 * operation can then continue after one table or map has failed, and report all failures at the
 * end. Not thread-safe.
 */
public final class ScopeFailures {
  private final String noun;
  private final String action;
  private @Nullable IOException first;

  /**
   * @param noun the noun for messages, such as "table" or "map"
   * @param action the past participle for messages, such as "written" in "table T cannot be
   *     written"
   */
  public ScopeFailures(String noun, String action) {
    this.noun = noun;
    this.action = action;
  }

  /** Records that the operation failed for the given table or map. */
  public void add(String table, IOException why) {
    IOException named =
        new IOException(noun + " " + table + " cannot be " + action + ": " + why, why);
    if (first == null) {
      first = named;
    } else {
      first.addSuppressed(named);
    }
  }

  /**
   * Throws the first recorded failure, if there is one. Call this method after all tables or maps
   * have been processed.
   *
   * @throws IOException the first failure, with later ones attached as suppressed exceptions
   */
  public void throwIfAny() throws IOException {
    if (first != null) {
      throw first;
    }
  }
}
