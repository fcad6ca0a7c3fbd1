package io.ssyncd.data.disk;

import io.ssyncd.data.DataException;
import io.ssyncd.data.GenerationName;
import io.ssyncd.data.Offer;
import io.ssyncd.data.disk.ZfsPart.Mark;
import java.io.IOException;
import java.io.OutputStream;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Stream;

/**
 * Offers a generation in this host's ZFS pool. Names from a remote request are never passed to a
 * command.
 */
final class ZfsOffer implements Offer {
  /**
   * The offered property that marks a dataset as encrypted, so that the receiver must not store it
   * unencrypted.
   */
  static final String ENCRYPTED = "encrypted";

  private static final Pattern TOKEN = Pattern.compile("[0-9][0-9a-f-]+");
  private static final Pattern TARGET = Pattern.compile("\\s*toguid = 0x([0-9a-f]{1,16})");

  /**
   * Matches the resume token flags of saved and raw streams, which ssyncd never sends. For a saved
   * stream, ZFS selects the dataset by name instead of by GUID.
   */
  private static final Pattern OTHER_KIND = Pattern.compile("\\s*(savedok|rawok)\\b.*");

  private final ZfsPool pool;
  private final GenerationName name;
  private final List<ZfsPart> parts;

  ZfsOffer(ZfsPool pool, GenerationName name, List<ZfsPart> tree) {
    this.pool = pool;
    this.name = name;
    this.parts = tree.stream().filter(part -> part.snapshot(name).isPresent()).toList();
  }

  @Override
  public List<Part> parts() {
    return parts.stream().map(this::describe).toList();
  }

  private Part describe(ZfsPart part) {
    Map<String, String> properties = part.carried();
    if (part.isEncrypted()) {
      properties.put(ENCRYPTED, "yes");
    }
    return new Part(
        part.path(),
        part.snapshot(name).orElseThrow().guid(),
        bases(part).map(Mark::guid).toList(),
        properties);
  }

  private Stream<Mark> bases(ZfsPart part) {
    long before = part.snapshot(name).orElseThrow().transaction();
    return Stream.concat(part.snapshots().stream(), part.bookmarks().stream())
        .filter(each -> each.generation().isPresent() && each.transaction() < before);
  }

  @Override
  public void send(Request request, OutputStream to) throws IOException {
    pool.zfs.copy(request.token().isEmpty() ? begin(request) : resume(request.token()), to);
  }

  private List<String> begin(Request request) throws IOException {
    ZfsPart part =
        parts.stream()
            .filter(each -> each.path().equals(request.path()))
            .findAny()
            .orElseThrow(
                () ->
                    DataException.refused(
                        "the requested child dataset is not part of the snapshot that the sender"
                            + " offered"));
    List<String> send = new ArrayList<>(List.of("send"));
    if (pool.isOpenZfs()) {
      send.add(
          "-L"); // Send large blocks intact, because a replica with split blocks could not send
                 // incremental
      // streams back.
    }
    if (!request.base().isEmpty()) {
      Mark base =
          bases(part)
              .filter(each -> each.guid().equals(request.base()))
              .findFirst()
              .orElseThrow(
                  () ->
                      DataException.refused(
                          "the receiving member requested an incremental transfer from a base"
                              + " snapshot that the sender did not offer"));
      send.addAll(List.of("-i", base.name()));
    }
    send.add(part.at(name));
    return send;
  }

  /**
   * Returns the arguments to resume a send, after validating the token. A token can refer to any
   * snapshot in the pool, so its GUID is checked; the name in the token is only a hint.
   */
  private List<String> resume(String token) throws IOException {
    List<String> contents;
    try {
      contents = TOKEN.matcher(token).matches() ? pool.zfs.run("send", "-nvt", token) : List.of();
    } catch (DataException e) {
      throw DataException.refused(String.valueOf(e.getMessage()));
    }
    if (contents.stream().anyMatch(OTHER_KIND.asMatchPredicate())) {
      throw DataException.refused(
          "the ZFS resume token belongs to a saved or raw stream, which ssyncd does not send");
    }
    List<String> targets =
        contents.stream()
            .map(TARGET::matcher)
            .filter(Matcher::matches)
            .map(found -> Long.toUnsignedString(Long.parseUnsignedLong(found.group(1), 16)))
            .toList();

    if (parts.stream()
        .flatMap(part -> part.ours().stream())
        .filter(each -> each.generation().orElseThrow().number() <= name.number())
        .noneMatch(each -> targets.equals(List.of(each.guid())))) {
      throw DataException.refused(
          "the ZFS resume token does not belong to a snapshot that ssyncd took of this dataset");
    }
    return List.of("send", "-t", token);
  }
}
