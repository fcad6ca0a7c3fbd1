package io.ssyncd.cli.response;

import io.ssyncd.node.internal.LeaderChange;
import java.util.Optional;

/**
 * A leader change that the responding member observed. {@link LeaderChange} describes the fields.
 */
public record LeaderChangeView(
    String at,
    long term,
    Optional<String> from,
    String to,
    long leaderlessMs,
    Optional<Long> verifiedMs,
    Optional<Long> ingestingMs) {

  public static LeaderChangeView of(LeaderChange change) {
    return new LeaderChangeView(
        change.at().toString(),
        change.term(),
        Optional.ofNullable(change.from()),
        change.to(),
        change.leaderlessMs(),
        Optional.ofNullable(change.verifiedMs()),
        Optional.ofNullable(change.ingestingMs()));
  }
}
