package io.ssyncd.data.cluster;

import io.ssyncd.data.Generation;
import io.ssyncd.data.SnapshotOffer;
import io.ssyncd.data.stream.DataClient;
import io.ssyncd.data.stream.TransferThrottle;
import io.ssyncd.log.io.DataEncoder;
import java.io.DataInput;
import java.io.IOException;
import java.io.OutputStream;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.atomic.LongAdder;
import org.jspecify.annotations.Nullable;

/**
 * Sends requests about one dataset to another balancer. A request consists of the format version
 * (u8), the request type (u8), the dataset name and the arguments. A response begins with the
 * format version. The request types are:
 *
 * <ul>
 *   <li>OFFER asks for a newer snapshot. It takes the requester's newest snapshot and a preferred
 *       snapshot, both optional. It returns a newer snapshot, if any, with the ZFS datasets or
 *       btrfs subvolume that it covers.
 *   <li>RELEASE asks the former leader to hand over the dataset. It takes the new leader's epoch
 *       (i64) and dataset metadata, and returns the same as OFFER.
 *   <li>SNAPSHOT asks the leader to take a snapshot. It returns the newest snapshot, and a flag
 *       (u8) that says whether the dataset has unreplicated nested mounts or subvolumes.
 *   <li>SEND takes a path, a base snapshot and a resume token. It returns the raw send stream of
 *       the last offered snapshot, without a format version.
 * </ul>
 */
final class RemoteDatasetClient implements AutoCloseable {
  static final int OFFER = 1;
  static final int RELEASE = 2;
  static final int SNAPSHOT = 3;
  static final int SEND = 4;

  /**
   * Set in the request type if the cluster's identity follows the dataset name. It is unset until
   * the cluster has an identity.
   */
  static final int WITH_IDENTITY = 0x80;

  private final DatasetClusterGateway cluster;
  private final String set;
  private final DataClient client;
  private final TransferThrottle throttle;
  private final LongAdder pulledBytes;

  RemoteDatasetClient(
      DatasetClusterGateway cluster,
      String member,
      String set,
      TransferThrottle throttle,
      LongAdder pulledBytes)
      throws IOException {
    this.throttle = throttle;
    this.cluster = cluster;
    this.set = set;
    this.client = cluster.connect(member);
    this.pulledBytes = pulledBytes;
  }

  /**
   * Tells the other member which snapshot this member has, and returns a newer snapshot that can be
   * pulled from it, if any.
   *
   * @param newestLocal this member's newest snapshot, or null if it has none
   * @param preferred the snapshot to offer instead of the newest one, for example to resume its
   *     transfer. The other member offers it only if it has it, it is newer than {@code
   *     newestLocal}, and the Raft log lists it as held by or offered to a replica.
   */
  Optional<OfferedGeneration> requestNewerSnapshot(
      @Nullable Generation newestLocal, @Nullable Generation preferred) throws IOException {
    return sendRequestAndReadOffer(
        encodeRequest(
            OFFER,
            out -> {
              DatasetCodec.writeOptional(out, newestLocal);
              DatasetCodec.writeOptional(out, preferred);
            }));
  }

  /**
   * Reports this member's newest snapshot generation to the other member, without pulling a newer
   * one.
   */
  void reportNewestLocalGeneration(Generation newestLocal) throws IOException {
    var unused = requestNewerSnapshot(newestLocal, null);
  }

  /**
   * Asks the former leader to take its writable dataset offline, so that this member can take over.
   * Returns the former leader's final snapshot, if any, ready to be pulled.
   *
   * @param epoch the Raft log index at which this member's leadership began
   * @param catalogue this member's copy of the dataset's metadata
   */
  Optional<OfferedGeneration> requestDatasetHandover(long epoch, DatasetCatalogue catalogue)
      throws IOException {
    return sendRequestAndReadOffer(
        encodeRequest(
            RELEASE,
            out -> {
              out.writeLong(epoch);
              DatasetCodec.write(out, catalogue);
            }));
  }

  DatasetSnapshotResponse requestNewSnapshot() throws IOException {
    return DatasetSnapshotResponse.decode(client.sendRequest(encodeRequest(SNAPSHOT, out -> {})));
  }

  private Optional<OfferedGeneration> sendRequestAndReadOffer(byte[] encodedRequest)
      throws IOException {
    DataInput in = DatasetCodec.openMessageForReading(client.sendRequest(encodedRequest));
    Generation generation = DatasetCodec.readOptionalGeneration(in);
    if (generation == null) {
      return Optional.empty();
    }
    List<SnapshotOffer.DatasetOrSubvolume> parts = DatasetCodec.readDatasetsOrSubvolumes(in);
    return Optional.of(
        new OfferedGeneration(
            generation,
            new SnapshotOffer() {
              @Override
              public List<DatasetOrSubvolume> offeredDatasetsOrSubvolumes() {
                return parts;
              }

              @Override
              public int maxConcurrentStreams() {
                return cluster.config.streams();
              }

              @Override
              public void writeSendStream(StreamRequest request, OutputStream to)
                  throws IOException {
                client.sendRequestAndCopyResponseTo(
                    encodeSendRequest(request), throttle, to, pulledBytes);
              }
            }));
  }

  private byte[] encodeSendRequest(SnapshotOffer.StreamRequest request) {
    return encodeRequest(
        SEND,
        out -> {
          out.writeUTF(request.path());
          out.writeUTF(request.baseSnapshotId());
          out.writeUTF(request.resumeToken());
        });
  }

  private byte[] encodeRequest(int requestType, DataEncoder.Fields bodyWriter) {
    String identity = cluster.clusterIdentity();
    return DatasetCodec.encodeWithFormatByte(
        out -> {
          out.writeByte(identity.isEmpty() ? requestType : requestType | WITH_IDENTITY);
          out.writeUTF(set);
          if (!identity.isEmpty()) {
            out.writeUTF(identity);
          }
          bodyWriter.writeTo(out);
        });
  }

  /**
   * Closes the connections, which fails all requests in progress. Any thread may call this method.
   */
  @Override
  public void close() {
    client.close();
  }
}
