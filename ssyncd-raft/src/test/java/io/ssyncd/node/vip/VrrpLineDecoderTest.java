package io.ssyncd.node.vip;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.List;
import java.util.Random;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class VrrpLineDecoderTest {
  private final List<VrrpNotification> decoded = new ArrayList<>();
  private final VrrpLineDecoder lines = new VrrpLineDecoder(decoded::add);

  private void feed(String text) {
    lines.accept(ByteBuffer.wrap(text.getBytes(StandardCharsets.ISO_8859_1)));
  }

  @Test
  void parsesKeepalivedNotifyLines() {
    feed("INSTANCE \"VI_1\" MASTER 198\nGROUP \"G\" BACKUP 0\nINSTANCE \"a b\" FAULT\n");
    assertThat(decoded)
        .containsExactly(
            new VrrpNotification(false, "VI_1", VrrpState.MASTER, 198),
            new VrrpNotification(true, "G", VrrpState.BACKUP, 0),
            new VrrpNotification(false, "a b", VrrpState.FAULT, 0));
    assertThat(lines.parsedNotificationCount()).isEqualTo(3);
    assertThat(lines.malformedNotificationCount()).isZero();
  }

  @Test
  void parsesEveryVrrpStateAndIdentifiesMasterStates() throws Exception {
    List<VrrpState> masters = new ArrayList<>();
    for (VrrpState state : VrrpState.values()) {
      VrrpNotification line = VrrpNotification.parse("INSTANCE \"VI_1\" " + state + " 1");
      assertThat(line.state()).isEqualTo(state);
      if (state.isMaster()) {
        masters.add(state);
      }
    }
    assertThat(masters)
        .containsExactly(
            VrrpState.MASTER, VrrpState.MASTER_RX_LOWER_PRI, VrrpState.MASTER_PRIORITY);
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      quoteCharacter = '\'',
      textBlock =
          """
          ''                             | form
          VI_1 MASTER 100                | form
          INSTANCE VI_1 MASTER 100       | form
          instance "VI_1" MASTER 100     | form
          INSTANCE "VI_1" MASTER -1      | form
          INSTANCE "VI_1" MASTER 100 x   | form
          INSTANCE "" MASTER 100         | 0 characters
          INSTANCE "VI_1" SLAVE 100      | state SLAVE
          INSTANCE "VI_1" MASTER 256     | 256
          """)
  void malformedLineIsRejectedWithAReason(String line, String reason) {
    assertThatThrownBy(() -> VrrpNotification.parse(line))
        .isInstanceOf(VrrpNotification.MalformedLineException.class)
        .hasMessageContaining(reason);
  }

  @Test
  void skipsMalformedLinesAndReadsTheNextOne() {
    feed("garbage\0\u00ff\nINSTANCE \"VI_1\" BACKUP 100\n");
    feed("x".repeat(10_000) + "\n");
    feed("INSTANCE \"VI_1\" MASTER 100\n");
    assertThat(decoded)
        .extracting(VrrpNotification::state)
        .containsExactly(VrrpState.BACKUP, VrrpState.MASTER);
    assertThat(lines.malformedNotificationCount()).isEqualTo(2);
  }

  @Test
  void rejectsLinesWithExcessivePadding() {
    String start = "INSTANCE \"VI_1\" MASTER 100";
    feed(start + " ".repeat(VrrpLineDecoder.MAX_LINE - start.length()) + "\n");
    feed(start + " ".repeat(VrrpLineDecoder.MAX_LINE - start.length() + 1) + "\n");
    assertThat(lines.malformedNotificationCount()).isEqualTo(2);
    feed("INSTANCE \"" + "n".repeat(VrrpNotification.MAX_NAME) + "\" MASTER 100\n");
    assertThat(lines.parsedNotificationCount()).isEqualTo(1);
  }

  @Test
  void parsesLinesSplitAtArbitraryPositions() {
    long seed = Long.getLong("ssyncd.seed", System.nanoTime());
    Random random = new Random(seed);
    String text =
        "INSTANCE \"VI_1\" MASTER 198\nnonsense\nINSTANCE \"VI_1\" BACKUP 98\n".repeat(20);
    for (int at = 0; at < text.length(); ) {
      int next = Math.min(text.length(), at + 1 + random.nextInt(40));
      feed(text.substring(at, next));
      at = next;
    }
    assertThat(lines.parsedNotificationCount()).as("seed %d", seed).isEqualTo(40);
    assertThat(lines.malformedNotificationCount()).as("seed %d", seed).isEqualTo(20);
  }
}
