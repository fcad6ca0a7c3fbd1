package io.ssyncd.cli.response;

import com.fasterxml.jackson.databind.JsonNode;
import java.util.List;
import java.util.Map;

/** The progress or the final result of {@code import}. */
public final class ImportResponse extends JsonView {

  public ImportResponse(JsonNode json) {
    super(json);
  }

  public String master() {
    return string("master");
  }

  public boolean connected() {
    return field("connected").asBoolean();
  }

  public long connections() {
    return field("connections").asLong();
  }

  /** Returns whether all existing records have been received. */
  public boolean complete() {
    return field("complete").asBoolean();
  }

  public long seconds() {
    return field("seconds").asLong();
  }

  public long clearsIgnored() {
    return field("clearsIgnored").asLong();
  }

  public List<CountItem> scopes() {
    return listOf(field("scopes"), CountItem::new);
  }

  public List<String> notes() {
    return strings("notes");
  }

  public KindCounts countsFor(String kind) {
    return new KindCounts(field(kind));
  }

  /** What became of the messages of one record kind. */
  public static final class KindCounts extends JsonView {

    KindCounts(JsonNode json) {
      super(json);
    }

    public long frames() {
      return field("frames").asLong();
    }

    public long added() {
      return field("added").asLong();
    }

    public long updated() {
      return field("updated").asLong();
    }

    public long unchanged() {
      return field("unchanged").asLong();
    }

    /** Returns how many refreshes were skipped. */
    public long thinned() {
      return field("thinned").asLong();
    }

    /** Returns how many messages were outdated. */
    public long older() {
      return field("older").asLong();
    }

    public long expired() {
      return field("expired").asLong();
    }

    /** Returns how many deletions were applied. */
    public long removed() {
      return field("removed").asLong();
    }

    /** Returns how many deletions are pending. */
    public long held() {
      return field("held").asLong();
    }

    /** Returns how many deletions were not applied. */
    public long kept() {
      return field("kept").asLong();
    }

    /** Returns the number of refused messages by reason. */
    public Map<String, Long> refused() {
      return countsOf(field("refused"));
    }
  }
}
