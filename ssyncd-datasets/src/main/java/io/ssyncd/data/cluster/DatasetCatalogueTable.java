package io.ssyncd.data.cluster;

import io.ssyncd.log.Outcome;
import io.ssyncd.log.StateMachine;
import io.ssyncd.log.UnsupportedEntryException;
import java.io.DataInput;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.util.Map;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.UUID;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;

/**
 * Holds the replicated catalogue of each dataset, which records its snapshots, its replicas and the
 * member on which it is writable. A log entry is applied only if it comes from the current leader
 * epoch and was derived from the current catalogue (compare-and-set). Any thread may read the
 * catalogues.
 *
 * <p>The binary formats are:
 *
 * <ul>
 *   <li>Log entry: format version (u8), dataset name, digest of the previous catalogue or 0 (i64),
 *       new catalogue.
 *   <li>Raft snapshot: format version (u8), number of datasets (u8), then the name and catalogue of
 *       each dataset.
 * </ul>
 */
final class DatasetCatalogueTable implements StateMachine {
  /**
   * The maximum number of datasets for which replication was ever started. A dataset still counts
   * after it has been removed from the configuration.
   */
  static final int MAX_DATASETS = 255;

  private final LongSupplier leaderEpoch;
  private volatile SortedMap<String, DatasetCatalogue> catalogues = new TreeMap<>();

  DatasetCatalogueTable(LongSupplier leaderEpoch) {
    this.leaderEpoch = leaderEpoch;
  }

  /**
   * Returns a dataset's replicated metadata (its snapshots, replicas and writable member), or null
   * if its replication has not been started.
   */
  @Nullable DatasetCatalogue get(String datasetName) {
    return catalogues.get(datasetName);
  }

  static byte[] encodeLogEntry(
      String datasetName, @Nullable DatasetCatalogue expected, DatasetCatalogue next) {
    return DatasetCodec.encodeWithFormatByte(
        out -> {
          out.writeUTF(datasetName);
          out.writeLong(digestOf(expected));
          DatasetCodec.write(out, next);
        });
  }

  @Override
  public Outcome apply(long index, byte[] entry) {
    long epoch = leaderEpoch.getAsLong();
    if (entry.length > 0 && (entry[0] & 0xFF) > DatasetCodec.FORMAT) {
      throw new UnsupportedEntryException(
          "a Raft log entry for a dataset has the unsupported format " + (entry[0] & 0xFF));
    }
    try {
      DataInput in = DatasetCodec.openMessageForReading(entry);
      return compareAndSet(in.readUTF(), in.readLong(), DatasetCodec.readCatalogue(in), epoch);
    } catch (IOException e) {
      return Outcome.MALFORMED;
    }
  }

  private Outcome compareAndSet(
      String datasetName, long expectedDigest, DatasetCatalogue next, long epoch) {
    if (next.epoch() != epoch) {
      return Outcome.STALE_EPOCH;
    }
    if (next.equals(get(datasetName))) {
      return Outcome.DUPLICATE;
    }
    SortedMap<String, DatasetCatalogue> all = new TreeMap<>(catalogues);
    if (digestOf(all.put(datasetName, next)) != expectedDigest || all.size() > MAX_DATASETS) {
      return Outcome.CONFLICT;
    }
    catalogues = all;
    return Outcome.APPLIED;
  }

  byte[] encodeForRaftSnapshot() {
    SortedMap<String, DatasetCatalogue> now = catalogues;
    return DatasetCodec.encodeWithFormatByte(
        out -> {
          out.writeByte(now.size());
          for (Map.Entry<String, DatasetCatalogue> set : now.entrySet()) {
            out.writeUTF(set.getKey());
            DatasetCodec.write(out, set.getValue());
          }
        });
  }

  @Override
  public void writeSnapshot(OutputStream to) throws IOException {
    to.write(encodeForRaftSnapshot());
  }

  @Override
  public void readSnapshot(InputStream from) throws IOException {
    DataInput in = DatasetCodec.openMessageForReading(from.readAllBytes());
    SortedMap<String, DatasetCatalogue> read = new TreeMap<>();
    for (int left = in.readUnsignedByte(); left > 0; left--) {
      read.put(in.readUTF(), DatasetCodec.readCatalogue(in));
    }
    catalogues = read;
  }

  @Override
  public long stateDigest() {
    return hash(encodeForRaftSnapshot());
  }

  private static long digestOf(@Nullable DatasetCatalogue catalogue) {
    return catalogue == null
        ? 0
        : hash(DatasetCodec.encodeWithFormatByte(out -> DatasetCodec.write(out, catalogue)));
  }

  private static long hash(byte[] bytes) {
    return UUID.nameUUIDFromBytes(bytes).getLeastSignificantBits();
  }
}
