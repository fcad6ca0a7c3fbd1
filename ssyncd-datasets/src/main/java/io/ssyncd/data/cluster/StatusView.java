package io.ssyncd.data.cluster;

import io.ssyncd.data.DataDriver;
import io.ssyncd.data.DataException;
import io.ssyncd.data.DatasetStatus;
import io.ssyncd.data.DatasetStatus.State;
import io.ssyncd.data.Generation;
import io.ssyncd.node.ClusterLink;
import io.ssyncd.node.Warning;
import io.ssyncd.node.warning.WarningCatalogue;
import io.ssyncd.node.warning.WarningField;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.SortedSet;
import java.util.TreeSet;

/**
 * Builds dataset status and warnings from the Raft log, the members' status messages and the local
 * workers.
 */
record StatusView(Cluster cluster, Map<String, SetLoop> loops) {
  private static final Duration NOTICE = Duration.ofDays(1);
  private static final int MAX_NAMED = 5;

  /** Returns the names of the datasets on this member and on all reachable balancers. */
  SortedSet<String> names() {
    SortedSet<String> names = new TreeSet<>();
    cluster.config.sets().forEach(set -> names.add(set.name()));
    cluster.balancers().stream()
        .filter(ClusterLink.Member::reachable)
        .flatMap(each -> cluster.notice(each.name()).stream())
        .forEach(notice -> names.addAll(notice.sets().keySet()));
    return names;
  }

  /** Returns whether the dataset is live on the current leader. */
  boolean isServing(String set) {
    Catalogue catalogue = cluster.catalogue(set);
    return catalogue != null
        && catalogue.epoch() == cluster.epoch()
        && cluster.isReachable(catalogue.live())
        && state(catalogue.live(), set).filter(Notice.State::live).isPresent();
  }

  /** Returns whether the live dataset has nested mounts or subvolumes that are not replicated. */
  boolean isIncomplete(String set, Catalogue catalogue) {
    return cluster.isReachable(catalogue.live())
        && state(catalogue.live(), set).filter(Notice.State::incomplete).isPresent();
  }

  DatasetStatus status(String set) {
    Optional<Catalogue> catalogue = Optional.ofNullable(cluster.catalogue(set));
    Optional<SetLoop> loop = Optional.ofNullable(loops.get(set));
    return new DatasetStatus(
        set,
        catalogue.map(Catalogue::live).orElse(null),
        isServing(set),
        cluster.balancers().stream()
            .filter(ClusterLink.Member::reachable)
            .map(ClusterLink.Member::name)
            .filter(member -> state(member, set).filter(Notice.State::failing).isPresent())
            .toList(),
        catalogue.map(Catalogue::origin).orElse(""),
        catalogue.map(Catalogue::generations).orElse(List.of()),
        catalogue.map(its -> copies(set, its)).orElse(List.of()),
        facts(set).aside(),
        facts(set).freeBytes(),
        loop.map(its -> its.follower.pulled.sum()).orElse(0L),
        loop.map(its -> its.failures.sum()).orElse(0L));
  }

  private List<DatasetStatus.Copy> copies(String set, Catalogue catalogue) {
    return cluster.balancers().stream()
        .filter(member -> !member.name().equals(catalogue.live()))
        .map(member -> copy(set, catalogue, member))
        .toList();
  }

  private DatasetStatus.Copy copy(String set, Catalogue catalogue, ClusterLink.Member member) {
    Catalogue.Copy copy = catalogue.copies().get(member.name());
    Generation newest = catalogue.newest();
    boolean lost = state(member.name(), set).filter(Notice.State::empty).isPresent();
    if (copy == null || copy.holds() == null || lost) {
      return new DatasetStatus.Copy(
          member.name(), member.reachable(), State.NONE, null, null, newest.written());
    }
    Generation holds = copy.holds();
    Generation common = copy.bases().findFirst().orElse(holds);
    return new DatasetStatus.Copy(
        member.name(),
        member.reachable(),
        copy.diverged() ? State.DIVERGED : newest.isAfter(holds) ? State.BEHIND : State.SAME,
        holds.name(),
        since(common.currentMs()),
        Math.max(0, newest.written() - common.written()));
  }

  List<Warning> warnings(String set) {
    List<Warning> all = new ArrayList<>(ofThisHost(set));
    for (ClusterLink.Member member : cluster.balancers()) {
      if (member.reachable() && state(member.name(), set).isEmpty()) {
        all.add(
            WarningCatalogue.DATA_DIFFER.with(
                member.name() + " does not have dataset " + set + " in data.sets",
                WarningField.MEMBER.is(member.name())));
      } else if (member.reachable()
          && !member.self()
          && state(member.name(), set).filter(Notice.State::failing).isPresent()) {
        all.add(
            WarningCatalogue.DATA_BEHIND.with(
                "dataset "
                    + set
                    + ": replication is failing on "
                    + member.name()
                    + ". Run ssyncdctl status on that member to see the cause",
                WarningField.MEMBER.is(member.name())));
      }
    }
    Catalogue catalogue = cluster.catalogue(set);
    if (catalogue == null) {
      all.add(
          WarningCatalogue.DATA_NOT_STARTED.with(
              "dataset " + set + " has not been started, so none of its data is replicated"));
      return all;
    }
    if (!isServing(set)) {
      all.add(
          WarningCatalogue.DATA_NOT_LIVE.with(
              "dataset "
                  + set
                  + " is not live (writable) on the leader. It was last live on "
                  + catalogue.live()));
    }
    copies(set, catalogue).forEach(copy -> all.addAll(ofCopy(set, catalogue, copy)));
    return all;
  }

  private List<Warning> ofCopy(String set, Catalogue catalogue, DatasetStatus.Copy copy) {
    Duration age = copy.age();
    Catalogue.Copy known = catalogue.copies().get(copy.member());
    if (age == null || known == null) {
      return List.of(
          WarningCatalogue.DATA_BEHIND.with(
              "dataset " + set + ": " + copy.member() + " has no complete replica",
              WarningField.MEMBER.is(copy.member())));
    }
    List<Warning> all = new ArrayList<>();
    if (age.compareTo(cluster.config.every().multipliedBy(3).plusMinutes(1)) > 0) {
      all.add(
          WarningCatalogue.DATA_BEHIND.with(
              "dataset "
                  + set
                  + ": the replica on "
                  + copy.member()
                  + " is "
                  + age.toMinutes()
                  + " min old",
              WarningField.MEMBER.is(copy.member())));
    }
    Duration left = cluster.config.away().minus(since(known.seenMs()));
    if (!copy.reachable() && left.compareTo(NOTICE) < 0 && !facts(set).bookmarks()) {
      all.add(
          WarningCatalogue.DATA_AWAY.with(
              "dataset "
                  + set
                  + ": "
                  + copy.member()
                  + " is unreachable and may need a full copy "
                  + (left.isNegative()
                      ? "when it returns"
                      : "unless it returns within " + left.toMinutes() + " min"),
              WarningField.MEMBER.is(copy.member())));
    }
    return all;
  }

  private List<Warning> ofThisHost(String set) {
    List<Warning> all = new ArrayList<>();
    Optional.ofNullable(loops.get(set))
        .map(SetLoop::failure)
        .ifPresent(failure -> all.add(warning(set, failure)));
    DataDriver.Facts facts = facts(set);
    if (!facts.aside().isEmpty()) {
      all.add(
          WarningCatalogue.DATA_ASIDE.with(
              "dataset "
                  + set
                  + ": this member kept copies of local data that may be missing from the leader's"
                  + " dataset. The preserved copies are in data.sets."
                  + set
                  + ".copies: "
                  + String.join(", ", facts.aside())));
    }
    if (!facts.unreplicated().isEmpty()) {
      all.add(
          WarningCatalogue.DATA_NESTED.with(
              "dataset "
                  + set
                  + ": these nested subvolumes or mounts are not replicated: "
                  + some(facts.unreplicated())));
    }
    Catalogue catalogue = cluster.catalogue(set);
    if (catalogue != null && !catalogue.live().equals(cluster.self)) {
      if (!facts.strays().isEmpty()) {
        all.add(
            WarningCatalogue.DATA_STRAY.with(
                "dataset "
                    + set
                    + ": this standby has local files at "
                    + some(facts.strays())
                    + ". They are not replicated, and if this member takes over, ssyncd will move"
                    + " them out of the way into a preserved copy."));
      }
      if (!facts.obstacles().isEmpty()) {
        all.add(
            WarningCatalogue.DATA_FAILED.with(
                "dataset "
                    + set
                    + " would fail to go live (become writable) on this member: "
                    + some(facts.obstacles())));
      }
    }
    return all;
  }

  private static String some(List<String> all) {
    int shown = Math.min(all.size(), MAX_NAMED);
    return String.join(", ", all.subList(0, shown))
        + (shown < all.size() ? " and " + (all.size() - shown) + " more" : "");
  }

  private static Warning warning(String set, Exception failure) {
    String text = "dataset " + set + ": " + failure.getMessage();
    return switch (DataException.reasonOf(failure)) {
      case FULL -> WarningCatalogue.DATA_FULL.with(text);
      case BUSY -> WarningCatalogue.DATA_BUSY.with(text);
      default -> WarningCatalogue.DATA_FAILED.with(text);
    };
  }

  private DataDriver.Facts facts(String set) {
    return Optional.ofNullable(loops.get(set)).map(SetLoop::facts).orElse(DataDriver.Facts.UNKNOWN);
  }

  private Optional<Notice.State> state(String member, String set) {
    return member.equals(cluster.self)
        ? Optional.ofNullable(loops.get(set)).map(SetLoop::state)
        : cluster.notice(member).map(notice -> notice.sets().get(set));
  }

  private static Duration since(long ms) {
    return Duration.ofMillis(Math.max(0, System.currentTimeMillis() - ms));
  }
}
