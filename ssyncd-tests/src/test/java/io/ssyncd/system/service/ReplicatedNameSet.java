package io.ssyncd.system.service;

import io.ssyncd.log.Outcome;
import io.ssyncd.node.ClusterLink;
import io.ssyncd.node.ClusterService;
import io.ssyncd.node.WriteOrder;
import io.ssyncd.session.Bytes;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.io.UncheckedIOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.SortedSet;
import java.util.TreeSet;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.Executors;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.TimeUnit;

/**
 * A sample state machine that replicates a set of names and is driven through files on each member.
 * A name written to the file {@code add} is proposed to the log. The file {@code all} lists the
 * committed names, and {@code leads} holds the epoch in which this member became the leader.
 */
final class ReplicatedNameSet implements ClusterService {
  private final Path directory;
  private final SortedSet<String> names = new TreeSet<>();

  ReplicatedNameSet(Path directory) {
    this.directory = directory;
  }

  @Override
  public int code() {
    return 240;
  }

  @Override
  public void start(ClusterLink link) {
    ScheduledExecutorService poller =
        Executors.newSingleThreadScheduledExecutor(
            task -> {
              Thread thread = new Thread(task, "names");
              thread.setDaemon(true);
              return thread;
            });
    var unused = poller.scheduleWithFixedDelay(() -> propose(link), 0, 20, TimeUnit.MILLISECONDS);
  }

  /**
   * Proposes the name in the file {@code add}. The file is deleted only after the commit, so a
   * failed proposal is retried.
   */
  private void propose(ClusterLink link) {
    Path add = directory.resolve("add");
    if (Files.exists(add)) {
      try {
        Bytes name = Bytes.utf8(Files.readString(add));
        if (link.propose(name).handle((committed, error) -> error == null).join()) {
          Files.delete(add);
        }
      } catch (IOException e) {
        throw new UncheckedIOException(e);
      }
    }
  }

  @Override
  public CompletionStage<Void> promoted(long epoch, WriteOrder.Fence fence) {
    write("leads", Long.toString(epoch));
    return CompletableFuture.completedFuture(null);
  }

  @Override
  public CompletableFuture<byte[]> answer(String from, byte[] question) {
    return CompletableFuture.failedFuture(new UnsupportedOperationException());
  }

  @Override
  public synchronized Outcome apply(long index, byte[] entry) {
    boolean isNew = names.add(new String(entry, StandardCharsets.UTF_8));
    writeNamesFile();
    return isNew ? Outcome.APPLIED : Outcome.DUPLICATE;
  }

  @Override
  public synchronized long stateDigest() {
    return names.hashCode();
  }

  @Override
  public synchronized void writeSnapshot(OutputStream to) throws IOException {
    to.write(String.join("\n", names).getBytes(StandardCharsets.UTF_8));
    write("snapshots", names.toString());
  }

  @Override
  public synchronized void readSnapshot(InputStream from) throws IOException {
    names.clear();
    new String(from.readAllBytes(), StandardCharsets.UTF_8).lines().forEach(names::add);
    writeNamesFile();
  }

  private void writeNamesFile() {
    write("all", names.toString());
  }

  private void write(String file, String text) {
    try {
      Files.writeString(directory.resolve(file), text);
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }
}
