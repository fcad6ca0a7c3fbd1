package io.ssyncd.node.members;

import io.ssyncd.log.Audience;
import io.ssyncd.log.collect.Lists;
import io.ssyncd.node.MemberReadiness;
import io.ssyncd.node.Warning;
import io.ssyncd.node.warning.ClientDataRedactor;
import io.ssyncd.node.warning.WarningCatalogue;
import io.ssyncd.node.warning.WarningField;
import io.ssyncd.node.warning.WarningSubjectNames;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.regex.Pattern;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import org.slf4j.event.Level;

/**
 * Logs the start, the new causes and the end of each warning that the {@link WarningRegistry}
 * samples. A warning is identified by its code, member and subject. Confined to the sampling
 * thread.
 */
final class WarningLog {
  /** The warnings of an ordinary election or handover end within this time. */
  private static final Duration DELAY = Duration.ofSeconds(10);

  /** The other members and keepalived may start this much later than this member. */
  private static final Duration START_DELAY = Duration.ofSeconds(30);

  /** A warning that returns within this time is flapping, and must stay away as long to end. */
  private static final Duration FLAP_TIME = Duration.ofMinutes(1);

  /** Bounds the lines of a warning whose text keeps changing. */
  private static final int MAX_CAUSES = 10;

  private static final Pattern NUMBER = Pattern.compile("\\d[\\d.,]*");

  /**
   * Problems that no election causes. They are logged at once and with their text, even if they are
   * private, so their texts must hold no secret and no client data.
   */
  static final Set<String> IMMEDIATE =
      codes(
          """
          clear-failed configuration-error conntrack-silent data-directory-gone deaf-leads
          digest-differs disk-low haproxy-admin-socket haproxy-unreachable jiffies-clock
          legacy-socket maintenance-unknown nft-map-full nft-type-differs nft-unavailable
          no-configuration old-backups-not-served others-can-change pound-garbage
          pound-peer-refused pound-socket-invalid pound-unreachable poundctl-failed removal-failed
          served-alone table-hits table-limit table-unreadable track-file
          xt-recent-missing\
          """);

  /** The other private warnings whose texts are safe to log. */
  static final Set<String> WITH_TEXT = codes("not-a-member notify-fifo vip-unknown");

  /** Public warnings whose text was logged by the event that raised them. */
  static final Set<String> WITH_TITLE = codes("backup-ignored cluster-differs table-emptied");

  /** The daemon's start, the Raft log and the changes of readiness log these, respectively. */
  static final Set<String> LOGGED_ELSEWHERE = codes("control-open disk-slow not-ready");

  /** An embedded member can raise these, although it balances no clients. */
  static final Set<String> FOR_BALANCERS = codes("not-kept-current not-written served-alone");

  private static final Logger log = LoggerFactory.getLogger(WarningRegistry.class);

  private final String self;
  private final Audience audience;
  private final List<Warning> configured;
  private final long startNanos;
  private final Map<String, Entry> entries = new LinkedHashMap<>();

  private static final class Entry {
    /** Several warnings can share an identity, such as one for each full table. */
    final List<Warning> sampled = new ArrayList<>();

    /** The logged texts without their numbers, because counts and ages are no new cause. */
    final Set<String> causes = new HashSet<>();

    List<Warning> reported = List.of();
    int mostReported;
    boolean present;
    boolean flapping;
    long changedNanos;
  }

  /**
   * @param configured the configuration's warnings, which the program that created them reports
   */
  WarningLog(String self, Audience audience, List<Warning> configured, long startNanos) {
    this.self = self;
    this.audience = audience;
    this.configured =
        Lists.map(configured, each -> WarningSubjectNames.withDefaultMemberAndSubject(each, self));
    this.startNanos = startNanos;
  }

  private static Set<String> codes(String words) {
    return Set.of(words.split("\\s"));
  }

  void update(List<Warning> warnings, long nowNanos) {
    for (Warning warning : warnings) {
      if (!LOGGED_ELSEWHERE.contains(warning.code())
          && !configured.contains(warning)
          && (audience == Audience.OPERATOR || !FOR_BALANCERS.contains(warning.code()))) {
        entries.computeIfAbsent(identify(warning), unused -> new Entry()).sampled.add(warning);
      }
    }
    if (!entries.isEmpty()) {
      entries.entrySet().removeIf(each -> !advance(each.getKey(), each.getValue(), nowNanos));
    }
  }

  /** Consumes the entry's sample, and returns whether the entry is still needed. */
  private boolean advance(String identity, Entry entry, long nowNanos) {
    if (entry.present == entry.sampled.isEmpty()) {
      entry.present = !entry.present;
      entry.changedNanos = nowNanos;
    }
    long age = nowNanos - entry.changedNanos;
    boolean over = !entry.present && (!entry.flapping || age >= FLAP_TIME.toNanos());
    if (over && entry.mostReported > 0) {
      log.info("{} has cleared{}.", identity, entry.flapping ? " and stayed so for a minute" : "");
      entry.reported = List.of();
      entry.mostReported = 0;
      entry.causes.clear();
      entry.flapping = true;
      return true;
    }
    if (entry.present
        && !entry.sampled.equals(entry.reported)
        && (IMMEDIATE.contains(entry.sampled.get(0).code())
            || (age >= DELAY.toNanos() && nowNanos - startNanos >= START_DELAY.toNanos()))) {
      logChanges(identity, entry);
    }
    entry.sampled.clear();
    return !over;
  }

  private static void logChanges(String identity, Entry entry) {
    Set<String> seen = new HashSet<>(Lists.map(entry.reported, WarningLog::textOf));
    for (Warning warning : entry.sampled) {
      String text = textOf(warning);
      boolean newCause =
          entry.causes.size() < MAX_CAUSES && entry.causes.add(NUMBER.matcher(text).replaceAll(""));
      if (seen.add(text) && (newCause || entry.sampled.size() > entry.mostReported)) {
        log.atLevel(levelOf(warning)).log("{}: {}", identity, text);
      }
    }
    entry.reported = List.copyOf(entry.sampled);
    entry.mostReported = Math.max(entry.mostReported, entry.sampled.size());
  }

  private String identify(Warning warning) {
    List<String> where = new ArrayList<>();
    where.add(warning.fields().getOrDefault(WarningField.MEMBER.key(), self));
    where.add(warning.fields().getOrDefault(WarningField.SUBJECT.key(), self));
    where.removeAll(List.of(self, MemberReadiness.CLUSTER));
    return warning.code() + (where.isEmpty() ? "" : " (" + String.join(", ", where) + ")");
  }

  private static Level levelOf(Warning warning) {
    return switch (WarningCatalogue.severityOf(warning)) {
      case NOTICE -> Level.INFO;
      case DEGRADED -> Level.WARN;
      case CRITICAL -> Level.ERROR;
    };
  }

  private static String textOf(Warning warning) {
    String code = warning.code();
    if (IMMEDIATE.contains(code) || WITH_TEXT.contains(code)) {
      return warning.text();
    }
    return WITH_TITLE.contains(code)
        ? WarningCatalogue.find(code).orElseThrow().definition().title() + "."
        : ClientDataRedactor.publicText(warning);
  }
}
