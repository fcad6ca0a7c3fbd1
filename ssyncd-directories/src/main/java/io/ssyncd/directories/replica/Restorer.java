package io.ssyncd.directories.replica;

import io.ssyncd.directories.Directories;
import io.ssyncd.directories.Directories.Listing;
import io.ssyncd.directories.Directories.RefusedException;
import io.ssyncd.directories.Directories.Result;
import io.ssyncd.directories.DirectoryNetwork;
import io.ssyncd.directories.KeptFile;
import io.ssyncd.directories.KeptFile.Reason;
import io.ssyncd.directories.RawPaths;
import io.ssyncd.directories.disk.ContentReader;
import io.ssyncd.directories.disk.Descriptor;
import io.ssyncd.directories.disk.EntryStat;
import io.ssyncd.directories.disk.Staging;
import io.ssyncd.directories.disk.Staging.Staged;
import io.ssyncd.directories.disk.Tree;
import io.ssyncd.directories.index.DirectoryIndex.Variable;
import io.ssyncd.directories.index.EntryTable.Row;
import io.ssyncd.directories.index.KeptTable.Kept;
import io.ssyncd.directories.index.PendingTable.Offer;
import io.ssyncd.directories.merge.Content;
import io.ssyncd.directories.merge.Version;
import io.ssyncd.directories.merge.Version.Origin;
import io.ssyncd.directories.merge.VersionVector.Dot;
import io.ssyncd.directories.replica.Incoming.Outcome;
import io.ssyncd.session.Bytes;
import java.io.DataInputStream;
import java.io.DataOutputStream;
import java.io.IOException;
import java.time.Instant;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.Deque;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.concurrent.atomic.LongAdder;
import java.util.function.Predicate;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** Lists, dismisses, deletes and restores the files that any member keeps. Thread-safe. */
final class Restorer {
  private static final int MAX_PROBLEMS = 20;

  /** Sorts after every path, because no name is that long. */
  private static final String AFTER_ALL_PATHS = "\u00ff".repeat(256);

  private final Store store;
  private final Publisher publisher;
  private final KeptFiles keptFiles;
  private final ConflictBackups backups;
  private final DirectoryNetwork network;
  private final LongAdder fetchedBytes;

  private record Copy(String member, Kept kept) {}

  /**
   * @param last the last row that was examined; null if no more follow
   */
  private record Page(List<Kept> files, @Nullable Kept last) {}

  Restorer(
      Store store,
      Publisher publisher,
      KeptFiles keptFiles,
      ConflictBackups backups,
      DirectoryNetwork network,
      LongAdder fetchedBytes) {
    this.store = store;
    this.publisher = publisher;
    this.keptFiles = keptFiles;
    this.backups = backups;
    this.network = network;
    this.fetchedBytes = fetchedBytes;
  }

  Listing list(String path, boolean conflicts) throws IOException {
    Copies copies = new Copies(path);
    List<KeptFile> files = new ArrayList<>();
    for (List<Copy> group = copies.nextPath(); !group.isEmpty(); group = copies.nextPath()) {
      for (Copy copy : group) {
        Kept kept = copy.kept;
        if ((kept.reason() == Reason.CONFLICT) != conflicts) {
          continue;
        }
        if (files.size() == Directories.MAX_LISTED) {
          return new Listing(files, true, copies.problems);
        }
        String id = KeptFiles.name(kept.id());
        files.add(
            new KeptFile(
                copy.member,
                id,
                RawPaths.display(kept.path()),
                kept.reason(),
                Instant.ofEpochMilli(kept.time()),
                kept.content().size(),
                Instant.EPOCH.plusNanos(kept.content().modifiedNanos()),
                RawPaths.METADATA
                    + "/"
                    + KeptFiles.directory(kept.reason(), kept.time())
                    + "/"
                    + id));
      }
    }
    return new Listing(files, false, copies.problems);
  }

  Result dismiss(String path) {
    return discard(path, Protocol.DISMISS);
  }

  Result emptyTrash(String path) throws RefusedException {
    Result result = discard(path, Protocol.DELETE_KEPT);
    if (!path.isEmpty() && result.count() == 0 && result.problems().isEmpty()) {
      throw new RefusedException("the trash has no files at " + RawPaths.display(path));
    }
    return result;
  }

  /**
   * Applies {@link Protocol#DISMISS} to conflicts, or {@link Protocol#DELETE_KEPT} to the trash.
   */
  private Result discard(String path, int type) {
    Copies copies = new Copies(path);
    List<Copy> batch = new ArrayList<>();
    long count = 0;
    for (List<Copy> group = copies.nextPath(); !group.isEmpty(); group = copies.nextPath()) {
      group.stream()
          .filter(each -> (each.kept.reason() == Reason.CONFLICT) == (type == Protocol.DISMISS))
          .forEach(batch::add);
      if (batch.size() >= Store.BATCH) {
        count += discard(type, batch, copies.problems);
        batch.clear();
      }
    }
    return new Result(count + discard(type, batch, copies.problems), copies.problems);
  }

  private long discard(int type, List<Copy> copies, List<String> problems) {
    long count = 0;
    Map<String, List<Long>> byMember =
        copies.stream()
            .collect(
                Collectors.groupingBy(
                    Copy::member, Collectors.mapping(each -> each.kept.id(), Collectors.toList())));
    for (Map.Entry<String, List<Long>> each : byMember.entrySet()) {
      String member = each.getKey();
      try {
        for (int from = 0; from < each.getValue().size(); from += Store.BATCH) {
          List<Long> ids =
              each.getValue().subList(from, Math.min(from + Store.BATCH, each.getValue().size()));
          count +=
              member.equals(store.self)
                  ? discardLocally(type, ids)
                  : requestDiscard(type, member, ids);
        }
      } catch (IOException e) {
        report(
            problems,
            member
                + (type == Protocol.DISMISS
                    ? " did not dismiss its conflicts: "
                    : " did not empty its trash: ")
                + e.getMessage());
      }
    }
    return count;
  }

  private long discardLocally(int type, List<Long> ids) throws IOException {
    return type == Protocol.DISMISS ? backups.dismiss(ids) : keptFiles.deleteFromTrash(ids);
  }

  private long requestDiscard(int type, String member, List<Long> ids) throws IOException {
    byte[] request =
        Protocol.request(
            type,
            out -> {
              for (long id : ids) {
                out.writeLong(id);
              }
            });
    return network.request(member, request, Protocol.TIMEOUT, DataInputStream::readLong);
  }

  void serveDiscard(int type, DataInputStream in, DataOutputStream out) throws IOException {
    List<Long> ids = new ArrayList<>();
    while (in.available() > 0) {
      ids.add(in.readLong());
    }
    out.writeLong(discardLocally(type, ids));
  }

  Result restore(String path, String id, Instant since) throws IOException {
    // Making room on this member must not drop the files that are about to return.
    keptFiles.evictor.restoring.add(path);
    try {
      return restoreAll(path, id, since);
    } finally {
      keptFiles.evictor.restoring.remove(path);
    }
  }

  private Result restoreAll(String path, String id, Instant since) throws IOException {
    if (store.receiveOnly) {
      throw new RefusedException(
          store.self + " is receive-only. Run the command on a member that may write");
    }
    Copies copies = new Copies(path);
    List<List<Copy>> batch = new ArrayList<>();
    long count = 0;
    boolean found = false;
    boolean anyKept = false;
    for (List<Copy> group = copies.nextPath(); !group.isEmpty(); group = copies.nextPath()) {
      anyKept = true;
      List<Copy> choice = choose(group, path, id, since);
      if (!choice.isEmpty()) {
        found = true;
        batch.add(choice);
      }
      if (batch.size() == Store.BATCH) {
        count += restoreBatch(batch, copies.problems);
        batch.clear();
      }
    }
    if (!found && copies.problems.isEmpty()) {
      throw new RefusedException(explainNoMatch(anyKept, id));
    }
    return new Result(count + restoreBatch(batch, copies.problems), copies.problems);
  }

  private String explainNoMatch(boolean anyKept, String id) {
    String name = store.config.name();
    if (id.isEmpty() && store.locked(() -> store.index.get(Variable.BRAKE)) != 0) {
      return "no kept file at that path can be restored, but "
          + store.self
          + " holds a mass deletion. To revert it, run ssyncdctl directories restore "
          + name;
    }
    String list =
        ". ssyncdctl directories trash "
            + name
            + " and ssyncdctl directories conflicts "
            + name
            + " list the kept files";
    if (!anyKept || !id.isEmpty()) {
      return "no member keeps a file " + (anyKept ? "with that ID " : "") + "at that path" + list;
    }
    return "no kept file at that path needs to be restored. To roll back the replaced files of a"
        + " directory, add --since or change its time"
        + list;
  }

  /** Returns the copy to restore, followed by the other copies of the same data, or nothing. */
  private List<Copy> choose(List<Copy> newestFirst, String selected, String id, Instant since) {
    String path = newestFirst.get(0).kept.path();
    Row row = store.locked(() -> Optional.ofNullable(store.index.entries.get(path))).orElse(null);
    Content current = row == null ? null : row.version().live();
    boolean rollBack = id.isEmpty() && !since.equals(Instant.EPOCH);
    Predicate<Kept> wanted;
    if (!id.isEmpty()) {
      wanted = kept -> KeptFiles.name(kept.id()).equals(id);
    } else if (rollBack) {
      wanted =
          kept ->
              (kept.reason() == Reason.DELETED || kept.reason() == Reason.REPLACED)
                  && kept.time() >= since.toEpochMilli();
    } else if (path.equals(selected)) {
      wanted = kept -> current == null || !current.hasSameData(kept.content());
    } else {
      wanted = kept -> current == null && kept.reason() == Reason.DELETED;
    }
    return newestFirst.stream()
        .filter(copy -> wanted.test(copy.kept))
        .reduce((newer, older) -> rollBack ? older : newer)
        .filter(copy -> !rollBack || current == null || !current.hasSameData(copy.kept.content()))
        .map(
            chosen ->
                Stream.concat(
                        Stream.of(chosen),
                        newestFirst.stream()
                            .filter(
                                copy ->
                                    !copy.equals(chosen)
                                        && chosen.kept.content().data().length() > 0
                                        && copy.kept.content().hasSameData(chosen.kept.content())))
                    .toList())
        .orElse(List.of());
  }

  private long restoreBatch(List<List<Copy>> batch, List<String> problems) {
    publisher.inspect(
        batch.stream().map(each -> new Change(each.get(0).kept.path(), Store.now())).toList(),
        Publisher.Caller.EVENTS);
    Map<Incoming, List<Copy>> items = new LinkedHashMap<>();
    List<Copy> resolved = new ArrayList<>();
    long count = 0;
    try (Tree tree = store.openTree()) {
      Staging staging = new Staging(tree, store.throttle);
      for (List<Copy> copies : batch) {
        Kept kept = copies.get(0).kept;
        try {
          if (!RawPaths.isValid(kept.path()) || store.isExcluded(kept.path())) {
            throw new IOException("its path is excluded");
          }
          Staged staged = stage(tree, staging, copies);
          Version version = Version.after(null, Origin.WRITTEN, staged.content(), new Dot(0, 1));
          Incoming item = new Incoming(new Offer(store.self, 0, kept.path(), version, 0, 0));
          item.restored = true;
          item.staged = staged;
          items.put(item, copies);
        } catch (IOException e) {
          report(problems, RawPaths.display(kept.path()) + " was not restored: " + e.getMessage());
        }
      }
      Installer installer = new Installer(store, publisher, keptFiles, tree, staging);
      installer.install(List.copyOf(items.keySet()));
      for (Map.Entry<Incoming, List<Copy>> each : items.entrySet()) {
        Incoming item = each.getKey();
        installer.discardStaged(item);
        if (item.outcome == Outcome.DONE) {
          count++;
          each.getValue().stream()
              .filter(copy -> copy.kept.reason() == Reason.CONFLICT)
              .forEach(resolved::add);
        } else {
          String reason =
              item.outcome == Outcome.NOT_EMPTY
                  ? "a directory has taken its place"
                  : "the path is being changed. Try again";
          report(
              problems,
              RawPaths.display(item.path())
                  + " was not restored: "
                  + Objects.requireNonNullElse(item.error, reason));
        }
      }
    }
    discard(Protocol.DISMISS, resolved, problems);
    return count;
  }

  private Staged stage(Tree tree, Staging staging, List<Copy> copies) throws IOException {
    Copy copy =
        copies.stream()
            .filter(each -> each.member.equals(store.self))
            .findFirst()
            .orElse(copies.get(0));
    Content content = copies.get(0).kept.content();
    ContentReader.requireSafe(tree, copy.kept.path(), content);
    if (content.isDirectory()) {
      throw new IOException(
          "it is a directory. Move it out of .ssyncd/aside on " + copy.member + " by hand");
    }
    if (!content.isFile()) {
      return staging.create(content);
    }
    if (!keptFiles.evictor.makeRoom(content.size())) {
      throw new IOException("it would reduce the free space below min-free");
    }
    Staged staged =
        copy.member.equals(store.self)
            ? new ContentFetcher(store, network, fetchedBytes, tree, staging)
                .copy(
                    KeptFiles.directory(tree, copy.kept).open(KeptFiles.name(copy.kept.id())),
                    content)
            : download(staging, copy, content);
    if (staged == null) {
      throw new IOException("the copy on " + copy.member + " has been changed or removed");
    }
    return staged;
  }

  private @Nullable Staged download(Staging staging, Copy copy, Content content)
      throws IOException {
    String name = Staging.temporaryName();
    try (Staging.Upload upload = staging.begin(name, content)) {
      network.request(
          copy.member,
          Protocol.request(Protocol.FETCH_KEPT, out -> out.writeLong(copy.kept.id())),
          Protocol.TIMEOUT,
          in ->
              Protocol.readContents(
                  in, new byte[ContentReader.CHUNK_BYTES], content.size(), upload));
      fetchedBytes.add(upload.size());
      return upload.finish();
    } catch (IOException e) {
      staging.discard(name);
      throw e;
    }
  }

  void serveContents(DataInputStream in, DataOutputStream out) throws IOException {
    long id = in.readLong();
    Kept kept = store.locked(() -> Optional.ofNullable(store.index.kept.get(id))).orElse(null);
    try (Tree tree = store.openTree();
        Descriptor file =
            kept == null ? null : KeptFiles.directory(tree, kept).open(KeptFiles.name(id))) {
      if (file == null) {
        throw new IOException("the kept file has expired or was removed");
      }
      Protocol.writeContents(store.newReader(tree), file, 0, file.stat().size(), out);
    }
  }

  private Page localPage(String top, String afterPath, long afterId) throws IOException {
    List<Kept> rows =
        store.locked(
            () ->
                store.index.kept.page(
                    afterPath, afterId, top.isEmpty() ? AFTER_ALL_PATHS : top + "0", Store.BATCH));
    List<Kept> files = new ArrayList<>();
    try (Tree tree = store.openTree()) {
      for (Kept kept : rows) {
        if ((top.isEmpty() || kept.path().equals(top) || kept.path().startsWith(top + "/"))
            && !keptFiles.forgetIfMissing(tree, kept)) {
          files.add(withCurrentSize(tree, kept));
        }
      }
    }
    return new Page(files, rows.size() < Store.BATCH ? null : rows.get(rows.size() - 1));
  }

  /** A program that still had the file open may have written to it after it was kept. */
  private static Kept withCurrentSize(Tree tree, Kept kept) throws IOException {
    EntryStat stat = KeptFiles.directory(tree, kept).stat(KeptFiles.name(kept.id()));
    Content was = kept.content();
    if (stat == null
        || !stat.isFile()
        || (stat.size() == was.size() && stat.modifiedNanos() == was.modifiedNanos())) {
      return kept;
    }
    Content now = was.withData(Bytes.EMPTY, stat.size(), stat.modifiedNanos());
    return new Kept(kept.id(), kept.path(), kept.reason(), kept.time(), now);
  }

  void servePage(DataInputStream in, DataOutputStream out) throws IOException {
    Page page = localPage(in.readUTF(), in.readUTF(), in.readLong());
    out.writeShort(page.files.size());
    for (Kept kept : page.files) {
      write(kept, out);
    }
    out.writeBoolean(page.last != null);
    if (page.last != null) {
      write(page.last, out);
    }
  }

  private Page requestPage(String member, String top, String afterPath, long afterId)
      throws IOException {
    byte[] request =
        Protocol.request(
            Protocol.LIST_KEPT,
            out -> {
              out.writeUTF(top);
              out.writeUTF(afterPath);
              out.writeLong(afterId);
            });
    return network.request(
        member,
        request,
        Protocol.TIMEOUT,
        in -> {
          List<Kept> files = new ArrayList<>();
          for (int i = in.readUnsignedShort(); i > 0; i--) {
            files.add(read(in));
          }
          return new Page(files, in.readBoolean() ? read(in) : null);
        });
  }

  private static void write(Kept kept, DataOutputStream out) throws IOException {
    out.writeLong(kept.id());
    out.writeUTF(kept.path());
    out.writeUTF(kept.reason().name());
    out.writeLong(kept.time());
    kept.content().writeTo(out);
  }

  private static Kept read(DataInputStream in) throws IOException {
    try {
      return new Kept(
          in.readLong(),
          in.readUTF(),
          Reason.valueOf(in.readUTF()),
          in.readLong(),
          Content.readFrom(in));
    } catch (IllegalArgumentException e) {
      throw new IOException("the member runs a later release", e);
    }
  }

  private static void report(List<String> problems, String problem) {
    if (problems.size() < MAX_PROBLEMS) {
      problems.add(problem);
    } else if (problems.size() == MAX_PROBLEMS) {
      problems.add("Further problems are not listed.");
    }
  }

  /** Merges all members' kept files at or below one path, in the order of their paths. */
  private final class Copies {
    final List<String> problems = new ArrayList<>();
    private final String top;
    private final List<Source> sources;

    Copies(String top) {
      this.top = top;
      this.sources =
          Stream.concat(Stream.of(store.self), network.peers().stream()).map(Source::new).toList();
    }

    /** Returns the copies of the next path, the newest first, or an empty list at the end. */
    List<Copy> nextPath() {
      Optional<String> path =
          sources.stream()
              .flatMap(each -> each.peek().stream())
              .map(Kept::path)
              .min(Comparator.naturalOrder());
      List<Copy> copies = new ArrayList<>();
      for (Source source : sources) {
        while (path.isPresent() && source.peek().map(Kept::path).equals(path)) {
          copies.add(new Copy(source.member, source.buffer.remove()));
        }
      }
      copies.sort(Comparator.comparingLong((Copy copy) -> copy.kept.time()).reversed());
      return copies;
    }

    private final class Source {
      final String member;
      final Deque<Kept> buffer = new ArrayDeque<>();
      private String afterPath = top;
      private long afterId;
      private boolean ended;

      Source(String member) {
        this.member = member;
      }

      Optional<Kept> peek() {
        while (buffer.isEmpty() && !ended) {
          ended = true;
          try {
            Page page =
                member.equals(store.self)
                    ? localPage(top, afterPath, afterId)
                    : requestPage(member, top, afterPath, afterId);
            buffer.addAll(page.files);
            if (page.last != null) {
              ended = false;
              afterPath = page.last.path();
              afterId = page.last.id();
            }
          } catch (IOException e) {
            report(
                problems,
                "The files that " + member + " keeps are not included: " + e.getMessage());
          }
        }
        return Optional.ofNullable(buffer.peek());
      }
    }
  }
}
