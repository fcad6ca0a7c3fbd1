package io.ssyncd.files.cluster;

import io.ssyncd.files.BlobStore;
import io.ssyncd.files.FileSetVersion;
import io.ssyncd.files.Hash;
import io.ssyncd.node.ClusterLink;
import java.io.ByteArrayInputStream;
import java.io.DataInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.InterruptedIOException;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Collections;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.IntConsumer;
import java.util.stream.Collectors;

/**
 * Fetches manifests and file contents from other members, with at most one request in flight per
 * member. Thread-safe. Methods block, so each file set fetches on its own thread.
 */
final class FileSetBlobFetcher {
  private final ClusterLink link;
  private final FileSetContentStore contents;
  private final FileSetCounters counters;
  private final Map<String, Object> requestLocks = new ConcurrentHashMap<>();

  FileSetBlobFetcher(ClusterLink link, FileSetContentStore contents, FileSetCounters counters) {
    this.link = link;
    this.contents = contents;
    this.counters = counters;
  }

  /** Returns a version's manifest. If it must be fetched, the version's author is tried first. */
  FileSetContentStore.LoadedManifest fetchManifest(String set, FileSetVersion version)
      throws IOException {
    return fetchManifest(set, version.manifest(), version.author());
  }

  /**
   * Returns a manifest, fetching it from another member if it is not stored locally. The member
   * {@code preferredMember} is tried before the others.
   */
  FileSetContentStore.LoadedManifest fetchManifest(
      String set, Hash manifest, String preferredMember) throws IOException {
    if (!contents.blobs().has(manifest)) {
      fetchBlobs(set, manifest, List.of(manifest), preferredMember, progress -> {});
    }
    return contents.loadManifest(manifest);
  }

  /**
   * Fetches those of a version's blobs that are not stored locally, preferably from its author.
   *
   * @param onProgress repeatedly receives the number of blobs still to fetch
   * @throws IOException if no reachable member has the blobs, or the disk is full; the message
   *     lists each member's error
   */
  void fetchBlobs(
      String set, FileSetVersion version, Collection<Hash> wanted, IntConsumer onProgress)
      throws IOException {
    fetchBlobs(set, version.manifest(), wanted, version.author(), onProgress);
  }

  private void fetchBlobs(
      String set,
      Hash manifest,
      Collection<Hash> wanted,
      String preferredMember,
      IntConsumer onProgress)
      throws IOException {
    List<Hash> missing = contents.blobs().findMissing(wanted);
    List<String> holders = membersToFetchFrom(preferredMember);
    int fetched = FileSetPeerRequest.MAX_BLOBS_PER_REQUEST;
    try (BlobStore.BlobBatch batch = contents.blobs().newBatch()) {
      for (int at = 0; at < missing.size(); at += fetched) {
        onProgress.accept(missing.size() - at);
        // A response has limited space, but the other member looks up every requested blob. To
        // avoid wasted lookups, request at most twice as many blobs as fitted into the last
        // response.
        int end = Math.min(missing.size(), at + 2 * fetched);
        fetched = fetchNextMissingBlobs(set, manifest, missing.subList(at, end), holders, batch);
      }
    }
  }

  /**
   * Fetches one or more blobs from the start of the list, and returns their number.
   *
   * @param holders the members to try in order; a member that fails is moved to the end
   */
  private int fetchNextMissingBlobs(
      String set,
      Hash manifest,
      List<Hash> missing,
      List<String> holders,
      BlobStore.BlobBatch batch)
      throws IOException {
    List<String> errors = new ArrayList<>();
    for (String member : List.copyOf(holders)) {
      try {
        int small =
            missing.size() == 1 ? 0 : fetchSmallBlobs(member, set, manifest, missing, batch);
        if (small > 0) {
          return small;
        }
        try (InputStream from = new RemoteBlobStream(member, set, manifest, missing.get(0))) {
          batch.put(missing.get(0), from);
        }
        return 1;
      } catch (InterruptedIOException e) {
        throw e;
      } catch (IOException e) {
        errors.add(member + ": " + SharedFileSetDependencies.remoteErrorMessage(member, e));
        Collections.rotate(holders, -1);
      }
    }
    throw new IOException(
        errors.isEmpty()
            ? "no other member is reachable to fetch the files from"
            : String.join("; ", errors));
  }

  /**
   * Fetches as many complete blobs as fit into one response, and returns their number. Returns 0 if
   * the first blob is too large.
   */
  private int fetchSmallBlobs(
      String member, String set, Hash manifest, List<Hash> missing, BlobStore.BlobBatch batch)
      throws IOException {
    byte[] response =
        sendRequest(member, FileSetPeerRequest.createSmallBlobsRequest(set, manifest, missing));
    counters.add("fetched_bytes", response.length);
    DataInputStream in = new DataInputStream(new ByteArrayInputStream(response));
    int fetched = 0;
    for (; in.available() > 0 && fetched < missing.size(); fetched++) {
      int length = in.readUnsignedShort();
      int at = response.length - in.available();
      batch.put(missing.get(fetched), new ByteArrayInputStream(response, at, length));
      in.skipNBytes(length);
    }
    return fetched;
  }

  private List<String> membersToFetchFrom(String preferredMember) {
    return link.members().stream()
        .filter(member -> !member.self() && !member.witness() && member.reachable())
        .map(ClusterLink.Member::name)
        .sorted(Comparator.comparing(name -> !name.equals(preferredMember)))
        .collect(Collectors.toCollection(ArrayList::new));
  }

  private byte[] sendRequest(String member, FileSetPeerRequest request) throws IOException {
    synchronized (requestLocks.computeIfAbsent(member, unused -> new Object())) {
      return SharedFileSetDependencies.await(link.ask(member, request.encode()));
    }
  }

  /** Streams one blob from another member, with one request per chunk. */
  private final class RemoteBlobStream extends InputStream {
    private final String member;
    private final String set;
    private final Hash manifest;
    private final Hash hash;
    private byte[] chunk = new byte[0];
    private int at;
    private long offset;
    private boolean last;

    RemoteBlobStream(String member, String set, Hash manifest, Hash hash) {
      this.member = member;
      this.set = set;
      this.manifest = manifest;
      this.hash = hash;
    }

    /**
     * Fetches the next chunk of the blob if the current chunk has been read completely. Returns
     * false at the end of the blob.
     */
    private boolean fetchNextChunkIfNeeded() throws IOException {
      while (at == chunk.length && !last) {
        chunk =
            sendRequest(
                member, FileSetPeerRequest.createBlobChunkRequest(set, manifest, hash, offset));
        at = 0;
        offset += chunk.length;
        last = chunk.length < FileSetPeerRequest.CHUNK_BYTES;
        counters.add("fetched_bytes", chunk.length);
      }
      return at < chunk.length;
    }

    @Override
    public int read() throws IOException {
      return fetchNextChunkIfNeeded() ? chunk[at++] & 0xFF : -1;
    }

    @Override
    public int read(byte[] to, int from, int maxBytes) throws IOException {
      if (maxBytes == 0) {
        return 0;
      }
      if (!fetchNextChunkIfNeeded()) {
        return -1;
      }
      int length = Math.min(maxBytes, chunk.length - at);
      System.arraycopy(chunk, at, to, from, length);
      at += length;
      return length;
    }
  }
}
