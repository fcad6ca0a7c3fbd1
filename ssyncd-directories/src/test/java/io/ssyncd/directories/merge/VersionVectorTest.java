package io.ssyncd.directories.merge;

import static io.ssyncd.directories.merge.VersionVector.EMPTY;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.ssyncd.directories.merge.VersionVector.Dot;
import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.DataInputStream;
import java.io.DataOutputStream;
import java.io.EOFException;
import java.io.IOException;
import java.util.Arrays;
import org.junit.jupiter.api.Test;

class VersionVectorTest {
  @Test
  void containsAWritersEarlierWritesOnly() {
    VersionVector vector = of(7, 3);
    assertThat(vector.contains(new Dot(7, 2))).isTrue();
    assertThat(vector.contains(new Dot(7, 3))).isTrue();
    assertThat(vector.contains(new Dot(7, 4))).isFalse();
    assertThat(vector.contains(new Dot(3, 1))).isFalse();
    assertThat(EMPTY.contains(new Dot(0, 1))).isFalse();
  }

  @Test
  void joinTakesTheHighestCounterOfEachWriter() {
    VersionVector left = of(Long.MIN_VALUE, 1, 0, 5, 9, 2);
    VersionVector right = of(Long.MAX_VALUE, 4, 9, 3, 0, 1);
    VersionVector joined = of(Long.MAX_VALUE, 4, 0, 5, Long.MIN_VALUE, 1, 9, 3);

    assertThat(left.join(right)).isEqualTo(joined).hasSameHashCodeAs(joined);
    assertThat(right.join(left)).isEqualTo(joined);
    assertThat(left.join(left)).isEqualTo(left).isNotEqualTo(joined);
    assertThat(EMPTY.join(left)).isEqualTo(left);
    assertThat(left.with(new Dot(0, 4))).isEqualTo(left);
  }

  @Test
  void concurrentVectorsDoNotContainEachOther() {
    assertThat(of(1, 2, 2, 1).containsAll(of(1, 1, 2, 2))).isFalse();
    assertThat(of(1, 1, 2, 2).containsAll(of(1, 2, 2, 1))).isFalse();
    assertThat(of(1, 2).containsAll(of(1, 1, 2, 1))).isFalse();
    assertThat(of(1, 2, 2, 2).containsAll(of(1, 1, 2, 2))).isTrue();
    assertThat(EMPTY.containsAll(EMPTY)).isTrue();
  }

  @Test
  void survivesSerializationAndRejectsTruncatedInput() throws IOException {
    VersionVector vector = of(-5, Long.MAX_VALUE, 8, 1);
    ByteArrayOutputStream out = new ByteArrayOutputStream();
    vector.writeTo(new DataOutputStream(out));

    assertThat(read(out.toByteArray())).isEqualTo(vector);
    assertThatThrownBy(() -> read(Arrays.copyOf(out.toByteArray(), out.size() - 1)))
        .isInstanceOf(EOFException.class);
  }

  private static VersionVector read(byte[] bytes) throws IOException {
    return VersionVector.readFrom(new DataInputStream(new ByteArrayInputStream(bytes)));
  }

  private static VersionVector of(long... writersAndCounters) {
    VersionVector vector = EMPTY;
    for (int i = 0; i < writersAndCounters.length; i += 2) {
      vector = vector.with(new Dot(writersAndCounters[i], writersAndCounters[i + 1]));
    }
    return vector;
  }
}
