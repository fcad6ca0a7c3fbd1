package io.ssyncd.log.atomix.roster;

import io.ssyncd.log.LogConfig;
import io.ssyncd.log.atomix.codec.LastLogPosition;
import io.ssyncd.log.io.FieldReader;
import io.ssyncd.log.io.FieldWriter;
import java.util.HexFormat;
import java.util.Map;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/**
 * Distinguishes the history of one cluster from that of any other with the same name. Raft assumes
 * that entries with equal index and term are equal (Raft paper, section 5.3), which holds only
 * within one history.
 *
 * <p>The encoding is {@code id i64 | generation i64 | branch i64 | backup i64 | restoredIndex i64 |
 * n u8, each: name | directory i64}.
 *
 * @param id a random number
 * @param generation how often the history has {@linkplain #branch branched}
 * @param branch tells the branches of one history apart, and is 0 in generation 0
 * @param founders the {@linkplain IdentityStore#directoryId directory ID} of each member that took
 *     part in choosing the identity. Only these directories may belong to the history without
 *     having stored the identity yet.
 * @param backup the fingerprint of the backup from which the cluster was formed, or 0
 * @param restoredIndex the last log index that this backup covers, or 0
 */
public record ClusterIdentity(
    long id,
    long generation,
    long branch,
    Map<String, Long> founders,
    long backup,
    long restoredIndex) {
  /** The maximum size of an encoded identity, including the flag that says whether it exists. */
  public static final int MAX_BYTES = 42 + LogConfig.MAX_MEMBERS * (256 + Long.BYTES);

  public ClusterIdentity {
    founders = Map.copyOf(founders);
  }

  /** Creates the identity of a new history. */
  public ClusterIdentity(long id, Map<String, Long> founders, long backup, long restoredIndex) {
    this(id, 0, 0, founders, backup, restoredIndex);
  }

  /**
   * Returns the identity under which a minority's logs continue. They may lack committed entries,
   * so the other members' old directories must be rejected if they return.
   *
   * @param survivors the directories that change to the new identity
   */
  public ClusterIdentity branch(long newBranch, Map<String, Long> survivors) {
    return new ClusterIdentity(id, generation + 1, newBranch, survivors, backup, restoredIndex);
  }

  /** Returns whether a directory that stores {@code stored} must change to this identity. */
  public boolean replaces(@Nullable ClusterIdentity stored, String member, long directoryId) {
    return Long.valueOf(directoryId).equals(founders.get(member))
        && (stored == null || (stored.id == id && stored.generation < generation));
  }

  /** Returns the 16 hexadecimal digits that members compare. */
  public String text() {
    return HexFormat.of().toHexDigits(id ^ branch);
  }

  /** Returns the entry with which every founder's log ends before the first election. */
  public LastLogPosition origin() {
    return backup == 0 ? LastLogPosition.EMPTY : new LastLogPosition(1, restoredIndex + 1);
  }

  /** Writes a flag that says whether there is an identity, and then the identity. */
  public static void write(@Nullable ClusterIdentity identity, FieldWriter to) {
    to.writeBoolean(identity != null);
    if (identity != null) {
      to.writeI64(identity.id).writeI64(identity.generation).writeI64(identity.branch);
      to.writeI64(identity.backup).writeI64(identity.restoredIndex);
      to.writeU8(identity.founders.size());
      new TreeMap<>(identity.founders).forEach((name, id) -> to.writeName(name).writeI64(id));
    }
  }

  /** Reads what {@link #write} wrote. */
  public static @Nullable ClusterIdentity read(FieldReader from) {
    if (!from.readBoolean()) {
      return null;
    }
    long id = from.readI64();
    long generation = from.readI64();
    long branch = from.readI64();
    long backup = from.readI64();
    long restoredIndex = from.readI64();
    Map<String, Long> founders = new TreeMap<>();
    for (int left = from.readU8(); left > 0; left--) {
      founders.put(from.readName(), from.readI64());
    }
    return new ClusterIdentity(id, generation, branch, founders, backup, restoredIndex);
  }
}
