package io.ssyncd.cli;

import com.fasterxml.jackson.databind.JsonNode;
import io.ssyncd.cli.response.RecordResponses.RecordCountView;
import io.ssyncd.cli.response.RecordView;
import io.ssyncd.cli.response.ResponseJson;
import java.nio.charset.StandardCharsets;
import java.util.function.Consumer;

/**
 * Formats the output of {@code ssyncdctl show} and {@code count} like the legacy C++ ssyncd,
 * because scripts parse it. The test resources contain captured legacy output.
 *
 * <p>The times of xt_recent entries are milliseconds since 1970, whereas the legacy daemon printed
 * jiffies.
 *
 * <p>Session keys are printed as raw bytes with control characters escaped. A secret key is printed
 * as {@code hidden-} followed by the alias that the daemon sent in its place.
 *
 * <p>Use one instance for each listing. Not thread-safe.
 */
public final class LegacyListingWriter {
  private final Consumer<byte[]> out;
  private String scope = "";
  private long listener = -1;
  private long service = -1;
  private long hiddenKeyCount;
  private boolean hasOutput;

  /**
   * @param out receives each line as soon as it is formatted
   */
  public LegacyListingWriter(Consumer<byte[]> out) {
    this.out = out;
  }

  public boolean isEmpty() {
    return !hasOutput;
  }

  /** Returns the number of secret keys that were replaced by an alias. */
  public long hiddenSecretKeyCount() {
    return hiddenKeyCount;
  }

  /**
   * Writes one session of {@code show http}. Sessions must arrive grouped by farm, listener and
   * service.
   */
  public void writeSession(JsonNode json) {
    RecordView item = new RecordView(json);
    String farm = item.scope();
    if (!farm.equals(scope)) {
      scope = farm;
      listener = -1;
      writeUtf8("farm:  " + TerminalEscaper.escape(farm) + "\n");
    }
    if (item.listenerIndex() != listener) {
      listener = item.listenerIndex();
      service = -1;
      writeUtf8("\thttp Listener: " + listener + "\n");
    }
    if (item.serviceIndex() != service) {
      service = item.serviceIndex();
      writeUtf8(" \t\tService: " + service + "\n");
    }
    writeLatin1(
        "\t\t\tSession: "
            + formatKeyOrAlias(item)
            + " [ "
            + item.lastAccessMs() / 1000
            + " ] >> "
            + TerminalEscaper.escapeByteString(item.backendOrClientAddress())
            + "\n");
  }

  private String formatKeyOrAlias(RecordView item) {
    if (item.isKeyHidden()) {
      hiddenKeyCount++;
      return "hidden-" + item.keyAlias();
    }
    return TerminalEscaper.escapeByteString(item.key());
  }

  public void writeRecord(JsonNode json) {
    RecordView item = new RecordView(json);
    if (item.hasFormattedValue()) {
      writeGenericRecord(item);
    } else if (item.hasPacketTimestamps()) {
      writeXtRecentEntry(json);
    } else {
      writeSession(json);
    }
  }

  /**
   * Writes a record of a kind that the legacy daemon did not support, such as an nftables element.
   * The daemon supplies the record's value as ready-made text.
   */
  private void writeGenericRecord(RecordView item) {
    writeHeaderIfTableChanged(item);
    String recordKey = item.hasKey() ? formatKeyOrAlias(item) : item.backendOrClientAddress();
    String text = item.formattedValue();
    String to = text.startsWith("->") ? " " : ": ";
    String member = item.countingMember().isEmpty() ? "" : " on " + item.countingMember();
    writeLatin1(" " + recordKey + to + TerminalEscaper.escapeByteString(text + member) + "\n");
  }

  /** Writes one xt_recent entry of {@code show recent}. Entries must arrive grouped by table. */
  public void writeXtRecentEntry(JsonNode json) {
    RecordView item = new RecordView(json);
    writeHeaderIfTableChanged(item);
    StringBuilder line = new StringBuilder(" src: ").append(item.backendOrClientAddress());
    line.append("ttl: ").append(item.packetTtl());
    line.append(" last seen: ").append(item.lastSeenMs());
    line.append(" old packets: ").append(item.packetTimestampsMs().size());
    item.packetTimestampsMs().forEach(stamp -> line.append(' ').append(stamp));
    writeUtf8(line.append('\n').toString());
  }

  private void writeHeaderIfTableChanged(RecordView item) {
    String table = item.scope();
    if (!table.equals(scope)) {
      scope = table;
      writeUtf8("# " + TerminalEscaper.escape(table) + "\n");
    }
  }

  public void writeRecordCount(JsonNode json) {
    RecordCountView item = ResponseJson.read(json, RecordCountView.class);
    String name = TerminalEscaper.escape(item.scope());
    if (item.services().isPresent()) {
      writeUtf8("farm:  " + name + "\n");
      item.services().get().forEach(each -> writeUtf8(each.count() + "\n"));
    } else {
      writeUtf8("# " + name + ": " + item.count() + "\n");
    }
  }

  private void writeUtf8(String line) {
    hasOutput = true;
    out.accept(line.getBytes(StandardCharsets.UTF_8));
  }

  /**
   * Writes a line with one byte for each character, because session keys and backend addresses are
   * raw bytes.
   */
  private void writeLatin1(String line) {
    hasOutput = true;
    out.accept(line.getBytes(StandardCharsets.ISO_8859_1));
  }
}
