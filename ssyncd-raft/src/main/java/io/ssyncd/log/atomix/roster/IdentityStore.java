package io.ssyncd.log.atomix.roster;

import io.ssyncd.log.atomix.base.ChecksummedFile;
import io.ssyncd.log.io.FieldReader;
import io.ssyncd.log.io.FieldWriter;
import java.nio.file.Path;
import java.security.SecureRandom;
import org.jspecify.annotations.Nullable;

/**
 * Stores the {@link ClusterIdentity} with the log. Every change is synced to disk before it becomes
 * visible. Thread-safe.
 *
 * <p>The file's content is {@code version u8 = 1 | directory ID i64 | vote | identity}.
 */
public final class IdentityStore {
  public static final String FILE = "cluster-id";
  private static final int VERSION = 1;
  private static final int MAX_BYTES = 25 + 2 * ClusterIdentity.MAX_BYTES;

  private final ChecksummedFile file;
  private final long directoryId;
  private volatile FormationVote vote = FormationVote.NONE;
  private volatile @Nullable ClusterIdentity identity;

  /**
   * Loads the file, or creates it if it is missing.
   *
   * @throws IllegalArgumentException if the file is malformed
   */
  public IdentityStore(Path logDirectory) {
    file = new ChecksummedFile(logDirectory, FILE, MAX_BYTES);
    byte[] stored = file.read();
    if (stored == null) {
      directoryId = new SecureRandom().nextLong();
      store(FormationVote.NONE, null);
    } else {
      FieldReader from =
          new FieldReader("the cluster identity", stored, MAX_BYTES).requireVersion(VERSION);
      directoryId = from.readI64();
      vote = FormationVote.read(from);
      identity = ClusterIdentity.read(from);
    }
  }

  /** Returns a random number that tells this directory from the member's earlier and later ones. */
  public long directoryId() {
    return directoryId;
  }

  public FormationVote vote() {
    return vote;
  }

  /** Returns null before this member has joined, and in a cluster that has no identity yet. */
  public @Nullable ClusterIdentity identity() {
    return identity;
  }

  public synchronized void setVote(FormationVote newVote) {
    if (!newVote.equals(vote)) {
      store(newVote, identity);
    }
  }

  public synchronized void setIdentity(@Nullable ClusterIdentity newIdentity) {
    if (newIdentity != null || identity != null) {
      store(vote, newIdentity);
    }
  }

  private void store(FormationVote newVote, @Nullable ClusterIdentity newIdentity) {
    FieldWriter to = new FieldWriter().writeU8(VERSION).writeI64(directoryId);
    newVote.write(to);
    ClusterIdentity.write(newIdentity, to);
    file.write(to.toByteArray());
    vote = newVote;
    identity = newIdentity;
  }
}
