package io.ssyncd.source.nft;

import java.util.Optional;
import java.util.Set;

/**
 * Detects a rate limit, quota or connection limit on an nftables element. Such elements are not
 * replicated, because a copy without its limit could make a rule drop all of the client's packets.
 */
final class NftElementLimits {
  private static final int NAME = 1;

  /** Expressions that only collect statistics. A replicated element can safely lose their state. */
  private static final Set<String> HARMLESS = Set.of("counter", "last");

  private NftElementLimits() {}

  /** Returns the name of the first limit in a netlink list of expressions, if any. */
  static Optional<String> findTrafficLimitExpression(NetlinkAttributes expressionList) {
    Optional<String> limit = Optional.empty();
    while (expressionList.next()) {
      limit = limit.or(() -> nameIfLimitsTraffic(expressionList.nestedAttributes()));
    }
    return limit;
  }

  /**
   * Returns the name of an element's nftables expression if that expression limits traffic, as
   * {@code limit} and {@code quota} do. Returns empty if the expression only collects statistics,
   * as {@code counter} does.
   */
  static Optional<String> nameIfLimitsTraffic(NetlinkAttributes expression) {
    return Optional.of(expression.readString(NAME)).filter(name -> !HARMLESS.contains(name));
  }
}
