package io.ssyncd.files.cluster;

import io.ssyncd.files.Hash;
import io.ssyncd.files.LocalTree;
import io.ssyncd.files.Manifest;
import io.ssyncd.files.ManifestCodec;
import io.ssyncd.files.RefusedException;
import io.ssyncd.files.RefusedException.Reason;
import io.ssyncd.files.SetVersion;
import io.ssyncd.files.SetVersion.State;
import io.ssyncd.log.Committed;
import io.ssyncd.log.LogUnavailableException;
import io.ssyncd.log.Outcome;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/** Has what is on this host become a version of its set. On the set's thread. */
final class Publishing {
  private final LocalTree tree;
  private final String name;
  private final Shared shared;
  private final Proposals proposals;
  private final OwnVersions ownVersions;
  private final Executor onSet;
  private final Supplier<String> objection;
  private final Map<CompletableFuture<SetVersion>, Awaited> awaited = new HashMap<>();
  private final List<Waiting> waiting = new ArrayList<>();
  private int proposed;

  /** A version that somebody on this host waits for, since when. */
  private record Awaited(long number, long sinceNanos) {}

  /** A request that begins anew after the version that was on its way. */
  private record Waiting(long after, Runnable again, CompletableFuture<SetVersion> done) {}

  /** Makes a tree ready for others. */
  @FunctionalInterface
  private interface Collecting {
    Manifest after(Manifest before) throws IOException, RefusedException;
  }

  /**
   * Runs what comes later by {@code onSet}.
   *
   * @param objection why nobody may publish now; empty if everybody may
   */
  Publishing(
      LocalTree tree,
      Shared shared,
      Proposals proposals,
      OwnVersions ownVersions,
      Supplier<String> objection,
      Executor onSet) {
    this.tree = tree;
    this.name = tree.set().name();
    this.shared = shared;
    this.proposals = proposals;
    this.ownVersions = ownVersions;
    this.onSet = onSet;
    this.objection = objection;
  }

  /** See {@link io.ssyncd.files.FileSets#publish}. */
  void publish(
      Optional<Path> from,
      String note,
      boolean dryRun,
      boolean force,
      CompletableFuture<SetVersion> done) {
    Collecting collecting =
        before ->
            from.isPresent()
                ? tree.collect(from.get(), before, force)
                : tree.collect(before, force);
    ProposalSource source =
        from.isEmpty() ? ProposalSource.LIVE_DIRECTORY : ProposalSource.IMPORTED;
    publish(collecting, source, new Options(note, dryRun), done);
  }

  /** The same of the edits that the last scan found. */
  void publishScanned(CompletableFuture<SetVersion> done) {
    publish(tree::collectScanned, ProposalSource.LIVE_DIRECTORY, Options.install(""), done);
  }

  private void publish(
      Collecting collecting,
      ProposalSource source,
      Options options,
      CompletableFuture<SetVersion> done) {
    Runnable again = () -> publish(collecting, source, options, done);
    try {
      Versions now = open(again, done);
      if (now == null) {
        return;
      }
      SetVersion current = now.current();
      Contents contents = shared.contents();
      Contents.Named held =
          current == null
              ? null
              : shared.fetch().manifest(name, current.manifest(), current.author());
      Manifest before = held == null ? Manifest.EMPTY : held.manifest();
      Hash manifest = contents.keep(name, "published", () -> collecting.after(before));
      if (current != null
          && held != null
          && !options.dryRun()
          && held.digest().equals(contents.load(manifest).digest())
          && (source == ProposalSource.LIVE_DIRECTORY
              || held.digest().equals(ManifestCodec.digest(tree.read())))) {
        done.complete(current);
      } else {
        ownVersions.proposing(now.newest(), manifest, source);
        proposals.add(now.newest(), manifest, source);
        propose(now, manifest, options, again, done);
      }
    } catch (RefusedException e) {
      refused(e, done);
    } catch (IOException | RuntimeException e) {
      done.completeExceptionally(e);
    }
  }

  /** See {@link io.ssyncd.files.FileSets#restore}. */
  void restore(long number, CompletableFuture<SetVersion> done) {
    Runnable again = () -> restore(number, done);
    try {
      Versions now = open(again, done);
      if (now == null) {
        return;
      }
      SetVersion old = number == 0 ? beforeCurrent(now) : now.of(number);
      if (old == null) {
        throw new IllegalArgumentException(
            number == 0
                ? "there is no earlier version to restore"
                : "version "
                    + number
                    + " is not in the history. Run ssyncdctl files history to list the versions");
      }
      // Others will ask this host first.
      shared
          .contents()
          .adding(
              () -> {
                Contents.Named named = shared.fetch().manifest(name, old.manifest(), old.author());
                shared
                    .fetch()
                    .bring(name, old.manifest(), named.contents(), old.author(), left -> {});
                return named;
              });
      ownVersions.proposing(now.newest(), old.manifest(), ProposalSource.IMPORTED);
      proposals.add(now.newest(), old.manifest(), ProposalSource.IMPORTED);
      propose(
          now,
          old.manifest(),
          Options.install("restored from version " + old.number()),
          again,
          done);
    } catch (RefusedException e) {
      refused(e, done);
    } catch (IOException | RuntimeException e) {
      done.completeExceptionally(e);
    }
  }

  private void refused(RefusedException why, CompletableFuture<SetVersion> done) {
    shared.counters().refused(why.reason());
    done.completeExceptionally(why);
  }

  private static @Nullable SetVersion beforeCurrent(Versions now) {
    SetVersion before = null;
    for (SetVersion each : now.all()) {
      if (each.state() == State.PROVEN && each.number() < now.currentNumber()) {
        before = each;
      }
    }
    return before;
  }

  /**
   * The versions, if this host may add one: only who has held the cluster's can mean to change it,
   * so that a new or emptied host empties no other.
   *
   * @param again is run later if one is on its way that is this host's own, or that it holds
   *     already: null is returned then
   */
  private @Nullable Versions open(Runnable again, CompletableFuture<SetVersion> done)
      throws RefusedException {
    Versions now = shared.table().of(name);
    SetVersion open = now.open();
    if (open != null) {
      yieldTo(open, again, done);
      return null;
    }
    String why = objection.get();
    if (!why.isEmpty()) {
      throw new RefusedException(Reason.CONFLICT, why);
    }
    if (now.currentNumber() != 0 && !hasHeld(now)) {
      throw new RefusedException(
          Reason.CONFLICT,
          "this member has not applied the current version ("
              + now.currentNumber()
              + ") yet, so it cannot publish");
    }
    return now;
  }

  /**
   * Whether this host holds the current version, or one that came after it and was taken back: the
   * way back may be barred, if a new service refuses its old configuration.
   */
  private boolean hasHeld(Versions now) {
    SetVersion live = now.of(tree.live());
    return now.currentNumber() == tree.live()
        || live != null && live.state() == State.BACK && live.base() == now.currentNumber();
  }

  /** For good to a version that this host had not seen; after any other it is this one's turn. */
  private void yieldTo(SetVersion first, Runnable again, CompletableFuture<SetVersion> done)
      throws RefusedException {
    if (!first.author().equals(shared.self()) && first.number() != tree.live()) {
      throw new RefusedException(
          Reason.CONFLICT,
          first.author()
              + " published version "
              + first.number()
              + " first. Try again after that version is installed");
    }
    waiting.add(new Waiting(first.number(), again, done));
  }

  private void propose(
      Versions now,
      Hash manifest,
      Options options,
      Runnable again,
      CompletableFuture<SetVersion> done) {
    long sinceNanos = System.nanoTime();
    proposed++;
    Step.Stage step =
        new Step.Stage(
            name,
            now.newest(),
            manifest,
            shared.self(),
            options.note(),
            tree.set().keep(),
            options.dryRun());
    var unused =
        shared
            .link()
            .propose(step.encode())
            .whenComplete(
                (committed, error) ->
                    onSet.execute(() -> proposed(step, committed, error, sinceNanos, again, done)));
  }

  private void proposed(
      Step.Stage step,
      @Nullable Committed committed,
      @Nullable Throwable error,
      long sinceNanos,
      Runnable again,
      CompletableFuture<SetVersion> done) {
    proposed--;
    SetVersion next = shared.table().of(name).following(step.after());
    if (committed == null) {
      done.completeExceptionally(Shared.cause(error));
    } else if (next == null) {
      done.completeExceptionally(
          new RefusedException(
              Reason.BOUND,
              "the cluster has reached its limit of " + VersionTable.MOST_SETS + " file sets"));
    } else if (committed.outcome() == Outcome.CONFLICT) {
      try {
        yieldTo(next, again, done);
      } catch (RefusedException e) {
        refused(e, done);
      }
    } else {
      awaited.put(done, new Awaited(next.number(), sinceNanos));
    }
  }

  /** Tells those who wait what became of their versions. */
  void tell() {
    Versions now = shared.table().of(name);
    Map.copyOf(awaited).forEach((done, its) -> tell(now.of(its.number()), its, done));
    if (now.open() == null && now.currentNumber() == tree.live()) {
      List<Waiting> ready = List.copyOf(waiting);
      waiting.clear();
      ready.forEach(next -> begin(next, now.of(next.after())));
    }
    if (isIdle()) {
      shared.contents().unpin(name, "published"); // a version names it, or none will
    }
  }

  /** A roll-back of the previous version may have displaced the edits that were to be published. */
  private void begin(Waiting next, @Nullable SetVersion before) {
    if (before != null && before.state() == State.BACK) {
      refused(
          new RefusedException(
              Reason.CONFLICT,
              "version "
                  + before.number()
                  + " was rolled back, and local edits made on top of that version were saved as"
                  + " conflict copies. Cause of the rollback: "
                  + before.why()),
          next.done());
    } else {
      next.again().run();
    }
  }

  private void tell(@Nullable SetVersion version, Awaited its, CompletableFuture<SetVersion> done) {
    if (version == null) {
      awaited.remove(done);
      done.completeExceptionally(
          new LogUnavailableException(
              "the outcome of version "
                  + its.number()
                  + " is unknown, because the version is no longer in the history"));
    } else if (version.state() != State.STAGED && version.state() != State.LIVE) {
      awaited.remove(done);
      if (version.state() == State.PROVEN) {
        shared.counters().add("published", 1);
        shared.counters().add("publish_ms", (System.nanoTime() - its.sinceNanos()) / 1_000_000);
      }
      done.complete(version);
    }
  }

  /** Whether nobody waits for anything. */
  boolean isIdle() {
    return proposed == 0 && awaited.isEmpty() && waiting.isEmpty();
  }

  /**
   * The options of one proposal.
   *
   * @param dryRun whether the members only check the version and never install it
   */
  private record Options(String note, boolean dryRun) {
    static Options install(String note) {
      return new Options(note, /* dryRun= */ false);
    }
  }
}
