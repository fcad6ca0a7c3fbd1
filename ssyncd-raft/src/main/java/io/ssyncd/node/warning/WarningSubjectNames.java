package io.ssyncd.node.warning;

import io.ssyncd.node.Warning;
import io.ssyncd.session.Feed;

/**
 * Builds the names that identify what a warning or a readiness report is about, such as a farm or a
 * file set; see {@link WarningField#SUBJECT}.
 */
public final class WarningSubjectNames {
  private WarningSubjectNames() {}

  /**
   * Returns the subject of a warning about replicated records: {@code http FARM} for a Pound farm,
   * and otherwise the name of the record kind, such as {@code nft}.
   */
  public static String subjectForFeed(Feed feed) {
    return feed.kind().isProxy() ? feed.toString() : feed.kind().word();
  }

  public static String subjectForFileSet(String name) {
    return "files " + name;
  }

  public static String subjectForDirectory(String name) {
    return "directory " + name;
  }

  public static String subjectForDataset(String name) {
    return "dataset " + name;
  }

  /**
   * Fills in a warning's missing fields. The member field defaults to {@code self}, the local
   * member's name. The subject field defaults to "cluster" or "vip" if the warning belongs to one
   * of those topics.
   */
  public static Warning withDefaultMemberAndSubject(Warning warning, String self) {
    Warning located = WarningField.MEMBER.addToWarningIfAbsent(warning, self);
    WarningTopic topic =
        WarningCatalogue.find(warning.code()).map(type -> type.definition().topic()).orElse(null);
    if (topic == WarningTopic.CLUSTER) {
      return WarningField.SUBJECT.addToWarningIfAbsent(located, "cluster");
    }
    return topic == WarningTopic.VIP
        ? WarningField.SUBJECT.addToWarningIfAbsent(located, "vip")
        : located;
  }
}
