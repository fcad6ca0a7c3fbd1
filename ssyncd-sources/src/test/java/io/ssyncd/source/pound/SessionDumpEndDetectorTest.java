package io.ssyncd.source.pound;

import static org.assertj.core.api.Assertions.assertThat;

import io.ssyncd.session.Bytes;
import io.ssyncd.session.HttpKey;
import java.io.IOException;
import java.util.OptionalInt;
import org.junit.jupiter.api.Test;

class SessionDumpEndDetectorTest {
  private static final long MS = 1_000_000;
  private static final HttpKey CANARY = new HttpKey("f1", 0, 0, Bytes.utf8("canary 7"));
  private static final HttpKey OLDER = new HttpKey("f1", 0, 0, Bytes.utf8("canary 6"));

  private final FakeWire wire = new FakeWire();
  private final SessionDumpEndDetector dump = new SessionDumpEndDetector(7, CANARY, 500 * MS, 0);

  private static final class FakeWire implements SessionDumpEndDetector.DumpSocket {
    OptionalInt unsent = OptionalInt.of(100);
    OptionalInt unread = OptionalInt.of(0);
    boolean gone;
    boolean busy;
    int marks;

    @Override
    public OptionalInt sendQueueBytes() {
      return unsent;
    }

    @Override
    public OptionalInt receiveQueueBytes() {
      return unread;
    }

    @Override
    public boolean isPeerClosed() {
      return gone;
    }

    @Override
    public boolean trySendEndOfDumpMarker() {
      if (busy) {
        return false;
      }
      marks++;
      unsent = OptionalInt.of(50);
      return true;
    }
  }

  private Dump advance(int bytes, long atMs) throws IOException {
    return dump.pollForCompletedDump(bytes, atMs * MS, wire);
  }

  @Test
  void dumpEndsOncePoundHasReadEndMarkerAndSocketIsDrained() throws IOException {
    assertThat(advance(0, 1)).isNull();
    wire.unsent = OptionalInt.of(0);
    dump.onCanarySessionReported(CANARY);
    assertThat(advance(40, 2)).isNull();
    assertThat(wire.marks).isEqualTo(1);
    assertThat(advance(40, 3)).isNull();
    wire.unsent = OptionalInt.of(0);
    wire.unread = OptionalInt.of(60);
    assertThat(advance(0, 4)).isNull();
    assertThat(advance(59, 5)).isNull();
    Dump done = advance(1, 6);
    assertThat(done).isEqualTo(new Dump(7, Dump.End.MARKER, Dump.Liveness.LIVE, 6 * MS));
    assertThat(done.proves()).isTrue();
  }

  @Test
  void givesPoundTimeToStartDumpBeforeSendingEndMarker() throws IOException {
    wire.unsent = OptionalInt.of(0);
    assertThat(advance(0, 10)).isNull();
    assertThat(advance(0, 14)).isNull();
    assertThat(wire.marks).isZero();
    assertThat(advance(0, 15)).isNull();
    assertThat(wire.marks).isEqualTo(1);
  }

  @Test
  void retriesSendingEndMarkerWhenSocketIsBusy() throws IOException {
    wire.unsent = OptionalInt.of(0);
    wire.busy = true;
    dump.onCanarySessionReported(CANARY);
    assertThat(advance(0, 1)).isNull();
    wire.busy = false;
    assertThat(advance(0, 2)).isNull();
    assertThat(wire.marks).isEqualTo(1);
  }

  @Test
  void dumpDoesNotCompleteIfPoundExitsAfterTheEndMarkerIsSent() throws IOException {
    dump.onCanarySessionReported(CANARY);
    wire.unsent = OptionalInt.of(0);
    assertThat(advance(0, 1)).isNull();
    wire.unsent = OptionalInt.of(0);
    wire.gone = true;
    assertThat(advance(0, 2)).isNull();
    assertThat(advance(0, 1_000_000)).isNull();
  }

  @Test
  void detectsThatPoundSendsNoSessionEvents() throws IOException {
    assertThat(runDumpToCompletion().liveness()).isEqualTo(Dump.Liveness.DEAF);
  }

  @Test
  void staleCanarySessionIsNotProofOfLiveness() throws IOException {
    dump.onCanarySessionReported(OLDER);
    Dump done = runDumpToCompletion();
    assertThat(done.liveness()).isEqualTo(Dump.Liveness.UNPROVEN);
    assertThat(done.proves()).isFalse();
  }

  private Dump runDumpToCompletion() throws IOException {
    wire.unsent = OptionalInt.of(0);
    assertThat(advance(0, 0)).isNull();
    assertThat(advance(0, 6)).isNull();
    wire.unsent = OptionalInt.of(0);
    return advance(0, 7);
  }

  @Test
  void idleTimeoutEndsTheDumpIfSocketQueueSizesAreUnavailable() throws IOException {
    wire.unsent = OptionalInt.empty();
    dump.onCanarySessionReported(CANARY);
    assertThat(advance(10, 1)).isNull();
    assertThat(advance(10, 400)).isNull();
    assertThat(advance(0, 899)).isNull();
    assertThat(advance(0, 900))
        .isEqualTo(new Dump(7, Dump.End.QUIET, Dump.Liveness.LIVE, 900 * MS));
  }
}
