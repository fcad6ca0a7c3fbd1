package io.ssyncd.sink.nft;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.ssyncd.node.WriteOrder.Fence;
import io.ssyncd.session.Bytes;
import io.ssyncd.source.nft.Element;
import io.ssyncd.source.nft.FieldType;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.NoSuchFileException;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.stream.IntStream;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/**
 * Tests writes to nftables maps on older kernels, whose errors do not identify the rejected
 * element.
 */
class NftOldKernelErrorsTest extends NftSinkFixture {
  private final List<Element> wanted =
      IntStream.range(0, 2 * NftElementWriter.CHUNK_SIZE)
          .mapToObj(i -> element(i, 60_000))
          .toList();

  @BeforeEach
  void useAnOldKernel() {
    kernel.namesRefusedElements = false;
  }

  private Element element(int client, long remainingMs) {
    Bytes key = Bytes.of(ByteBuffer.allocate(Integer.BYTES).putInt(client).array());
    return new Element(key, mark(0x200), TIMEOUT_MS, now + remainingMs);
  }

  private NftElementWriter writer(Map<Bytes, Element> believedPresent) {
    return new NftElementWriter(kernel, clients, Fence.NONE, new HashMap<>(believedPresent));
  }

  @Test
  void writeToleratesConcurrentChangesToTheMap() throws Exception {
    Element fromPacket = element(7, TIMEOUT_MS);
    kernel.liveElements(CLIENTS).put(fromPacket.key(), fromPacket);
    Element expired = element(600, 1_000);
    NftElementWriter writer = writer(Map.of(expired.key(), expired));

    writer.writeElementsToKernel(wanted, false);

    assertThat(writer.writtenElements()).hasSize(wanted.size() - 1);
    assertThat(writer.skippedBecauseUpToDateCount()).isEqualTo(1);
    assertThat(kernel.liveElements(CLIENTS)).hasSize(wanted.size()).containsValue(fromPacket);
  }

  @Test
  void stopsRetryingWhenMapIsFull() throws Exception {
    clients = shape(CLIENTS, "1", FieldType.IPV4_ADDR, 137);
    kernel.add(clients);
    NftElementWriter writer = writer(Map.of());

    writer.writeElementsToKernel(wanted, false);

    assertThat(kernel.liveElements(CLIENTS).values())
        .containsExactlyElementsOf(wanted.subList(0, 137));
    assertThat(writer.skippedBecauseMapFullCount()).isEqualTo(wanted.size() - 137);
    assertThat(writer.failureReasonsByElement()).isEmpty();
    assertThat(kernel.writes).hasSizeLessThan(20);
  }

  @Test
  void writesRemainingElementsWhenKernelRejectsOneElement() throws Exception {
    kernel.invalid = wanted.get(321)::equals;
    NftElementWriter writer = writer(Map.of());

    writer.writeElementsToKernel(wanted, false);

    assertThat(writer.failureReasonsByElement()).containsOnlyKeys(wanted.get(321));
    assertThat(kernel.liveElements(CLIENTS)).hasSize(wanted.size() - 1);
  }

  @Test
  void writeFailsFastIfKernelRejectsEveryElement() {
    kernel.invalid = element -> true;

    assertThatThrownBy(() -> writer(Map.of()).writeElementsToKernel(wanted, false))
        .isInstanceOf(IOException.class)
        .hasMessageContainingAll("refuses", CLIENTS);
    assertThat(kernel.writes).hasSizeLessThan(30);
  }

  @Test
  void batchDeletionSucceedsIfOneElementIsAlreadyGone() throws Exception {
    wanted.subList(1, 10).forEach(each -> kernel.liveElements(CLIENTS).put(each.key(), each));
    List<Bytes> keys = wanted.subList(0, 10).stream().map(Element::key).toList();

    assertThat(writer(Map.of()).remove(keys)).isEqualTo(9);
    assertThat(kernel.liveElements(CLIENTS)).isEmpty();
  }

  @Test
  void writeToMissingMapThrowsNoSuchFileException() {
    kernel.remove(CLIENTS);

    assertThatThrownBy(() -> writer(Map.of()).writeElementsToKernel(wanted, false))
        .isInstanceOf(NoSuchFileException.class);
  }
}
