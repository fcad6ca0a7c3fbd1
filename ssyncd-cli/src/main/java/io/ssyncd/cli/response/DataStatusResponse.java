package io.ssyncd.cli.response;

import com.fasterxml.jackson.databind.JsonNode;
import java.util.List;

/** The response to {@code data status}. */
public final class DataStatusResponse extends JsonView {

  public DataStatusResponse(JsonNode json) {
    super(json);
  }

  public List<DatasetView> datasets() {
    return mapArrayElements(field("sets"), DatasetView::new);
  }

  /** A dataset and its replicas. */
  public static final class DatasetView extends JsonView {
    private static final String LIVE = "live";

    DatasetView(JsonNode json) {
      super(json);
    }

    public String name() {
      return stringField("name");
    }

    public boolean hasReplicationBeenStarted() {
      return json().hasNonNull(LIVE);
    }

    /** Returns the member on which the dataset is or was last writable. */
    public String lastWritableMemberName() {
      return stringField(LIVE);
    }

    public boolean isWritableOnLeader() {
      return field("serving").asBoolean();
    }

    public String howDatasetBecameWritable() {
      return stringField("origin");
    }

    /** Returns the dataset's ZFS or btrfs snapshots, oldest first. */
    public List<DatasetSnapshotView> snapshots() {
      return mapArrayElements(field("generations"), DatasetSnapshotView::new);
    }

    public List<DatasetReplica> replicas() {
      return mapArrayElements(field("copies"), DatasetReplica::new);
    }

    public List<String> membersWithFailingReplication() {
      return stringListField("failing");
    }

    public List<String> preservedCopyNames() {
      return stringListField("aside");
    }
  }

  public static final class DatasetSnapshotView extends JsonView {

    DatasetSnapshotView(JsonNode json) {
      super(json);
    }

    public String name() {
      return stringField("name");
    }

    public String takenAt() {
      return timestampField("at");
    }
  }

  public static final class DatasetReplica extends JsonView {
    private static final String AGE_SECONDS = "ageSeconds";

    DatasetReplica(JsonNode json) {
      super(json);
    }

    public String memberName() {
      return stringField("member");
    }

    public boolean reachable() {
      return field("reachable").asBoolean();
    }

    public String replicationState() {
      return stringField("state");
    }

    public String snapshotName() {
      return stringField("holds", "-");
    }

    public boolean isSnapshotAgeKnown() {
      return json().hasNonNull(AGE_SECONDS);
    }

    public long snapshotAgeSeconds() {
      return field(AGE_SECONDS).asLong();
    }

    public long bytesBehind() {
      return field("bytesBehind").asLong();
    }
  }
}
