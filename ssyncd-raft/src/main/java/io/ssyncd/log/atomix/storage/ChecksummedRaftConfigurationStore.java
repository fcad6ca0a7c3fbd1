package io.ssyncd.log.atomix.storage;

import io.atomix.cluster.MemberId;
import io.atomix.protocols.raft.storage.RaftStorage;
import io.atomix.protocols.raft.storage.system.Configuration;
import io.atomix.protocols.raft.storage.system.MetaStore;
import io.atomix.utils.serializer.Serializer;
import io.ssyncd.log.atomix.base.ChecksummedFile;
import io.ssyncd.log.atomix.codec.RaftKryoRegistrations;
import org.jspecify.annotations.Nullable;

/**
 * An Atomix metadata store that also keeps a checksummed backup of the Raft configuration. The
 * backup is needed because Atomix 3.1.12 overwrites its configuration file in place and without a
 * checksum. The backup is written atomically, before Atomix's file. If the two differ at startup,
 * the backup is used; see {@link RaftConfigurationFile}.
 *
 * <p>It stores no votes, because {@link io.ssyncd.log.atomix.disk.VoteLedger} does. Atomix would
 * flush its own copy three times per election.
 *
 * <p>Used on the Raft thread.
 */
public final class ChecksummedRaftConfigurationStore extends MetaStore {
  private final ChecksummedFile backupCopy;
  private final Serializer serializer = Serializer.using(RaftKryoRegistrations.STORAGE);

  public ChecksummedRaftConfigurationStore(RaftStorage storage) {
    super(storage, Serializer.using(RaftKryoRegistrations.STORAGE));
    this.backupCopy = RaftConfigurationFile.backupFile(storage.directory().toPath());
  }

  /** Only erases a vote that an earlier release stored, which Atomix would load at each start. */
  @Override
  public synchronized void storeVote(@Nullable MemberId vote) {
    if (loadVote() != null) {
      super.storeVote(null);
    }
  }

  @Override
  public synchronized void storeConfiguration(Configuration configuration) {
    backupCopy.write(serializer.encode(configuration));
    super.storeConfiguration(configuration);
  }
}
