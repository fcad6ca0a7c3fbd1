package io.ssyncd.log.atomix.statemachine;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIOException;

import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.DataInputStream;
import java.io.DataOutputStream;
import java.io.IOException;
import java.util.Random;
import org.junit.jupiter.api.Test;

class SnapshotFrameTest {
  private static byte[] random(int length) {
    byte[] bytes = new byte[length];
    new Random(length).nextBytes(bytes);
    return bytes;
  }

  private static byte[] frame(byte[] content) throws IOException {
    ByteArrayOutputStream bytes = new ByteArrayOutputStream();
    DataOutputStream buffer = new DataOutputStream(bytes);
    SnapshotFrame.writeHeader(buffer, 42);
    try (SnapshotFrame.ChunkWriter out = new SnapshotFrame.ChunkWriter(buffer)) {
      out.write(content, 0, content.length);
    }
    return bytes.toByteArray();
  }

  private static byte[] read(byte[] frame) throws IOException {
    DataInputStream buffer = new DataInputStream(new ByteArrayInputStream(frame));
    assertThat(SnapshotFrame.readHeader(buffer)).isEqualTo(42);
    SnapshotFrame.ChunkReader in = new SnapshotFrame.ChunkReader(buffer);
    return in.readAllBytes();
  }

  @Test
  void contentSurvivesWriteReadRoundTrip() throws Exception {
    for (int length : new int[] {0, 1, 65_535, 65_536, 65_537, 300_000}) {
      assertThat(read(frame(random(length)))).isEqualTo(random(length));
    }
  }

  @Test
  void detectsTruncationAtAnyOffset() throws IOException {
    byte[] intactFrame = frame(random(150_000));
    for (int length = 0; length < intactFrame.length; length += 997) {
      byte[] cut = java.util.Arrays.copyOf(intactFrame, length);
      assertThatIOException().as("cut at %d", length).isThrownBy(() -> read(cut));
    }
  }

  @Test
  void detectsFlippedBitAtAnyOffset() throws IOException {
    byte[] intactFrame = frame(random(70_000));
    for (int at = 16; at < intactFrame.length; at += 311) {
      byte[] flipped = intactFrame.clone();
      flipped[at] ^= 0x10;
      assertThatIOException().as("flipped at %d", at).isThrownBy(() -> read(flipped));
    }
  }

  @Test
  void detectsCorruptionInUnreadRemainderOfSnapshot() throws Exception {
    byte[] intactFrame = frame(random(100_000));
    intactFrame[intactFrame.length - 20] ^= 1;
    DataInputStream buffer = new DataInputStream(new ByteArrayInputStream(intactFrame));
    var unused = SnapshotFrame.readHeader(buffer);
    SnapshotFrame.ChunkReader in = new SnapshotFrame.ChunkReader(buffer);
    assertThat(in.readNBytes(100)).hasSize(100);
    assertThatIOException().isThrownBy(in::skipAndVerifyRemainingBytes);
  }
}
