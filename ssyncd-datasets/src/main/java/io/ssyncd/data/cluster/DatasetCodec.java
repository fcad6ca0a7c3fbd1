package io.ssyncd.data.cluster;

import io.ssyncd.data.DatasetSnapshot;
import io.ssyncd.data.Generation;
import io.ssyncd.data.GenerationName;
import io.ssyncd.data.SnapshotOffer;
import io.ssyncd.data.stream.DataPort;
import io.ssyncd.log.io.DataEncoder;
import java.io.ByteArrayInputStream;
import java.io.DataInput;
import java.io.DataInputStream;
import java.io.DataOutput;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.SortedMap;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/**
 * Serialises a dataset's metadata in the Raft log (its catalogue), and the snapshots offered for
 * transfer. In the layout below, a generation is a snapshot, and a part is one ZFS dataset or btrfs
 * subvolume. {@code pinned} is the snapshot last offered to a replica, or its rollback target.
 * Strings are encoded by {@link DataOutput#writeUTF}.
 *
 * <pre>
 * catalogue:  epoch i64 | liveMember | liveId | origin | n u8, generation[n] | n u8, replica[n]
 * replica:    member | newestComplete | diverged u8 | pinned | lastContactMs i64
 * generation: epoch i64 | number i64 | id | digest i64 | takenMs i64 | confirmedMs i64
 *             | totalWrittenBytes i64
 * newestComplete, pinned: 0 u8 if absent, otherwise 1 u8 | generation
 * parts:      n u16, (path | id | n u16, base[n] | n u8, (property | value)[n])[n]
 * </pre>
 */
final class DatasetCodec {
  /**
   * The format version, which is the first byte of log entries, Raft snapshots, requests and member
   * status messages.
   */
  static final int FORMAT = DataPort.DATASETS;

  private DatasetCodec() {}

  static byte[] encodeWithFormatByte(DataEncoder.Fields fields) {
    return DataEncoder.encode(
        out -> {
          out.writeByte(FORMAT);
          fields.writeTo(out);
        });
  }

  static DataInput openMessageForReading(byte[] message) throws IOException {
    DataInput in = new DataInputStream(new ByteArrayInputStream(message));
    int format = in.readUnsignedByte();
    if (format != FORMAT) {
      throw new IOException(
          "the dataset state has format "
              + format
              + ", but this release reads only format "
              + FORMAT);
    }
    return in;
  }

  static void write(DataOutput out, DatasetCatalogue catalogue) throws IOException {
    out.writeLong(catalogue.epoch());
    out.writeUTF(catalogue.liveMember());
    out.writeUTF(catalogue.liveDatasetId());
    out.writeUTF(catalogue.origin());
    out.writeByte(catalogue.generations().size());
    for (Generation generation : catalogue.generations()) {
      write(out, generation);
    }
    out.writeByte(catalogue.replicas().size());
    for (Map.Entry<String, DatasetCatalogue.ReplicaState> copy : catalogue.replicas().entrySet()) {
      out.writeUTF(copy.getKey());
      writeOptional(out, copy.getValue().newestComplete());
      out.writeBoolean(copy.getValue().diverged());
      writeOptional(out, copy.getValue().offeredOrRollbackTarget());
      out.writeLong(copy.getValue().lastContactMs());
    }
  }

  static void write(DataOutput out, Generation generation) throws IOException {
    out.writeLong(generation.name().epoch());
    out.writeLong(generation.name().number());
    out.writeUTF(generation.snapshot().id());
    out.writeLong(generation.snapshot().digest());
    out.writeLong(generation.takenMs());
    out.writeLong(generation.lastConfirmedCurrentMs());
    out.writeLong(generation.totalWrittenBytes());
  }

  static void write(DataOutput out, List<SnapshotOffer.DatasetOrSubvolume> datasetsOrSubvolumes)
      throws IOException {
    out.writeShort(datasetsOrSubvolumes.size());
    for (SnapshotOffer.DatasetOrSubvolume part : datasetsOrSubvolumes) {
      out.writeUTF(part.path());
      out.writeUTF(part.id());
      out.writeShort(part.incrementalBaseIds().size());
      for (String base : part.incrementalBaseIds()) {
        out.writeUTF(base);
      }
      out.writeByte(part.properties().size());
      for (Map.Entry<String, String> property : part.properties().entrySet()) {
        out.writeUTF(property.getKey());
        out.writeUTF(property.getValue());
      }
    }
  }

  static void writeOptional(DataOutput out, @Nullable Generation generation) throws IOException {
    out.writeBoolean(generation != null);
    if (generation != null) {
      write(out, generation);
    }
  }

  static DatasetCatalogue readCatalogue(DataInput in) throws IOException {
    long epoch = in.readLong();
    String live = in.readUTF();
    String liveId = in.readUTF();
    String origin = in.readUTF();
    List<Generation> generations = new ArrayList<>();
    for (int left = in.readUnsignedByte(); left > 0; left--) {
      generations.add(readGeneration(in));
    }
    if (generations.isEmpty()) {
      throw new IOException("the dataset state is corrupt: it lists no generation (snapshot)");
    }
    SortedMap<String, DatasetCatalogue.ReplicaState> copies = new TreeMap<>();
    for (int left = in.readUnsignedByte(); left > 0; left--) {
      copies.put(
          in.readUTF(),
          new DatasetCatalogue.ReplicaState(
              readOptionalGeneration(in),
              in.readBoolean(),
              readOptionalGeneration(in),
              in.readLong()));
    }
    return new DatasetCatalogue(epoch, live, liveId, origin, generations, copies);
  }

  static Generation readGeneration(DataInput in) throws IOException {
    GenerationName name = new GenerationName(in.readLong(), in.readLong());
    return new Generation(
        new DatasetSnapshot(name, in.readUTF(), in.readLong()),
        in.readLong(),
        in.readLong(),
        in.readLong());
  }

  static @Nullable Generation readOptionalGeneration(DataInput in) throws IOException {
    return in.readBoolean() ? readGeneration(in) : null;
  }

  static List<SnapshotOffer.DatasetOrSubvolume> readDatasetsOrSubvolumes(DataInput in)
      throws IOException {
    List<SnapshotOffer.DatasetOrSubvolume> parts = new ArrayList<>();
    for (int left = in.readUnsignedShort(); left > 0; left--) {
      SnapshotOffer.DatasetOrSubvolume part =
          new SnapshotOffer.DatasetOrSubvolume(
              in.readUTF(), in.readUTF(), new ArrayList<>(), new TreeMap<>());
      for (int bases = in.readUnsignedShort(); bases > 0; bases--) {
        part.incrementalBaseIds().add(in.readUTF());
      }
      for (int properties = in.readUnsignedByte(); properties > 0; properties--) {
        part.properties().put(in.readUTF(), in.readUTF());
      }
      parts.add(part);
    }
    return parts;
  }
}
