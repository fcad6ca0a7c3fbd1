package io.ssyncd.node.feed;

import io.ssyncd.node.NodeConfig;
import io.ssyncd.node.Readiness;
import io.ssyncd.node.Warning;
import io.ssyncd.node.warning.RecordWarning;
import io.ssyncd.node.warning.WarningSubjectNames;
import io.ssyncd.session.Feed;
import io.ssyncd.table.TableView;
import java.time.Duration;
import java.util.Map;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.function.Predicate;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/**
 * Finds replicated records that this member would not restore after a failover, because their
 * replication is stopped, or their farm is not configured here. Thread-safe.
 */
public final class UnrestorableRecordsCheck {
  /**
   * The maximum number of farms or record kinds that {@link #describeUnrestorableRecords} names.
   */
  private static final int MAX_NAMED = 3;

  private final TableView table;
  private final LocalFeedRegistry feeds;
  private final boolean witness;

  public UnrestorableRecordsCheck(NodeConfig config, TableView table, LocalFeedRegistry feeds) {
    this.witness = config.witness();
    this.table = table;
    this.feeds = feeds;
  }

  /**
   * Describes how many records a failover would not restore, and why. Returns null if there are
   * none or this member is a witness.
   */
  public @Nullable String describeUnrestorableRecords() {
    SortedMap<Feed, Integer> left = witness ? new TreeMap<>() : countUnrestorableRecordsByFeed();
    if (left.isEmpty()) {
      return null;
    }
    String named =
        left.entrySet().stream()
            .limit(MAX_NAMED)
            .map(this::describeRecordCountAndReason)
            .collect(Collectors.joining("; "));
    int more = left.size() - MAX_NAMED;
    return more > 0 ? named + "; and the records of " + more + " more farms" : named;
  }

  private SortedMap<Feed, Integer> countUnrestorableRecordsByFeed() {
    SortedMap<Feed, Integer> left = new TreeMap<>();
    table
        .counts()
        .forEach(
            (scope, count) -> {
              if (!feeds.isRestoredOnPromotion(scope)) {
                left.merge(Feed.of(scope), count, Integer::sum);
              }
            });
    return left;
  }

  /**
   * Finds the farms and record kinds that this member would not restore after a failover. Maps the
   * display name of each to a "not ready" result, which reports one of two causes:
   *
   * <ul>
   *   <li>A misconfiguration: another member replicates the record kind, but this member has not
   *       enabled it.
   *   <li>Deliberate: replication is stopped, or the farm exists only on other hosts.
   * </ul>
   *
   * @param isReplicatedByAnotherMember tests whether another member replicates the named farm or
   *     record kind
   */
  public Map<String, Readiness> readinessByFarmOrRecordKind(
      Predicate<String> isReplicatedByAnotherMember) {
    Map<String, Readiness> subjects = new TreeMap<>();
    countUnrestorableRecordsByFeed()
        .forEach(
            (feed, count) -> {
              String subject = WarningSubjectNames.subjectForFeed(feed);
              boolean stopped = table.stoppedFeeds().contains(feed);
              boolean notEnabled =
                  !stopped
                      && feeds.configuredFeeds().stream()
                          .noneMatch(own -> own.kind() == feed.kind());
              String reason =
                  stopped
                      ? "an operator has stopped its replication"
                      : notEnabled
                          ? feed.kind().word() + " is not enabled on this member"
                          : "the farm is not configured on this host";
              boolean isMisconfigured = notEnabled && isReplicatedByAnotherMember.test(subject);
              subjects.put(
                  subject,
                  new Readiness(
                      Readiness.Impact.STATE_LOST, reason, count, Duration.ZERO, !isMisconfigured));
            });
    return subjects;
  }

  private String describeRecordCountAndReason(Map.Entry<Feed, Integer> feedAndRecordCount) {
    int count = feedAndRecordCount.getValue();
    Feed feed = feedAndRecordCount.getKey();
    String name = feed.kind().isProxy() ? feed.toString() : feed.kind().word();
    return count
        + (count == 1 ? " record of " : " records of ")
        + name
        + ", "
        + explainWhyFeedIsNotRestored(feed);
  }

  private String explainWhyFeedIsNotRestored(Feed feed) {
    if (table.stoppedFeeds().contains(feed)) {
      return "whose replication is stopped";
    }
    return feed.kind().isOverride()
        ? "which needs haproxy.enabled on this member (ssyncdctl overrides reset removes them)"
        : "which is not configured on this host";
  }

  /**
   * Returns a warning if a failover to this member would not restore some records, or null.
   * Followers report it too, so that operators learn of it before a failover.
   */
  public @Nullable Warning unrestorableRecordsWarning() {
    String text = describeUnrestorableRecords();
    return text == null
        ? null
        : RecordWarning.NOT_WRITTEN.createWarning(
            "After a failover, this member would not restore " + text + ".");
  }
}
