package io.ssyncd.node.status;

import io.ssyncd.node.NodeConfig;
import io.ssyncd.node.Warning;
import io.ssyncd.node.base.MemberContext;
import io.ssyncd.node.cluster.Cluster;
import io.ssyncd.node.feed.LocalFeedRegistry;
import io.ssyncd.node.warning.RecordWarning;
import io.ssyncd.node.warning.WarningField;
import io.ssyncd.node.warning.WarningSubjectNames;
import io.ssyncd.session.Feed;
import io.ssyncd.table.TableView;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.function.BooleanSupplier;

/**
 * Warns if an operator has stopped replication while this host's proxy or rules still take new
 * clients. It does not affect readiness, because no other member would be a better leader.
 */
public final class ForgottenStopCheck {
  private final NodeConfig config;
  private final TableView table;
  private final LocalFeedRegistry feeds;
  private final BooleanSupplier mayHoldVip;
  private List<Feed> servingAtLastPoll = List.of();
  private volatile List<Feed> confirmed = List.of();

  public ForgottenStopCheck(MemberContext context, Cluster cluster, LocalFeedRegistry feeds) {
    this.config = context.config();
    this.table = context.table();
    this.feeds = feeds;
    this.mayHoldVip = () -> cluster.vipMonitor.vipWatch().mayHoldVip();
  }

  /**
   * Checks the host, which may block. Two consecutive polls must agree, because scripts run {@code
   * stop} just before they shut a farm down.
   */
  public void poll() {
    List<Feed> serving =
        config.witness() || !mayHoldVip.getAsBoolean()
            ? List.of()
            : stoppedFeedsInUse().stream().filter(feeds::takesNewClients).toList();
    confirmed = serving.stream().filter(servingAtLastPoll::contains).toList();
    servingAtLastPoll = serving;
  }

  /**
   * The log remembers a stop forever. An operator retires it by removing the farm from the
   * configuration and clearing its records. A pair has no configuration that lists its farms.
   */
  private List<Feed> stoppedFeedsInUse() {
    Set<Feed> stopped = table.stoppedFeeds();
    if (stopped.isEmpty() || config.log().pairing().isPresent()) {
      return List.copyOf(stopped);
    }
    Set<Feed> inUse = new HashSet<>(feeds.configuredFeeds());
    table.counts().keySet().forEach(scope -> inUse.add(Feed.of(scope)));
    return stopped.stream().filter(inUse::contains).toList();
  }

  public List<Warning> warnings() {
    // A start clears the warning at once, not at the next poll.
    return confirmed.stream()
        .filter(feed -> table.stoppedFeeds().contains(feed))
        .map(WarningSubjectNames::subjectForFeed)
        .map(
            subject ->
                RecordWarning.STOPPED_BUT_SERVING.createWarning(
                    "Replication of %s is stopped, but %s still accepts its clients. A failover would lose their sessions."
                        .formatted(subject, config.name()),
                    WarningField.SUBJECT.withValue(subject)))
        .toList();
  }
}
