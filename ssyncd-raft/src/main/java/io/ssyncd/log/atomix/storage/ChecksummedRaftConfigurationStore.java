package io.ssyncd.log.atomix.storage;

import io.atomix.cluster.MemberId;
import io.atomix.protocols.raft.storage.RaftStorage;
import io.atomix.protocols.raft.storage.system.Configuration;
import io.atomix.protocols.raft.storage.system.MetaStore;
import io.atomix.utils.serializer.Serializer;
import io.ssyncd.log.atomix.base.ChecksummedFile;
import io.ssyncd.log.atomix.base.FatalErrorHandler;
import io.ssyncd.log.atomix.codec.RaftKryoRegistrations;
import io.ssyncd.log.atomix.disk.TermFile;
import io.ssyncd.log.space.DiskReserve;
import java.io.File;
import java.io.IOException;
import java.io.RandomAccessFile;
import java.io.UncheckedIOException;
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
  /** Exceeds what Atomix writes for a configuration. */
  private static final int CONFIGURATION_ROOM_BYTES = 64 * 1024;

  private final ChecksummedFile backupCopy;
  private final Serializer serializer = Serializer.using(RaftKryoRegistrations.STORAGE);

  private final RandomAccessFile termFile;
  private final DiskReserve reserve;
  private final FatalErrorHandler halt;
  private byte @Nullable [] stored;

  public ChecksummedRaftConfigurationStore(RaftStorage storage, FatalErrorHandler halt)
      throws IOException {
    super(storage, Serializer.using(RaftKryoRegistrations.STORAGE));
    this.backupCopy = RaftConfigurationFile.backupFile(storage.directory().toPath());
    this.termFile =
        new RandomAccessFile(new File(storage.directory(), storage.prefix() + ".meta"), "rw");
    this.reserve = new DiskReserve(storage.directory().toPath());
    this.halt = halt;
    Configuration verified = super.loadConfiguration();
    this.stored = verified == null ? null : serializer.encode(verified);
  }

  @Override
  public synchronized void storeVote(@Nullable MemberId vote) {}

  @Override
  public synchronized void storeTerm(long term) {
    try {
      writeTerm(term);
    } catch (IOException e) {
      throw halt.haltForFailedWrite("cannot write the Raft term to disk: " + e, e);
    }
  }

  /** Like {@link #storeTerm}, but leaves a failure to the caller. */
  public synchronized void writeTerm(long term) throws IOException {
    reserve.overwrite(() -> TermFile.write(termFile, term));
  }

  /** Atomix calls this at every change of leader, and would read its file without a checksum. */
  @Override
  public synchronized @Nullable Configuration loadConfiguration() {
    return stored == null ? null : serializer.decode(stored);
  }

  @Override
  public synchronized void close() {
    try (termFile) {
      super.close();
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  @Override
  public synchronized void storeConfiguration(Configuration configuration) {
    byte[] encoded = serializer.encode(configuration);
    backupCopy.write(encoded);
    stored = encoded;
    try {
      reserve.makeRoom(CONFIGURATION_ROOM_BYTES);
    } catch (IOException e) {
      throw new UncheckedIOException("the disk has no space for the Raft configuration", e);
    }
    super.storeConfiguration(configuration);
  }
}
