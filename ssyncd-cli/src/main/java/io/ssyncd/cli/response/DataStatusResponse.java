package io.ssyncd.cli.response;

import com.fasterxml.jackson.databind.JsonNode;
import java.util.List;

/** The response to {@code data status}. */
public final class DataStatusResponse extends JsonView {

  public DataStatusResponse(JsonNode json) {
    super(json);
  }

  public List<Dataset> datasets() {
    return listOf(field("sets"), Dataset::new);
  }

  /** A dataset and its replicas. */
  public static final class Dataset extends JsonView {
    private static final String LIVE = "live";

    Dataset(JsonNode json) {
      super(json);
    }

    public String name() {
      return string("name");
    }

    public boolean isStarted() {
      return json().hasNonNull(LIVE);
    }

    /** Returns the member on which the dataset is or was last writable. */
    public String liveMember() {
      return string(LIVE);
    }

    public boolean isWritableOnLeader() {
      return field("serving").asBoolean();
    }

    public String originDescription() {
      return string("origin");
    }

    /** Returns the snapshots, oldest first. */
    public List<Generation> snapshots() {
      return listOf(field("generations"), Generation::new);
    }

    public List<DatasetReplica> replicas() {
      return listOf(field("copies"), DatasetReplica::new);
    }

    /** Returns the members on which replication of the dataset is failing. */
    public List<String> failingMembers() {
      return stringListField("failing");
    }

    public List<String> preservedCopies() {
      return stringListField("aside");
    }
  }

  /** One ZFS or btrfs snapshot of a replicated dataset. */
  public static final class Generation extends JsonView {

    Generation(JsonNode json) {
      super(json);
    }

    public String name() {
      return string("name");
    }

    public String takenAt() {
      return timestamp("at");
    }
  }

  /** The replica of a dataset on one member. */
  public static final class DatasetReplica extends JsonView {
    private static final String AGE_SECONDS = "ageSeconds";

    DatasetReplica(JsonNode json) {
      super(json);
    }

    public String member() {
      return string("member");
    }

    public boolean reachable() {
      return field("reachable").asBoolean();
    }

    public String state() {
      return string("state");
    }

    public String snapshotName() {
      return string("holds", "-");
    }

    public boolean hasAgeSeconds() {
      return json().hasNonNull(AGE_SECONDS);
    }

    public long ageSeconds() {
      return field(AGE_SECONDS).asLong();
    }

    public long bytesBehind() {
      return field("bytesBehind").asLong();
    }
  }
}
