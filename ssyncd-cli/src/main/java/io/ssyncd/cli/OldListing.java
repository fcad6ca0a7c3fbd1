package io.ssyncd.cli;

import com.fasterxml.jackson.databind.JsonNode;
import io.ssyncd.cli.response.CountItem;
import io.ssyncd.cli.response.RecordView;
import java.nio.charset.StandardCharsets;
import java.util.function.Consumer;

/**
 * Formats the output of {@code show} and {@code count} like the legacy C++ ssyncd, because scripts
 * parse it. The test resources contain captured legacy output. Entry times are milliseconds since
 * 1970, where the legacy daemon printed jiffies. Session keys are printed as raw bytes with control
 * characters escaped; a secret key is replaced by the session's alias. Use one instance for each
 * listing. Not thread-safe.
 */
public final class OldListing {
  private final Consumer<byte[]> out;
  private String scope = "";
  private long listener = -1;
  private long service = -1;
  private long hidden;
  private boolean any;

  /**
   * Creates an empty listing.
   *
   * @param out receives each line as soon as it is formatted
   */
  public OldListing(Consumer<byte[]> out) {
    this.out = out;
  }

  /** Returns whether no line has been written. */
  public boolean isEmpty() {
    return !any;
  }

  /** Returns the number of secret keys that were replaced by an alias. */
  public long hidden() {
    return hidden;
  }

  /**
   * Writes one session of {@code show http}. Sessions must arrive grouped by farm, listener and
   * service.
   */
  public void session(JsonNode json) {
    RecordView item = new RecordView(json);
    String farm = item.scope();
    if (!farm.equals(scope)) {
      scope = farm;
      listener = -1;
      text("farm:  " + Foreign.shown(farm) + "\n");
    }
    if (item.listener() != listener) {
      listener = item.listener();
      service = -1;
      text("\thttp Listener: " + listener + "\n");
    }
    if (item.service() != service) {
      service = item.service();
      text(" \t\tService: " + service + "\n");
    }
    bytes(
        "\t\t\tSession: "
            + key(item)
            + " [ "
            + item.lastAccessMs() / 1000
            + " ] >> "
            + Foreign.shownBytes(item.address())
            + "\n");
  }

  private String key(RecordView item) {
    if (item.isKeyHidden()) {
      hidden++;
      return "hidden-" + item.name();
    }
    return Foreign.shownBytes(item.key());
  }

  /** Writes one item of {@code show}, in the format of its record kind. */
  public void record(JsonNode json) {
    RecordView item = new RecordView(json);
    if (item.hasText()) {
      inWords(item);
    } else if (item.hasStampsMs()) {
      entry(json);
    } else {
      session(json);
    }
  }

  /**
   * Writes a record of a kind that the legacy daemon did not support, using the text supplied in
   * the item.
   */
  private void inWords(RecordView item) {
    table(item);
    String whose = item.hasKey() ? key(item) : item.address();
    String text = item.text();
    String to = text.startsWith("->") ? " " : ": ";
    bytes(" " + whose + to + Foreign.shownBytes(text) + "\n");
  }

  /** Writes one xt_recent entry of {@code show recent}. Entries must arrive grouped by table. */
  public void entry(JsonNode json) {
    RecordView item = new RecordView(json);
    table(item);
    StringBuilder line = new StringBuilder(" src: ").append(item.address());
    line.append("ttl: ").append(item.ttl());
    line.append(" last seen: ").append(item.lastSeenMs());
    line.append(" old packets: ").append(item.stampsMs().size());
    item.stampsMs().forEach(stamp -> line.append(' ').append(stamp));
    text(line.append('\n').toString());
  }

  private void table(RecordView item) {
    String table = item.scope();
    if (!table.equals(scope)) {
      scope = table;
      text("# " + Foreign.shown(table) + "\n");
    }
  }

  /** Writes the record count of one farm, table or map. */
  public void count(JsonNode json) {
    CountItem item = new CountItem(json);
    String name = Foreign.shown(item.scope());
    if (item.hasServices()) {
      text("farm:  " + name + "\n");
      item.services().forEach(each -> text(each.count() + "\n"));
    } else {
      text("# " + name + ": " + item.count() + "\n");
    }
  }

  private void text(String line) {
    any = true;
    out.accept(line.getBytes(StandardCharsets.UTF_8));
  }

  /**
   * Writes a line with one byte for each character, because session keys and backend addresses are
   * raw bytes.
   */
  private void bytes(String line) {
    any = true;
    out.accept(line.getBytes(StandardCharsets.ISO_8859_1));
  }
}
