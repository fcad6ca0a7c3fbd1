package io.ssyncd.data.cluster;

import io.ssyncd.data.DatasetException;
import io.ssyncd.data.SnapshotOffer;
import io.ssyncd.data.stream.DataPort;
import java.io.DataInput;
import java.io.IOException;
import java.io.OutputStream;
import java.time.Duration;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Future;

/**
 * Handles the requests that other members send through a {@link RemoteDatasetClient}. Thread-safe.
 */
final class DatasetRequestHandler implements DataPort.Handler {
  /**
   * How long another member's request may wait for a local disk operation. The limit keeps a hung
   * disk on this host from blocking that member's takeover of the dataset.
   */
  private static final int TIMEOUT_SECONDS = 60;

  private final DatasetClusterGateway cluster;
  private final Map<String, DatasetWorker> workers;
  private final Map<Requester, SnapshotOffer> offers = new ConcurrentHashMap<>();

  private record Requester(String member, String datasetName) {}

  DatasetRequestHandler(DatasetClusterGateway cluster, Map<String, DatasetWorker> workers) {
    this.cluster = cluster;
    this.workers = workers;
  }

  @Override
  public void handle(String member, byte[] request, OutputStream to) throws IOException {
    if (cluster.balancerMembers().stream().noneMatch(each -> each.name().equals(member))) {
      throw DatasetException.refused(member + " is not a balancer in this cluster");
    }
    DataInput in = DatasetCodec.openMessageForReading(request);
    int type = in.readUnsignedByte();
    int kind = type & ~RemoteDatasetClient.WITH_IDENTITY;
    Requester requester = new Requester(member, in.readUTF());
    // Certificates carry only the cluster's name, which two histories can share.
    if (!cluster.clusterIdentity().equals(type == kind ? "" : in.readUTF())) {
      throw DatasetException.refused(
          member + " and " + cluster.self + " hold the histories of different clusters");
    }
    DatasetWorker set = workers.get(requester.datasetName());
    if (set == null) {
      throw DatasetException.refused(
          "the requested dataset is not configured on the sending member");
    }
    switch (kind) {
      case RemoteDatasetClient.OFFER ->
          sendOffer(
              requester,
              awaitTaskWithKeepAlives(
                  set.submitRequestForNewerSnapshot(
                      member,
                      DatasetCodec.readOptionalGeneration(in),
                      DatasetCodec.readOptionalGeneration(in)),
                  to),
              to);
      case RemoteDatasetClient.RELEASE ->
          sendOffer(
              requester,
              awaitTaskWithKeepAlives(
                  set.submitHandoverToNewLeader(in.readLong(), DatasetCodec.readCatalogue(in)), to),
              to);
      case RemoteDatasetClient.SNAPSHOT ->
          to.write(awaitTaskWithKeepAlives(set.submitTakeSnapshot(), to).encode());
      case RemoteDatasetClient.SEND ->
          Optional.ofNullable(offers.get(requester))
              .orElseThrow(
                  () ->
                      new IOException(
                          "a member requested a dataset transfer without first asking the sending"
                              + " member which snapshot it offers"))
              .writeSendStream(
                  new SnapshotOffer.StreamRequest(in.readUTF(), in.readUTF(), in.readUTF()), to);
      default ->
          throw DatasetException.refused(
              "this release does not support dataset requests of type " + kind);
    }
  }

  private void sendOffer(Requester requester, Optional<OfferedGeneration> offered, OutputStream to)
      throws IOException {
    offers.compute(
        requester, (unused, before) -> offered.map(OfferedGeneration::offer).orElse(null));
    to.write(
        DatasetCodec.encodeWithFormatByte(
            out -> {
              DatasetCodec.writeOptional(
                  out, offered.map(OfferedGeneration::generation).orElse(null));
              if (offered.isPresent()) {
                DatasetCodec.write(out, offered.get().offer().offeredDatasetsOrSubvolumes());
              }
            }));
  }

  /**
   * Waits for a task, and sends a keep-alive to the requester every second. After a timeout or
   * disconnect, cancels the task if it has not started.
   */
  private static <T> T awaitTaskWithKeepAlives(Future<T> work, OutputStream to) throws IOException {
    try {
      for (int i = 0; i < TIMEOUT_SECONDS; i++) {
        if (BlockingWaits.pollUntil(work::isDone, Duration.ofSeconds(1))) {
          return BlockingWaits.awaitResult(work);
        }
        to.flush();
      }
      throw new IOException(
          "the sending member's disk operation timed out after " + TIMEOUT_SECONDS + " s");
    } finally {
      work.cancel(false);
    }
  }
}
