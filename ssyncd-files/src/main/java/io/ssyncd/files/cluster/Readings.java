package io.ssyncd.files.cluster;

import io.ssyncd.log.LogUnavailableException;
import io.ssyncd.node.ClusterLink;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;

/** Makes members read all files of a file set again, and waits for them asynchronously. */
final class Readings {
  private static final Duration MOST = Duration.ofMinutes(2);

  private final HostSets sets;
  private final LocalSet local;

  Readings(HostSets sets, LocalSet local) {
    this.sets = sets;
    this.local = local;
  }

  /**
   * Returns a future that completes when all given members have rescanned their files. Skips
   * members that are unreachable or lack the file set.
   */
  CompletableFuture<Void> read(List<ClusterLink.Member> members) {
    return CompletableFuture.allOf(
        members.stream()
            .filter(ClusterLink.Member::reachable)
            .filter(member -> sets.peers().state(member, local.name()) != null)
            .map(
                member ->
                    begin(member)
                        .thenCompose(
                            atMs -> await(member, atMs, System.nanoTime() + MOST.toNanos())))
            .toArray(CompletableFuture[]::new));
  }

  /**
   * Starts a rescan on a member, and returns the start time in milliseconds by that member's clock.
   */
  private CompletableFuture<Long> begin(ClusterLink.Member member) {
    byte[] question = Question.verify(local.name()).encode().toArray();
    CompletableFuture<byte[]> answer =
        member.self()
            ? sets.answers().answer(member.name(), question)
            : sets.shared().link().ask(member.name(), Question.verify(local.name()).encode());
    return answer.thenApply(bytes -> ByteBuffer.wrap(bytes).getLong());
  }

  private CompletableFuture<Void> await(ClusterLink.Member member, long atMs, long untilNanos) {
    MemberState state = sets.peers().state(member, local.name());
    if (state != null && state.readMs() >= atMs) {
      return CompletableFuture.completedFuture(null);
    }
    if (System.nanoTime() - untilNanos > 0) {
      return CompletableFuture.failedFuture(
          new LogUnavailableException(
              member.name()
                  + " did not finish reading its files within "
                  + MOST.toSeconds()
                  + " s"));
    }
    sets.peers().pollAll();
    long pause = sets.shared().tuning().tick().toMillis();
    return CompletableFuture.runAsync(
            () -> {}, CompletableFuture.delayedExecutor(pause, TimeUnit.MILLISECONDS))
        .thenCompose(passed -> await(member, atMs, untilNanos));
  }
}
