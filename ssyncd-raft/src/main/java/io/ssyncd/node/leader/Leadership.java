package io.ssyncd.node.leader;

import io.ssyncd.node.handover.VerifiedHandovers;
import io.ssyncd.node.internal.LeadershipTransferDecision;
import io.ssyncd.node.policy.Decision;
import io.ssyncd.node.policy.Facts;
import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.Nullable;

/** Offers planned handovers and the leadership policy's latest decision. Thread-safe. */
public interface Leadership {
  /** Transfers leadership to the named member, or to the best successor if the name is null. */
  CompletableFuture<Void> transferTo(@Nullable String member);

  LeadershipTransferDecision checkTransfer(@Nullable String member);

  VerifiedHandovers verifiedHandovers();

  Decision lastDecision();

  Facts.Local localFacts();
}
