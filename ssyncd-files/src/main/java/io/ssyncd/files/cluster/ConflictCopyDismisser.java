package io.ssyncd.files.cluster;

import io.ssyncd.files.ConflictDismissalResult;
import io.ssyncd.node.ClusterLink;
import io.ssyncd.session.Bytes;
import java.nio.ByteBuffer;
import java.util.List;
import java.util.concurrent.CompletableFuture;

/**
 * Clears the warning about a file set's conflict copies (backups of overwritten local edits) on
 * every member that reports such copies. No quorum is needed.
 */
final class ConflictCopyDismisser {
  private ConflictCopyDismisser() {}

  static CompletableFuture<List<ConflictDismissalResult>> dismissOnAllMembers(
      LocalFileSets sets, String set) {
    if (!sets.peerStates().setNames().contains(set)) {
      throw new IllegalArgumentException("no member has a file set named " + set);
    }
    // Refresh the members' states first, because the dismiss request is sent only to members that
    // report conflict copies.
    return sets.peerStates()
        .fetchStatesFromReachableBalancers()
        .thenCompose(refreshed -> dismissCopiesClusterWide(sets, set))
        .thenCompose(
            results ->
                sets.peerStates()
                    .fetchStatesFromReachableBalancers()
                    .thenApply(refreshed -> results));
  }

  private static CompletableFuture<List<ConflictDismissalResult>> dismissCopiesClusterWide(
      LocalFileSets sets, String set) {
    List<CompletableFuture<ConflictDismissalResult>> results =
        sets.sharedDependencies().link().members().stream()
            .filter(member -> conflictCopyCountReportedBy(sets, member, set) > 0)
            .map(member -> dismissOnMember(sets, member, set))
            .toList();
    return CompletableFuture.allOf(results.toArray(CompletableFuture[]::new))
        .thenApply(done -> results.stream().map(CompletableFuture::join).toList());
  }

  private static int conflictCopyCountReportedBy(
      LocalFileSets sets, ClusterLink.Member member, String set) {
    FileSetMemberState state = sets.peerStates().stateOf(member, set);
    return state == null ? 0 : state.conflictCopies().count();
  }

  private static CompletableFuture<ConflictDismissalResult> dismissOnMember(
      LocalFileSets sets, ClusterLink.Member member, String set) {
    int reported = conflictCopyCountReportedBy(sets, member, set);
    Bytes request = FileSetPeerRequest.createDismissConflictCopiesRequest(set).encode();
    CompletableFuture<byte[]> response =
        member.self()
            ? sets.requestHandler().handle(member.name(), request.toArray())
            : sets.sharedDependencies().link().ask(member.name(), request);
    return response
        .thenApply(
            bytes ->
                new ConflictDismissalResult(member.name(), ByteBuffer.wrap(bytes).getInt(), null))
        .exceptionally(
            error ->
                new ConflictDismissalResult(
                    member.name(),
                    reported,
                    SharedFileSetDependencies.remoteErrorMessage(member.name(), error)));
  }
}
