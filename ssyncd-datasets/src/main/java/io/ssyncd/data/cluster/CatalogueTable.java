package io.ssyncd.data.cluster;

import io.ssyncd.log.Outcome;
import io.ssyncd.log.UnsupportedEntryException;
import java.io.DataInput;
import java.io.IOException;
import java.util.Map;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.UUID;
import org.jspecify.annotations.Nullable;

/**
 * The replicated catalogues of all datasets. A log entry is applied only if it belongs to the
 * current epoch and was derived from the current catalogue (compare-and-set). Any thread may read
 * the table.
 *
 * <pre>
 * entry:    format u8 | set | digest of the catalogue before, or 0, i64 | catalogue
 * snapshot: format u8 | n u8, (set | catalogue)[n]
 * </pre>
 */
final class CatalogueTable {
  /**
   * The maximum number of datasets that were ever started. Datasets that are no longer configured
   * stay in the table.
   */
  static final int MOST_SETS = 255;

  private volatile SortedMap<String, Catalogue> sets = new TreeMap<>();

  /** Returns a dataset's catalogue, or null if its replication has not been started. */
  @Nullable Catalogue of(String set) {
    return sets.get(set);
  }

  static byte[] entry(String set, @Nullable Catalogue before, Catalogue next) {
    return Codec.message(
        out -> {
          out.writeUTF(set);
          out.writeLong(digestOf(before));
          Codec.write(out, next);
        });
  }

  Outcome apply(byte[] entry, long epoch) {
    if (entry.length > 0 && (entry[0] & 0xFF) > Codec.FORMAT) {
      throw new UnsupportedEntryException(
          "a Raft log entry for a dataset has the unsupported format " + (entry[0] & 0xFF));
    }
    try {
      DataInput in = Codec.fields(entry);
      return replace(in.readUTF(), in.readLong(), Codec.catalogue(in), epoch);
    } catch (IOException e) {
      return Outcome.MALFORMED;
    }
  }

  private Outcome replace(String set, long before, Catalogue next, long epoch) {
    if (next.epoch() != epoch) {
      return Outcome.STALE_EPOCH;
    }
    if (next.equals(of(set))) {
      return Outcome.DUPLICATE;
    }
    SortedMap<String, Catalogue> all = new TreeMap<>(sets);
    if (digestOf(all.put(set, next)) != before || all.size() > MOST_SETS) {
      return Outcome.CONFLICT;
    }
    sets = all;
    return Outcome.APPLIED;
  }

  byte[] snapshot() {
    SortedMap<String, Catalogue> now = sets;
    return Codec.message(
        out -> {
          out.writeByte(now.size());
          for (Map.Entry<String, Catalogue> set : now.entrySet()) {
            out.writeUTF(set.getKey());
            Codec.write(out, set.getValue());
          }
        });
  }

  void restore(byte[] snapshot) throws IOException {
    DataInput in = Codec.fields(snapshot);
    SortedMap<String, Catalogue> read = new TreeMap<>();
    for (int left = in.readUnsignedByte(); left > 0; left--) {
      read.put(in.readUTF(), Codec.catalogue(in));
    }
    sets = read;
  }

  long digest() {
    return hash(snapshot());
  }

  private static long digestOf(@Nullable Catalogue catalogue) {
    return catalogue == null ? 0 : hash(Codec.message(out -> Codec.write(out, catalogue)));
  }

  private static long hash(byte[] bytes) {
    return UUID.nameUUIDFromBytes(bytes).getLeastSignificantBits();
  }
}
