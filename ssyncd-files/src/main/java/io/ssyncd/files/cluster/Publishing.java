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

/** Publishes files of this member as a new version of a file set. Runs on the file set's thread. */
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

  /** A committed version whose outcome a local caller awaits, and the time of its proposal. */
  private record Awaited(long number, long sinceNanos) {}

  /** A publish request that is retried once the version in progress has finished. */
  private record Waiting(long after, Runnable again, CompletableFuture<SetVersion> done) {}

  /**
   * Stores a directory's contents so that other members can fetch them, and returns the directory's
   * manifest.
   */
  @FunctionalInterface
  private interface Collecting {
    Manifest after(Manifest before) throws IOException, RefusedException;
  }

  /**
   * Creates the publisher.
   *
   * @param objection supplies the reason why publishing is blocked, or an empty string if it is
   *     allowed
   * @param onSet runs callbacks on the file set's thread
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

  /** Publishes the edits that the last scan of the live directory found. */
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
      // Fetch the contents now, because the other members will request them from this member first.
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
   * Returns the version history if this member may publish now. A member must have applied the
   * current version first, so that a new or emptied host cannot empty the others.
   *
   * @param again run later if the version in progress was proposed by this member or is already
   *     installed here; null is returned in that case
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
   * Returns whether this member has the current version installed, or a successor that was rolled
   * back. The rollback itself may be impossible, for example if an upgraded service rejects its old
   * configuration.
   */
  private boolean hasHeld(Versions now) {
    SetVersion live = now.of(tree.live());
    return now.currentNumber() == tree.live()
        || live != null && live.state() == State.BACK && live.base() == now.currentNumber();
  }

  /**
   * Defers a request until the version in progress has finished. Rejects the request instead if
   * that version comes from another member and is not installed here.
   */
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

  /**
   * Completes the publish requests whose versions have reached a final state, and resumes deferred
   * requests.
   */
  void tell() {
    Versions now = shared.table().of(name);
    Map.copyOf(awaited).forEach((done, its) -> tell(now.of(its.number()), its, done));
    if (now.open() == null && now.currentNumber() == tree.live()) {
      List<Waiting> ready = List.copyOf(waiting);
      waiting.clear();
      ready.forEach(next -> begin(next, now.of(next.after())));
    }
    if (isIdle()) {
      shared
          .contents()
          .unpin(
              name,
              "published"); // The contents are now either referenced by a version or no longer
                            // needed.
    }
  }

  /**
   * Resumes a deferred request. Rejects it if the preceding version was rolled back, because the
   * rollback may have removed the edits to be published.
   */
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

  /** Returns whether no publish request is pending. */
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
