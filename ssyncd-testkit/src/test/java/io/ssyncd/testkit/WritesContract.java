package io.ssyncd.testkit;

import static io.ssyncd.testkit.PoundProcess.encodeSessionKeyAsLatin1;
import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.time.Duration;
import java.util.Arrays;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Specifies how both the real Pound and the simulator handle WRITE frames and other requests. */
abstract class WritesContract extends PoundConformance {
  @Test
  void poundDumpsEachSessionWithItsBackendAddress() throws IOException {
    List<PoundSyncFrame> dump =
        writeAndDump(
            PoundSyncFrame.concat(
                write(1, Fixture.IPV6, 0, "six").encode(),
                write(1, Fixture.REDIRECTING, 0, "redirect").encode(),
                write(1, Fixture.REDIRECTING, 1, "disabled").encode()),
            3);

    assertThat(dump)
        .extracting(f -> f.keyText() + " " + f.contentText())
        .containsExactlyInAnyOrder("six ::1", "redirect (UNKNOWN)", "disabled 127.0.0.1");
  }

  @Test
  void wellFormedWriteCreatesSession() throws IOException {
    PoundSyncFrame sent = PoundSyncFrame.parse(ProtocolCaptures.readCapture("32")).get(0);

    PoundSyncFrame session = only(writeAndDump(ProtocolCaptures.readCapture("32")));

    assertThat(session.keyText()).isEqualTo("k1");
    assertThat(session.contentText()).isEqualTo("127.0.0.1");
    assertThat(session.lastAccess()).isEqualTo(sent.lastAccess());
    assertThat(session.backend()).isEqualTo(1);
  }

  @Test
  void dumpOfSessionWith254ByteKeyMatchesCapturedBytes() throws IOException {
    PoundSyncFrame captured = PoundSyncFrame.parse(ProtocolCaptures.readCapture("36")).get(0);
    PoundSyncFrame sent =
        PoundSyncFrame.createWriteFrame(FARM, 0, 3, 1, captured.keyText(), captured.lastAccess());

    PoundSessionSocketClient client = connect();
    client.send(sent.encode());
    client.send(PoundSyncFrame.encodeDumpRequest(FARM));

    assertReceivesExactly(client, ProtocolCaptures.readCapture("36"));
  }

  @Test
  void poundStoresSessionsFromLegacyDaemonOnlyIfTheirBackendExists() throws IOException {
    // The capture has three frames. The third refers to backend index 2 of a service with only two
    // backends.
    assertThat(keys(writeAndDump(ProtocolCaptures.readCapture("30"), 2)))
        .containsExactlyInAnyOrder("user-session-key-00000000", "user-session-key-00000001");
    assertThat(pound.isAlive()).isTrue();
  }

  @ParameterizedTest
  @ValueSource(ints = {24, 40, 56, 248})
  void poundCorruptsUnterminatedKeyThatFillsItsBuffer(int size) throws IOException {
    byte[] text = encodeSessionKeyAsLatin1("x".repeat(size));
    PoundSyncFrame session = only(writeAndDump(write(0, 3, 1, "").withKey(text).encode()));

    assertThat(session.key().length).isGreaterThan(size);
    assertThat(session.keyText()).startsWith("x".repeat(size));
  }

  @Test
  void poundAppendsGarbageToSessionKeyThatLacksNulTerminator() throws IOException {
    PoundSyncFrame session = only(writeAndDump(ProtocolCaptures.readCapture("33")));

    assertThat(session.keyText()).startsWith("x".repeat(24)).hasSizeGreaterThan(24);
  }

  @ParameterizedTest
  @ValueSource(ints = {8, 23, 25, 39, 255})
  void poundPreservesSessionKeyWithoutNulTerminator(int size) throws IOException {
    byte[] text = encodeSessionKeyAsLatin1("y".repeat(size));

    assertThat(only(writeAndDump(write(0, 3, 1, "").withKey(text).encode())).key()).isEqualTo(text);
  }

  @Test
  void writeReplacesExistingSession() throws IOException {
    PoundSyncFrame first = write(0, 3, 0, "k").withLastAccess(1_900_000_000);
    PoundSyncFrame second = write(0, 3, 1, "k").withLastAccess(1_800_000_000);

    PoundSyncFrame session =
        only(writeAndDump(PoundSyncFrame.concat(first.encode(), second.encode())));

    assertThat(session.backend()).isEqualTo(1);
    assertThat(session.lastAccess()).isEqualTo(1_800_000_000);
  }

  @Test
  void poundReplacesZeroLastAccessTimeWithCurrentTime() throws IOException {
    long before = System.currentTimeMillis() / 1000;

    PoundSyncFrame session = only(writeAndDump(write(0, 3, 0, "k").withLastAccess(0).encode()));

    assertThat(session.lastAccess()).isBetween(before, System.currentTimeMillis() / 1000);
  }

  @Test
  void lastAccessTimeIsTruncatedTo32Bits() throws IOException {
    long late = (1L << 32) + 1_900_000_000L;

    assertThat(only(writeAndDump(write(0, 3, 0, "k").withLastAccess(late).encode())).lastAccess())
        .isEqualTo(1_900_000_000L);
  }

  @Test
  void poundSkipsSessionsForUnknownListenerOrBackendWithoutCrashing() throws IOException {
    byte[] frames =
        PoundSyncFrame.concat(
            write(2, 0, 0, "no-listener").encode(),
            write(0, 3, 2, "no-backend").encode(),
            write(0, 3, 1, "\0hidden").encode(),
            write(0, 3, 1, "good").encode());

    assertThat(keys(writeAndDump(frames))).containsExactly("good");
    assertThat(pound.isAlive()).isTrue();
  }

  @Test
  void poundTreatsNegativeListenerServiceAndBackendIdsAsZero() throws IOException {
    PoundSyncFrame session = only(writeAndDump(write(-1, -7, Integer.MIN_VALUE, "k").encode()));

    assertThat(List.of(session.listener(), session.service(), session.backend()))
        .containsExactly(0, 0, 0);
  }

  @Test
  void poundIgnoresFarmNameAndBackendAddressInWriteRequest() throws IOException {
    PoundSyncFrame frame = PoundSyncFrame.createWriteFrame("another", 0, 3, 1, "k", 1_900_000_000);

    PoundSyncFrame session =
        only(writeAndDump(frame.withContent(encodeSessionKeyAsLatin1("192.0.2.1\0")).encode()));

    assertThat(session.farm()).isEqualTo(FARM);
    assertThat(session.contentText()).isEqualTo("127.0.0.1");
  }

  @Test
  void acceptsWritesForDisabledBackend() throws IOException {
    pound.setBackendDisabled(0, 3, 1, true);

    assertThat(only(writeAndDump(write(0, 3, 1, "k").encode())).backend()).isEqualTo(1);
  }

  @Test
  void poundIgnoresFramesOtherThanWritesAndDumpRequests() throws IOException {
    PoundSessionSocketClient client = connect();
    client.send(write(0, 3, 1, "kept").encode());
    for (int action : new int[] {0, 2, 3, 4, 20, 21, 22, 99}) {
      client.send(write(0, 3, 1, "kept").withAction(action).encode());
    }
    client.send(write(0, 3, 1, "new").withAction(PoundSyncFrame.ADD).encode());

    assertThat(keys(dump(client, 1))).containsExactly("kept");
    assertThat(pound.isAlive()).isTrue();
  }

  @Test
  void poundReassemblesFragmentedFrameIfItIsSmallAndWellFormed() throws IOException {
    byte[] frame = write(0, 3, 1, "pieces").encode();
    PoundSessionSocketClient client = connect();
    for (int at = 4; at < frame.length; at += 9) {
      byte[] piece = Arrays.copyOfRange(frame, at == 4 ? 0 : at, Math.min(frame.length, at + 9));
      client.sendAndCheckConnectionStaysOpen(piece, Duration.ofMillis(20));
    }

    assertThat(keys(dump(client, 1))).containsExactly("pieces");
  }
}
