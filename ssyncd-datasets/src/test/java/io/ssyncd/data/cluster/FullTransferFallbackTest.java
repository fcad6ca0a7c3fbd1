package io.ssyncd.data.cluster;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.ssyncd.data.DatasetException;
import io.ssyncd.data.DatasetException.FailureReason;
import io.ssyncd.data.GenerationName;
import io.ssyncd.data.SnapshotOffer;
import io.ssyncd.data.cluster.FullTransferFallback.StartingPoint;
import java.io.IOException;
import java.io.OutputStream;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;

class FullTransferFallbackTest {
  private static final SnapshotOffer OFFER =
      new SnapshotOffer() {
        @Override
        public List<DatasetOrSubvolume> offeredDatasetsOrSubvolumes() {
          return List.of(new DatasetOrSubvolume("", "new", List.of("old"), Map.of()));
        }

        @Override
        public void writeSendStream(StreamRequest request, OutputStream to) {}
      };

  private final FullTransferFallback fallback = new FullTransferFallback("www");
  private final List<String> attempts = new ArrayList<>();
  private StartingPoint from = new StartingPoint(7, new GenerationName(7, 1));

  private void recordAttempt(SnapshotOffer offer) {
    attempts.add(
        offer.offeredDatasetsOrSubvolumes().get(0).canUpdateIncrementallyFrom("old")
            ? "incremental"
            : "full");
  }

  private void pullWithFailure(int times, IOException failure) {
    for (int i = 0; i < times; i++) {
      assertThatThrownBy(
              () ->
                  fallback.pullIncrementalOrFullCopy(
                      from,
                      OFFER,
                      offer -> {
                        recordAttempt(offer);
                        throw failure;
                      }))
          .isSameAs(failure);
    }
  }

  @Test
  void triesFullCopyOnceAfterTwoFailedIncrementalTransfers() {
    pullWithFailure(4, new DatasetException(FailureReason.FAILED, "Operation not permitted"));

    assertThat(attempts).containsExactly("incremental", "incremental", "full", "incremental");
  }

  @Test
  void forgetsFailuresWhenTheReplicaWasUpdatedInAnotherWay() throws IOException {
    pullWithFailure(2, new DatasetException(FailureReason.FAILED, "Input/output error"));

    fallback.pullIncrementalOrFullCopy(
        new StartingPoint(7, new GenerationName(7, 2)), OFFER, this::recordAttempt);

    assertThat(attempts).containsExactly("incremental", "incremental", "incremental");
  }

  @Test
  void countsFailuresAgainUnderANewLeader() {
    DatasetException failure = new DatasetException(FailureReason.FAILED, "Input/output error");
    pullWithFailure(2, failure);

    from = new StartingPoint(9, from.held());
    pullWithFailure(3, failure);

    assertThat(attempts)
        .containsExactly("incremental", "incremental", "incremental", "incremental", "full");
  }

  @Test
  void transientFailuresDoNotTriggerFullCopy() throws IOException {
    pullWithFailure(3, new IOException("Connection reset"));
    pullWithFailure(3, new DatasetException(FailureReason.FULL, "No space left on device"));
    pullWithFailure(1, new DatasetException(FailureReason.FAILED, "once"));
    fallback.pullIncrementalOrFullCopy(from, OFFER, this::recordAttempt);
    pullWithFailure(2, new DatasetException(FailureReason.FAILED, "twice"));

    assertThat(attempts).containsOnly("incremental");
  }
}
