package io.ssyncd.cli.response;

import com.fasterxml.jackson.databind.JsonNode;
import java.io.IOException;
import java.util.List;

/** The result of a {@code snapshot} subcommand. */
public final class SnapshotResponse extends JsonView {

  public SnapshotResponse(JsonNode json) {
    super(json);
  }

  public String clusterName() {
    return stringField("cluster");
  }

  public String memberName() {
    return stringField("member");
  }

  public long logIndex() {
    return field("index").asLong();
  }

  public String savedAt() {
    return timestampField("savedAt");
  }

  public List<FarmOrTableRecordCount> recordCountsPerFarmOrTable() {
    return mapArrayElements(
        field("scopes"), each -> ResponseJson.read(each, FarmOrTableRecordCount.class));
  }

  /**
   * Returns how many records in the cluster {@code snapshot restore} kept because they are newer
   * than the snapshot file.
   */
  public long retainedNewerRecordCount() {
    return field("kept").asLong();
  }

  /** Returns how many overrides in the file {@code snapshot restore} skipped. */
  public long skippedOverrideCount() {
    return field("skipped").asLong();
  }

  /**
   * Returns whether {@code snapshot abandon} found and discarded the partial data of an interrupted
   * restore.
   */
  public boolean wasIncompleteRestoreDiscarded() {
    return field("abandoned").asBoolean();
  }

  public boolean hasRecordCountForKind(String kind) {
    return json().has(kind);
  }

  public long recordCount(String kind) {
    return field(kind).asLong();
  }

  /** A streamed part of a snapshot file. */
  public static final class Chunk extends JsonView {

    public Chunk(JsonNode json) {
      super(json);
    }

    /**
     * Returns this chunk's bytes, decoded from Base64.
     *
     * @throws IOException if the chunk is not valid Base64
     */
    public byte[] data() throws IOException {
      return field("data").binaryValue();
    }
  }
}
