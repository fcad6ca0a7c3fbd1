package io.ssyncd.data.disk;

import io.ssyncd.data.DatasetException;
import io.ssyncd.data.GenerationName;
import io.ssyncd.data.SnapshotOffer;
import io.ssyncd.data.disk.ZfsDatasetInfo.SnapshotOrBookmark;
import java.io.IOException;
import java.io.OutputStream;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Stream;

/**
 * Sends one replicated snapshot from this host's ZFS pool to another member. Dataset and snapshot
 * names from that member's request are untrusted, so they are never passed to a command.
 */
final class ZfsSnapshotOffer implements SnapshotOffer {
  /**
   * The name of the property by which the sender marks a dataset as encrypted, so that the receiver
   * refuses to store it unencrypted.
   */
  static final String ENCRYPTED = "encrypted";

  private static final Pattern RESUME_TOKEN = Pattern.compile("[0-9][0-9a-f-]+");
  private static final Pattern TARGET_GUID = Pattern.compile("\\s*toguid = 0x([0-9a-f]{1,16})");

  /**
   * Matches the flags {@code savedok} and {@code rawok} in a decoded ZFS resume token. ssyncd never
   * uses these flags, and rejects a token that has one.
   *
   * <p>With {@code savedok}, ZFS selects the dataset by the name in the token instead of by the
   * GUID. ssyncd validates only the GUID, so such a token could request a dataset that was not
   * offered.
   */
  private static final Pattern UNSUPPORTED_STREAM_FLAG =
      Pattern.compile("\\s*(savedok|rawok)\\b.*");

  private final ZfsPool pool;
  private final GenerationName name;
  private final List<ZfsDatasetInfo> parts;

  ZfsSnapshotOffer(ZfsPool pool, GenerationName name, List<ZfsDatasetInfo> tree) {
    this.pool = pool;
    this.name = name;
    this.parts = tree.stream().filter(part -> part.snapshot(name).isPresent()).toList();
  }

  @Override
  public List<DatasetOrSubvolume> offeredDatasetsOrSubvolumes() {
    return parts.stream().map(this::toOfferedDataset).toList();
  }

  private DatasetOrSubvolume toOfferedDataset(ZfsDatasetInfo dataset) {
    Map<String, String> properties = dataset.propertiesToSetOnReplica();
    if (dataset.isEncrypted()) {
      properties.put(ENCRYPTED, "yes");
    }
    return new DatasetOrSubvolume(
        dataset.path(),
        dataset.snapshot(name).orElseThrow().guid(),
        incrementalBaseCandidates(dataset).map(SnapshotOrBookmark::guid).toList(),
        properties);
  }

  private Stream<SnapshotOrBookmark> incrementalBaseCandidates(ZfsDatasetInfo dataset) {
    long before = dataset.snapshot(name).orElseThrow().creationTxg();
    return Stream.concat(dataset.snapshots().stream(), dataset.bookmarks().stream())
        .filter(each -> each.generation().isPresent() && each.creationTxg() < before);
  }

  @Override
  public void writeSendStream(StreamRequest request, OutputStream to) throws IOException {
    pool.zfs.copyOutputTo(
        request.resumeToken().isEmpty()
            ? buildSendArguments(request)
            : buildResumeArguments(request.resumeToken()),
        to);
  }

  private List<String> buildSendArguments(StreamRequest request) throws IOException {
    ZfsDatasetInfo part =
        parts.stream()
            .filter(each -> each.path().equals(request.path()))
            .findAny()
            .orElseThrow(
                () ->
                    DatasetException.refused(
                        "the requested child dataset is not part of the snapshot that the sender"
                            + " offered"));
    List<String> send = new ArrayList<>(List.of("send"));
    if (pool.isOpenZfs()) {
      // Pass -L so that the replica keeps this dataset's large blocks. Without -L, zfs send splits
      // them, and the replica could not send incremental streams back to this host after a
      // failover.
      send.add("-L");
    }
    if (!request.baseSnapshotId().isEmpty()) {
      SnapshotOrBookmark base =
          incrementalBaseCandidates(part)
              .filter(each -> each.guid().equals(request.baseSnapshotId()))
              .findFirst()
              .orElseThrow(
                  () ->
                      DatasetException.refused(
                          "the receiving member requested an incremental transfer from a base"
                              + " snapshot that the sender did not offer"));
      send.addAll(List.of("-i", base.name()));
    }
    send.add(part.snapshotName(name));
    return send;
  }

  /**
   * Validates a ZFS resume token, and returns the {@code zfs} arguments that resume the interrupted
   * send. A token could refer to any snapshot in the pool, so this method checks the snapshot GUID
   * in the token. The snapshot name in the token is not trusted, because ZFS treats it only as a
   * hint.
   */
  private List<String> buildResumeArguments(String token) throws IOException {
    List<String> contents;
    try {
      contents =
          RESUME_TOKEN.matcher(token).matches() ? pool.zfs.run("send", "-nvt", token) : List.of();
    } catch (DatasetException e) {
      throw DatasetException.refused(String.valueOf(e.getMessage()));
    }
    if (contents.stream().anyMatch(UNSUPPORTED_STREAM_FLAG.asMatchPredicate())) {
      throw DatasetException.refused(
          "the ZFS resume token belongs to a saved or raw stream, which ssyncd does not send");
    }
    List<String> targets =
        contents.stream()
            .map(TARGET_GUID::matcher)
            .filter(Matcher::matches)
            .map(found -> Long.toUnsignedString(Long.parseUnsignedLong(found.group(1), 16)))
            .toList();

    if (parts.stream()
        .flatMap(part -> part.ssyncdSnapshots().stream())
        .filter(each -> each.generation().orElseThrow().number() <= name.number())
        .noneMatch(each -> targets.equals(List.of(each.guid())))) {
      throw DatasetException.refused(
          "the ZFS resume token does not belong to a snapshot that ssyncd took of this dataset");
    }
    return List.of("send", "-t", token);
  }
}
