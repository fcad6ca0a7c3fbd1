package io.ssyncd.directories.replica;

import io.ssyncd.directories.DirectoryNetwork;
import io.ssyncd.directories.KeptFile.Reason;
import io.ssyncd.directories.RawPaths;
import io.ssyncd.directories.disk.ContentReader;
import io.ssyncd.directories.disk.Descriptor;
import io.ssyncd.directories.disk.Staging;
import io.ssyncd.directories.disk.Staging.Staged;
import io.ssyncd.directories.disk.Tree;
import io.ssyncd.directories.index.EntryTable.Row;
import io.ssyncd.directories.index.KeptTable.Kept;
import io.ssyncd.directories.merge.Content;
import io.ssyncd.directories.replica.Incoming.Outcome;
import java.io.DataInputStream;
import java.io.IOException;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.atomic.LongAdder;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Stages the contents of a batch of files: from a local file with the same hash if there is one,
 * and otherwise from the peer that offered them. Not thread-safe.
 */
final class ContentFetcher {
  private static final Logger log = LoggerFactory.getLogger(ContentFetcher.class);

  private final Store store;
  private final DirectoryNetwork network;
  private final LongAdder fetchedBytes;
  private final Tree tree;
  private final Staging staging;
  private final ContentReader reader;

  private record Source(@Nullable Row live, @Nullable Kept kept) {}

  private record Wanted(Incoming item, String name, long offset, boolean resumable) {}

  ContentFetcher(
      Store store, DirectoryNetwork network, LongAdder fetchedBytes, Tree tree, Staging staging) {
    this.store = store;
    this.network = network;
    this.fetchedBytes = fetchedBytes;
    this.tree = tree;
    this.staging = staging;
    this.reader = store.newReader(tree);
  }

  /**
   * Stages the files, or sets their outcome.
   *
   * @param maxBytes larger files are staged only if they were renamed, and otherwise left as they
   *     are
   */
  void stage(String peer, List<Incoming> items, long maxBytes, TrashEvictor evictor) {
    if (items.isEmpty()) {
      return;
    }
    Map<Incoming, Source> sources = store.locked(() -> findSources(items));
    long spare = store.spareBytes();
    long reserved = 0;
    List<Wanted> wanted = new ArrayList<>();
    for (Incoming item : items) {
      Content content = item.content();
      if (item.staged != null
          || item.outcome != Outcome.NEEDS_CONTENTS
          || content.size() > maxBytes) {
        continue;
      }
      item.outcome = Outcome.RETRY;
      try {
        boolean resumable = content.size() > Publisher.SMALL_FILE_BYTES;
        String name =
            resumable ? Staging.resumableName(item.path(), content) : Staging.temporaryName();
        long offset = resumable ? staging.receivedBytes(name, content) : 0;
        long needed = content.size() - offset;
        if (needed > spare && evictor.makeRoom(reserved + needed)) {
          spare = Math.max(needed, store.spareBytes() - reserved);
        }
        if (needed > spare) {
          if (content.size() < store.config.bigFileBytes()) {
            store.refusedBytes = needed;
          }
          throw new IOException("it would reduce the free space below min-free");
        }
        spare -= needed;
        if (!copyLocally(item, sources.getOrDefault(item, new Source(null, null)))) {
          wanted.add(new Wanted(item, name, offset, resumable));
          reserved += needed;
        }
      } catch (IOException e) {
        item.fail(e);
      }
    }
    // The peer would time out while this member hashes what it already has of a big file.
    wanted.stream().filter(each -> each.offset > 0).forEach(each -> resume(peer, each));
    fetch(peer, wanted.stream().filter(each -> each.offset == 0).toList());
  }

  /** Also takes renamed files out of the trash, which needs the lock. */
  private Map<Incoming, Source> findSources(List<Incoming> items) {
    Map<Incoming, Source> sources = new HashMap<>();
    boolean nothingKept = store.index.kept.isEmpty();
    boolean lacksSpace =
        !nothingKept
            && items.stream().mapToLong(each -> each.content().size()).sum() > store.spareBytes();
    for (Incoming item : items) {
      List<Kept> kept = nothingKept ? List.of() : store.index.kept.withData(item.content(), 4);
      try {
        for (Kept each : kept) {
          // Making room for a copy could drop the files that the same restore needs next.
          boolean returns =
              lacksSpace && each.reason() != Reason.CONFLICT && each.path().equals(item.path());
          if ((each.reason() == Reason.MOVED || returns) && item.staged == null) {
            item.staged =
                staging.take(
                    KeptFiles.directory(tree, each),
                    KeptFiles.name(each.id()),
                    each.content(),
                    Staging.resumableName(item.path(), item.content()),
                    item.content());
            if (item.staged != null) {
              store.index.kept.remove(each.id());
              item.takenFrom = each;
            }
          }
        }
      } catch (IOException e) {
        item.fail(e);
      }
      if (item.staged == null && item.content().size() > 0) {
        sources.put(
            item,
            new Source(
                store.index.entries.withData(item.content()), kept.isEmpty() ? null : kept.get(0)));
      }
    }
    return sources;
  }

  /** Returns whether the item is now staged. */
  private boolean copyLocally(Incoming item, Source source) throws IOException {
    if (item.content().size() == 0) {
      try (Staging.Upload upload = staging.begin(Staging.temporaryName(), item.content())) {
        item.staged = upload.finish();
      }
    }
    try {
      if (item.staged == null && source.live != null) {
        item.staged = copy(tree.open(source.live.path()), item.content());
      }
      if (item.staged == null && source.kept != null) {
        item.staged =
            copy(
                KeptFiles.directory(tree, source.kept).open(KeptFiles.name(source.kept.id())),
                item.content());
      }
    } catch (IOException e) {
      log.debug(
          "Directory {}: a local copy failed, so the file is fetched.", store.config.name(), e);
    }
    return item.staged != null;
  }

  /** Stages a copy of a local file, and closes that file. Returns null if its data differs. */
  @Nullable Staged copy(@Nullable Descriptor source, Content content) throws IOException {
    try (source) {
      if (source == null || !source.stat().isFile()) {
        return null;
      }
      String name = Staging.temporaryName();
      try (Staging.Upload upload = staging.begin(name, content)) {
        reader.copy(source, 0, content.size(), upload);
        return upload.finish();
      } catch (IOException e) {
        staging.discard(name);
        throw e;
      }
    }
  }

  private void resume(String peer, Wanted wanted) {
    try (Staging.Upload upload = staging.begin(wanted.name, wanted.item.content())) {
      upload.resume(reader, wanted.offset);
      request(
          peer,
          List.of(wanted),
          in -> receive(in, new byte[ContentReader.CHUNK_BYTES], wanted, upload));
    } catch (IOException e) {
      wanted.item.fail(e);
    }
  }

  private void fetch(String peer, List<Wanted> wanted) {
    if (!wanted.isEmpty()) {
      request(
          peer,
          wanted,
          in -> {
            byte[] buffer = new byte[ContentReader.CHUNK_BYTES];
            for (Wanted each : wanted) {
              try (Staging.Upload upload = begin(each)) {
                receive(in, buffer, each, upload);
              } finally {
                if (each.item.staged == null && !each.resumable) {
                  staging.discard(each.name);
                }
              }
            }
          });
    }
  }

  private Staging.Upload begin(Wanted wanted) throws IOException {
    try {
      return staging.begin(wanted.name, wanted.item.content());
    } catch (IOException e) {
      wanted.item.fail(e);
      throw e;
    }
  }

  private interface Reception {
    void readFrom(DataInputStream in) throws IOException;
  }

  private void request(String peer, List<Wanted> wanted, Reception reception) {
    try {
      byte[] request =
          Protocol.request(
              Protocol.FETCH,
              out -> {
                out.writeShort(wanted.size());
                for (Wanted each : wanted) {
                  out.writeLong(each.item.offer.sequence());
                  out.writeLong(each.offset);
                }
              });
      network.request(
          peer,
          request,
          Protocol.TIMEOUT,
          in -> {
            reception.readFrom(in);
            return true;
          });
    } catch (IOException e) {
      // The files are retried. The poll reports a peer that keeps failing.
      log.debug("Directory {}: a transfer from {} failed.", store.config.name(), peer, e);
    }
  }

  private void receive(DataInputStream in, byte[] buffer, Wanted wanted, Staging.Upload upload)
      throws IOException {
    Incoming item = wanted.item;
    int end =
        Protocol.readContents(
            in,
            buffer,
            item.content().size() - wanted.offset,
            (data, length) -> {
              store.requireRunning();
              fetchedBytes.add(length);
              try {
                upload.accept(data, length);
              } catch (IOException e) {
                item.fail(e);
                throw e;
              }
            });
    if (end == Protocol.FAILED) {
      item.error =
          item.offer.peer()
              + " cannot read it: "
              + RawPaths.display(RawPaths.fromText(in.readUTF()));
    } else if (end == Protocol.CHANGED) {
      item.obstacle = "it has a change on " + item.offer.peer() + " that is not published";
    } else if (end == Protocol.WITHDRAWN) {
      item.outcome = Outcome.DONE;
    } else if (end == Protocol.COMPLETE) {
      try {
        item.staged = upload.finish();
        item.error =
            item.staged == null
                ? "its contents on " + item.offer.peer() + " do not match their hash"
                : null;
      } catch (IOException e) {
        item.fail(e);
      }
    }
  }
}
