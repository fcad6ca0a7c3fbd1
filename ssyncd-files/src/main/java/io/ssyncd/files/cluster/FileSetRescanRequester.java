package io.ssyncd.files.cluster;

import io.ssyncd.log.LogUnavailableException;
import io.ssyncd.node.ClusterLink;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;

/** Makes members read all files of a file set again, and waits for them asynchronously. */
final class FileSetRescanRequester {
  private static final Duration TIMEOUT = Duration.ofMinutes(2);

  private final LocalFileSets sets;
  private final FileSetWorker worker;

  FileSetRescanRequester(LocalFileSets sets, FileSetWorker worker) {
    this.sets = sets;
    this.worker = worker;
  }

  /**
   * Returns a future that completes when all given members have rescanned their files. Skips
   * members that are unreachable or lack the file set.
   */
  CompletableFuture<Void> rescanFilesOnMembers(List<ClusterLink.Member> members) {
    return CompletableFuture.allOf(
        members.stream()
            .filter(ClusterLink.Member::reachable)
            .filter(member -> sets.peerStates().stateOf(member, worker.name()) != null)
            .map(
                member ->
                    requestRescan(member)
                        .thenCompose(
                            atMs ->
                                pollUntilRescanned(
                                    member, atMs, System.nanoTime() + TIMEOUT.toNanos())))
            .toArray(CompletableFuture[]::new));
  }

  /**
   * Starts a rescan on a member, and returns the start time in milliseconds by that member's clock.
   */
  private CompletableFuture<Long> requestRescan(ClusterLink.Member member) {
    byte[] request = FileSetPeerRequest.createRescanRequest(worker.name()).encode().toArray();
    CompletableFuture<byte[]> response =
        member.self()
            ? sets.requestHandler().handle(member.name(), request)
            : sets.sharedDependencies()
                .link()
                .ask(member.name(), FileSetPeerRequest.createRescanRequest(worker.name()).encode());
    return response.thenApply(bytes -> ByteBuffer.wrap(bytes).getLong());
  }

  private CompletableFuture<Void> pollUntilRescanned(
      ClusterLink.Member member, long rescanStartMs, long deadlineNanos) {
    FileSetMemberState state = sets.peerStates().stateOf(member, worker.name());
    if (state != null && state.lastScanMs() >= rescanStartMs) {
      return CompletableFuture.completedFuture(null);
    }
    if (System.nanoTime() - deadlineNanos > 0) {
      return CompletableFuture.failedFuture(
          new LogUnavailableException(
              member.name()
                  + " did not finish reading its files within "
                  + TIMEOUT.toSeconds()
                  + " s"));
    }
    sets.peerStates().pollAllReachableBalancers();
    long pause = sets.sharedDependencies().timings().rolloutPollInterval().toMillis();
    return CompletableFuture.runAsync(
            () -> {}, CompletableFuture.delayedExecutor(pause, TimeUnit.MILLISECONDS))
        .thenCompose(passed -> pollUntilRescanned(member, rescanStartMs, deadlineNanos));
  }
}
