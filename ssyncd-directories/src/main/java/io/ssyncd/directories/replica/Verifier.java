package io.ssyncd.directories.replica;

import io.ssyncd.directories.Directories.Comparison;
import io.ssyncd.directories.Directories.Difference;
import io.ssyncd.directories.DirectoryNetwork;
import io.ssyncd.directories.RawPaths;
import io.ssyncd.directories.disk.Acls;
import io.ssyncd.directories.disk.ContentReader;
import io.ssyncd.directories.disk.Descriptor;
import io.ssyncd.directories.disk.EntryStat;
import io.ssyncd.directories.disk.Tree;
import io.ssyncd.directories.merge.Content;
import io.ssyncd.files.Hash;
import io.ssyncd.log.concurrent.Threads;
import io.ssyncd.session.Bytes;
import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.DataInputStream;
import java.io.DataOutputStream;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.security.MessageDigest;
import java.time.Instant;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.BitSet;
import java.util.Deque;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.SortedMap;
import java.util.SortedSet;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Predicate;
import java.util.stream.IntStream;

/**
 * Compares the members' trees on disk, without using their indexes. The members first exchange a
 * digest for each group of paths, then the entries of the groups that differ. Those entries are
 * compared again for a while, because changes may be in transit. Thread-safe.
 */
final class Verifier {
  private static final int GROUPS = 1 << 16;
  private static final int MAX_EXAMINED_GROUPS = 2_000;
  private static final int MAX_DIFFERENCES = 1_000;
  private static final long TRANSIT_MS = 5_000;
  private static final long RECHECK_MS = 500;
  private static final long KEEP_ALIVE_MS = 1_000;
  private static final String ABSENT = "absent";
  private static final String UNREADABLE = "unreadable: ";

  private final Store store;
  private final DirectoryNetwork network;

  private interface Visitor {
    void visit(String path, String description) throws IOException;
  }

  /**
   * @param groups for each group, the sum of 64 bits of a SHA-256 hash of each of its entries
   */
  private record Digest(long entries, long unreadable, long[] groups) {}

  Verifier(Store store, DirectoryNetwork network) {
    this.store = store;
    this.network = network;
  }

  Comparison verify(boolean readContents) throws IOException {
    List<String> problems = new ArrayList<>();
    List<String> members = new ArrayList<>(network.peers());
    members.add(store.self);
    SortedMap<String, Digest> digests =
        askAll(
            members,
            Protocol.request(Protocol.DIGEST_TREE, out -> out.writeBoolean(readContents)),
            Verifier::readDigest,
            problems);
    SortedMap<String, Long> entries = new TreeMap<>();
    digests.forEach(
        (member, digest) -> {
          entries.put(member, digest.entries);
          if (digest.unreadable > 0) {
            problems.add(member + " cannot read " + digest.unreadable + " entries.");
          }
        });
    int[] differing =
        IntStream.range(0, GROUPS)
            .filter(
                group ->
                    digests.values().stream()
                            .mapToLong(each -> each.groups[group])
                            .distinct()
                            .count()
                        > 1)
            .toArray();
    if (differing.length > MAX_EXAMINED_GROUPS) {
      problems.add(
          "At least "
              + differing.length
              + " entries differed during the comparison. Only some were examined.");
    }
    List<Difference> differences = List.of();
    if (differing.length > 0) {
      byte[] request =
          Protocol.request(
              Protocol.DESCRIBE_GROUPS,
              out -> {
                out.writeBoolean(readContents);
                for (int i = 0; i < Math.min(differing.length, MAX_EXAMINED_GROUPS); i++) {
                  out.writeShort(differing[i]);
                }
              });
      differences =
          recheck(
              members,
              differences(askAll(members, request, Verifier::readDescriptions, problems)),
              readContents,
              problems);
    }
    if (differences.size() > MAX_DIFFERENCES) {
      problems.add((differences.size() - MAX_DIFFERENCES) + " further differences are not listed.");
    }
    return new Comparison(
        entries,
        differences.stream()
            .limit(MAX_DIFFERENCES)
            .map(each -> new Difference(RawPaths.display(each.path()), each.descriptions()))
            .toList(),
        problems);
  }

  private List<Difference> recheck(
      List<String> members, List<Difference> found, boolean readContents, List<String> problems)
      throws IOException {
    List<Difference> differences = found;
    long end = Store.now() + TRANSIT_MS + store.config.settle().toMillis();
    while (!differences.isEmpty() && problems.isEmpty() && Store.now() < end) {
      Signal.pause(RECHECK_MS);
      Deque<Difference> unchecked = new ArrayDeque<>(differences);
      differences = new ArrayList<>();
      while (!unchecked.isEmpty()) {
        byte[] request =
            Protocol.request(
                Protocol.DESCRIBE_PATHS,
                out -> {
                  out.writeBoolean(readContents);
                  while (!unchecked.isEmpty()
                      && out.size()
                          < DirectoryNetwork.MAX_REQUEST_BYTES - 3 * RawPaths.MAX_PATH_BYTES) {
                    out.writeUTF(unchecked.remove().path());
                  }
                });
        differences.addAll(
            differences(askAll(members, request, Verifier::readDescriptions, problems)));
      }
    }
    return differences;
  }

  private static List<Difference> differences(SortedMap<String, Map<String, String>> byMember) {
    SortedSet<String> paths = new TreeSet<>();
    byMember.values().forEach(each -> paths.addAll(each.keySet()));
    List<Difference> differences = new ArrayList<>();
    for (String path : paths) {
      SortedMap<String, String> descriptions = new TreeMap<>();
      byMember.forEach(
          (member, entries) -> descriptions.put(member, entries.getOrDefault(path, ABSENT)));
      if (Set.copyOf(descriptions.values()).size() > 1) {
        differences.add(new Difference(path, descriptions));
      }
    }
    return differences;
  }

  /**
   * Sends a request to all members at once. Those that fail are reported and removed from the list.
   */
  private <T> SortedMap<String, T> askAll(
      List<String> members,
      byte[] request,
      DirectoryNetwork.ResponseReader<T> reader,
      List<String> problems) {
    SortedMap<String, CompletableFuture<T>> responses = new TreeMap<>();
    for (String member : members) {
      CompletableFuture<T> response = new CompletableFuture<>();
      responses.put(member, response);
      Threads.startDaemon(
          "directory-verify",
          () -> {
            try {
              response.complete(ask(member, request, reader));
            } catch (IOException | RuntimeException e) {
              response.completeExceptionally(e);
            }
          });
    }
    SortedMap<String, T> results = new TreeMap<>();
    responses.forEach(
        (member, response) -> {
          try {
            results.put(member, response.join());
          } catch (CompletionException e) {
            members.remove(member);
            problems.add(
                member
                    + " was not compared: "
                    + Objects.requireNonNullElse(e.getCause(), e).getMessage());
          }
        });
    return results;
  }

  private <T> T ask(String member, byte[] request, DirectoryNetwork.ResponseReader<T> reader)
      throws IOException {
    if (!member.equals(store.self)) {
      return network.request(member, request, Protocol.TIMEOUT, reader);
    }
    ByteArrayOutputStream response = new ByteArrayOutputStream();
    serve(
        request[0],
        new DataInputStream(new ByteArrayInputStream(request, 1, request.length)),
        new DataOutputStream(response));
    return reader.read(new DataInputStream(new ByteArrayInputStream(response.toByteArray())));
  }

  private static Digest readDigest(DataInputStream in) throws IOException {
    Digest digest = new Digest(in.readLong(), in.readLong(), new long[GROUPS]);
    for (int i = 0; i < GROUPS; i++) {
      digest.groups[i] = in.readLong();
    }
    return digest;
  }

  private static Map<String, String> readDescriptions(DataInputStream in) throws IOException {
    Map<String, String> descriptions = new HashMap<>();
    while (in.readBoolean()) {
      descriptions.put(in.readUTF(), in.readUTF());
    }
    return descriptions;
  }

  void serve(int type, DataInputStream in, DataOutputStream out) throws IOException {
    Visitor writer =
        (path, description) -> {
          out.writeBoolean(true);
          out.writeUTF(path);
          out.writeUTF(description);
        };
    try (Tree tree = store.openTree()) {
      Walk walk = new Walk(tree, in.readBoolean(), out);
      if (type == Protocol.DIGEST_TREE) {
        serveDigest(walk, out);
        return;
      }
      BitSet groups = new BitSet(GROUPS);
      while (in.available() > 0) {
        if (type == Protocol.DESCRIBE_GROUPS) {
          groups.set(in.readUnsignedShort());
        } else {
          String path = in.readUTF();
          writer.visit(
              path,
              RawPaths.isValid(path) && !store.isExcluded(path) ? walk.describe(path) : ABSENT);
        }
      }
      if (!groups.isEmpty()) {
        walk.visitAll(path -> groups.get(group(path)), writer);
      }
      out.writeBoolean(false);
    }
  }

  private static void serveDigest(Walk walk, DataOutputStream out) throws IOException {
    long[] groups = new long[GROUPS];
    AtomicLong entries = new AtomicLong();
    AtomicLong unreadable = new AtomicLong();
    MessageDigest sha256 = Hash.newDigest();
    walk.visitAll(
        path -> true,
        (path, description) -> {
          entries.incrementAndGet();
          unreadable.addAndGet(description.startsWith(UNREADABLE) ? 1 : 0);
          groups[group(path)] +=
              ByteBuffer.wrap(
                      sha256.digest((path + "\0" + description).getBytes(StandardCharsets.UTF_8)))
                  .getLong();
        });
    out.writeLong(entries.get());
    out.writeLong(unreadable.get());
    for (long each : groups) {
      out.writeLong(each);
    }
  }

  private static int group(String path) {
    return (int) EntryStat.mix(0, path.hashCode()) & (GROUPS - 1);
  }

  /** Describes the entries of the local tree, and sends keep-alives meanwhile. */
  private final class Walk {
    private final Tree tree;
    private final boolean readContents;
    private final DataOutputStream keepAlive;
    private final ContentReader reader;
    private long lastKeepAlive = Store.now();

    Walk(Tree tree, boolean readContents, DataOutputStream keepAlive) {
      this.tree = tree;
      this.readContents = readContents;
      this.keepAlive = keepAlive;
      this.reader = new ContentReader(tree, this::progress);
    }

    private void progress() throws IOException {
      store.throttleOrStop();
      if (Store.now() - lastKeepAlive > KEEP_ALIVE_MS) {
        keepAlive.flush();
        lastKeepAlive = Store.now();
      }
    }

    void visitAll(Predicate<String> selected, Visitor visitor) throws IOException {
      Deque<String> directories = new ArrayDeque<>(List.of(""));
      while (!directories.isEmpty()) {
        String parent = directories.pop();
        Descriptor shared = tree.directory(parent);
        try (Descriptor directory = shared == null ? null : shared.openDirectory(".")) {
          if (directory != null) {
            directory.list(
                name -> {
                  progress();
                  String path = RawPaths.child(parent, name);
                  EntryStat stat = store.isExcluded(path) ? null : directory.stat(name);
                  String description =
                      stat != null && selected.test(path) ? describe(path) : ABSENT;
                  if (!description.equals(ABSENT)) {
                    visitor.visit(path, description);
                  }
                  if (stat != null
                      && stat.isDirectory()
                      && !tree.isMountPoint(stat)
                      && RawPaths.isValid(path)) {
                    directories.push(path);
                  }
                });
          }
        }
      }
    }

    String describe(String path) {
      try {
        EntryStat stat = tree.stat(path);
        Descriptor parent = tree.directory(RawPaths.parent(path));
        if (stat == null || parent == null) {
          return ABSENT;
        }
        if (tree.isMountPoint(stat) || !RawPaths.isValid(path)) {
          return UNREADABLE + "it is a mount point, or its path is too long";
        }
        Content content = ContentReader.describe(stat, Bytes.EMPTY, null);
        String owner = ", owner " + RawPaths.display(content.owner() + ":" + content.group());
        if (stat.isLink()) {
          return "link to " + RawPaths.display(parent.readLink(RawPaths.name(path))) + owner;
        }
        String attributes = ", mode " + Integer.toOctalString(content.mode()) + owner;
        try (Descriptor entry =
            stat.isFile() || stat.isDirectory() ? parent.open(RawPaths.name(path)) : null) {
          String acl = entry == null ? "" : Acls.read(entry, stat.isDirectory(), "");
          attributes += acl.isEmpty() ? "" : ", ACL " + RawPaths.display(acl);
        }
        if (!stat.isFile()) {
          return (stat.isDirectory() ? "directory" : "special file") + attributes;
        }
        // File systems store fractions of a second with different precision.
        Instant modified =
            Instant.ofEpochSecond(Math.floorDiv(stat.modifiedNanos(), 1_000_000_000L));
        String description =
            "file of " + stat.size() + " bytes" + attributes + ", modified " + modified;
        try (Descriptor file = readContents ? parent.open(RawPaths.name(path)) : null) {
          Bytes hash = file == null ? null : reader.hash(file, stat.size());
          return hash == null ? description : description + ", SHA-256 " + hash.hex();
        }
      } catch (IOException e) {
        return UNREADABLE + e.getMessage();
      }
    }
  }
}
