package io.ssyncd.files.cluster;

import io.ssyncd.files.Dismissal;
import io.ssyncd.files.FileSet;
import io.ssyncd.files.FileSets;
import io.ssyncd.files.Hash;
import io.ssyncd.files.Manifest;
import io.ssyncd.files.RefusedException;
import io.ssyncd.files.SetStatus;
import io.ssyncd.files.SetVersion;
import io.ssyncd.files.Withheld;
import io.ssyncd.node.ClusterLink;
import io.ssyncd.node.Warning;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/**
 * Implements the operator commands for this member's file sets, such as status, publish and
 * restore.
 */
abstract class OperatorSets implements FileSets {
  /** Returns this member's file sets, or null before replication has started. */
  abstract @Nullable HostSets host();

  /**
   * Returns this member's file sets.
   *
   * @throws IllegalStateException if replication has not started
   */
  final HostSets started() {
    HostSets now = host();
    if (now == null) {
      throw new IllegalStateException("file set replication has not started yet");
    }
    return now;
  }

  private Shared shared() {
    return started().shared();
  }

  private LocalSet find(String set) {
    LocalSet found = started().find(set);
    if (found == null) {
      throw new IllegalArgumentException("this member has no file set named " + set);
    }
    return found;
  }

  @Override
  public List<SetStatus> status() {
    HostSets now = host();
    return now == null ? List.of() : now.all().values().stream().map(this::status).toList();
  }

  private SetStatus status(LocalSet local) {
    FileSet set = local.tree().set();
    Versions versions = shared().table().of(set.name());
    long current = versions.currentNumber();
    List<SetStatus.MemberTree> members =
        Peers.members(shared().link(), set).stream()
            .map(member -> tree(member, started().peers().state(member, set.name()), current))
            .toList();
    return new SetStatus(set, versions.current(), versions.open(), members);
  }

  private static SetStatus.MemberTree tree(
      ClusterLink.Member member, @Nullable MemberState its, long current) {
    if (its == null) {
      return SetStatus.MemberTree.unreported(member.name(), member.reachable());
    }
    boolean holds = its.whole() && its.live() == current;
    boolean equal = holds && its.reloaded().is(current, Progress.State.READY);
    String text = its.text();
    if (!equal && text.isEmpty()) {
      text =
          holds
              ? "the service has not reloaded the file set's current version yet"
              : its.live() == current && current != 0
                  ? "the files have unpublished edits"
                  : current == 0
                      ? "no version has been published yet"
                      : "the file set's current version has not been applied yet";
    }
    return new SetStatus.MemberTree(
        member.name(), member.reachable(), its.live(), its.digest(), equal, its.readMs(), text);
  }

  @Override
  public CompletableFuture<SetStatus> verify(String set) {
    LocalSet local = find(set);
    return new Readings(started(), local)
        .read(Peers.members(shared().link(), local.tree().set()))
        .thenApply(done -> status(local));
  }

  @Override
  public List<SetVersion> history(String set) {
    List<SetVersion> all = new ArrayList<>(shared().table().of(find(set).name()).all());
    Collections.reverse(all);
    return Collections.unmodifiableList(all);
  }

  @Override
  public CompletableFuture<SetVersion> publish(
      String set, Optional<Path> from, String note, boolean dryRun, boolean force) {
    if (note.length() > Step.MAX_TEXT) {
      throw new IllegalArgumentException(
          "the note has " + note.length() + " characters, but the limit is " + Step.MAX_TEXT);
    }
    LocalSet local = find(set);
    String why = dryRun ? Step.cut(note.isEmpty() ? "dry run" : "dry run: " + note) : note;
    CompletableFuture<SetVersion> done =
        byHand(local, result -> local.publishing().publish(from, why, dryRun, force, result));
    return from.isPresent()
        ? done
        : done.thenCompose(version -> failIfIncomplete(version, local.tree().omitted(), dryRun));
  }

  /**
   * Fails the request if some files were left out of the version, because scripts take success to
   * mean that every file is live.
   */
  private static CompletableFuture<SetVersion> failIfIncomplete(
      SetVersion version, List<Withheld> omitted, boolean dryRun) {
    boolean accepted =
        dryRun
            ? Objects.toString(version.why(), "").isEmpty()
            : version.state() == SetVersion.State.PROVEN;
    if (omitted.isEmpty() || !accepted) {
      return CompletableFuture.completedFuture(version);
    }
    String outcome =
        dryRun ? "a new version would be installed" : "version " + version.number() + " is live";
    return CompletableFuture.failedFuture(
        Withheld.refusal(outcome + ", but without some files: ", omitted));
  }

  @Override
  public CompletableFuture<SetVersion> restore(String set, long version) {
    LocalSet local = find(set);
    return byHand(local, done -> local.publishing().restore(version, done));
  }

  @Override
  public CompletableFuture<SetVersion> restoreLastKnown(String set) {
    LocalSet local = find(set);
    return on(local, local::lastKnown);
  }

  @Override
  public CompletableFuture<List<Dismissal>> dismiss(String set) {
    return Dismissals.run(started(), set);
  }

  @Override
  public SortedMap<String, Integer> displaced() {
    return bySet(set -> set.state().displaced().count());
  }

  @Override
  public SortedMap<String, List<Withheld>> withheld() {
    return bySet(set -> set.tree().withheld());
  }

  private <T> SortedMap<String, T> bySet(Function<LocalSet, T> value) {
    SortedMap<String, T> values = new TreeMap<>();
    HostSets now = host();
    if (now != null) {
      now.all().forEach((name, set) -> values.put(name, value.apply(set)));
    }
    return values;
  }

  private CompletableFuture<SetVersion> byHand(
      LocalSet local, Consumer<CompletableFuture<SetVersion>> what) {
    CompletableFuture<SetVersion> done = new CompletableFuture<>();
    request(local, done, () -> what.accept(done));
    return done;
  }

  private static <T> CompletableFuture<T> on(LocalSet local, Callable<T> what) {
    CompletableFuture<T> done = new CompletableFuture<>();
    request(
        local,
        done,
        () -> {
          try {
            done.complete(what.call());
          } catch (Exception e) {
            done.completeExceptionally(e);
          }
        });
    return done;
  }

  private static void request(LocalSet local, CompletableFuture<?> done, Runnable task) {
    if (!local.request(task)) {
      done.completeExceptionally(
          new RefusedException(
              RefusedException.Reason.BUSY,
              "too many requests are pending for this file set. Try again later"));
    }
  }

  @Override
  public CompletableFuture<Manifest> manifest(String set, String of) {
    LocalSet local = find(set);
    if (of.isEmpty()) {
      return on(local, () -> local.tree().read());
    }
    Optional<ClusterLink.Member> member =
        Peers.members(shared().link(), local.tree().set()).stream()
            .filter(each -> each.name().equals(of))
            .findFirst();
    if (member.isPresent()) {
      return new Readings(started(), local)
          .read(List.of(member.get()))
          .thenCompose(done -> on(local, () -> read(set, member.get())));
    }
    SetVersion version =
        of.matches("[0-9]{1,18}") ? shared().table().of(set).of(Long.parseLong(of)) : null;
    if (version == null) {
      throw new IllegalArgumentException(
          of + " is neither a version nor a member of file set " + set);
    }
    return on(
        local,
        () -> shared().fetch().manifest(set, version.manifest(), version.author()).manifest());
  }

  private Manifest read(String set, ClusterLink.Member member) throws IOException {
    MemberState state = started().peers().state(member, set);
    if (state == null || state.read() == null) {
      String why = state == null ? "" : state.text();
      throw new IOException(
          member.name() + ": " + (why.isEmpty() ? "the member is unreachable" : why));
    }
    return shared().fetch().manifest(set, state.read(), member.name()).manifest();
  }

  @Override
  public byte[] read(String set, Hash hash, int most) throws IOException {
    LocalSet local = find(set);
    for (SetVersion version : history(set)) {
      Hash manifest = version.manifest();
      if (shared().contents().blobs().has(manifest)
          && shared().contents().names(set, manifest, List.of(hash))) {
        shared().fetch().bring(local.name(), manifest, List.of(hash), version.author(), left -> {});
        return shared().contents().blobs().read(hash, 0, most);
      }
    }
    throw new IOException("no version of file set " + set + " contains a file with hash " + hash);
  }

  @Override
  public List<Warning> warnings() {
    HostSets now = host();
    if (now == null) {
      return List.of();
    }
    List<Warning> all = new ArrayList<>();
    now.all().values().forEach(set -> all.addAll(Warnings.of(now, set)));
    now.peers().setNames().forEach(set -> all.addAll(Warnings.onEveryMember(now, set)));
    return all;
  }

  @Override
  public SortedMap<String, Long> counters() {
    HostSets now = host();
    if (now == null) {
      return Collections.emptySortedMap();
    }
    SortedMap<String, Long> all = new TreeMap<>(now.shared().counters().all());
    long overflows = now.all().values().stream().mapToLong(set -> set.tree().overflows()).sum();
    all.put("overflows", overflows);
    return all;
  }

  @Override
  public void exchange(FileSet set) {
    LocalSet unused = find(set.name());
    started().exchange(set);
  }
}
