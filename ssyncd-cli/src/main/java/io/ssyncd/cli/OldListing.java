package io.ssyncd.cli;

import com.fasterxml.jackson.databind.JsonNode;
import io.ssyncd.cli.response.CountItem;
import io.ssyncd.cli.response.RecordView;
import java.nio.charset.StandardCharsets;
import java.util.function.Consumer;

/**
 * Lists items of {@code show} and {@code count} in the old daemon's words, which scripts parse. Its
 * captured replies are among the test resources; times of entries are milliseconds since 1970 where
 * it had jiffies. Session keys are bytes and stay as they are, but for control characters; in the
 * place of one that is a secret stands the name that reports call the session by. Of one listing;
 * not thread-safe.
 */
public final class OldListing {
  private final Consumer<byte[]> out;
  private String scope = "";
  private long listener = -1;
  private long service = -1;
  private long hidden;
  private boolean any;

  /**
   * An empty listing.
   *
   * @param out takes its lines as they come
   */
  public OldListing(Consumer<byte[]> out) {
    this.out = out;
  }

  /** Whether nothing was listed. */
  public boolean isEmpty() {
    return !any;
  }

  /** How many keys were not shown. */
  public long hidden() {
    return hidden;
  }

  /** A session of {@code show http}; those of a farm, a listener and a service come together. */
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

  /** An item of {@code show}, of whatever kind. */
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

  /** A record of a kind that the old daemon did not have, as its kind puts it. */
  private void inWords(RecordView item) {
    table(item);
    String whose = item.hasKey() ? key(item) : item.address();
    String text = item.text();
    String to = text.startsWith("->") ? " " : ": ";
    bytes(" " + whose + to + Foreign.shownBytes(text) + "\n");
  }

  /** An entry of {@code show recent}; those of a table come together. */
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

  /** A farm or a table of {@code count}. */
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

  /** Keys and addresses of backends are bytes, one character each. */
  private void bytes(String line) {
    any = true;
    out.accept(line.getBytes(StandardCharsets.ISO_8859_1));
  }
}
