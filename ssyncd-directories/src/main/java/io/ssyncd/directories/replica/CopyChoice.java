package io.ssyncd.directories.replica;

import io.ssyncd.directories.Directories.RefusedException;
import io.ssyncd.directories.Directories.Result;
import io.ssyncd.directories.DirectoryNetwork;
import io.ssyncd.directories.disk.Tree;
import io.ssyncd.directories.index.DirectoryIndex;
import io.ssyncd.directories.index.DirectoryIndex.Variable;
import io.ssyncd.directories.merge.MergeRules;
import java.io.DataInputStream;
import java.io.DataOutputStream;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Tells all members whose copy is right. An offer that {@linkplain MergeRules#needsChoice needs a
 * choice} stays pending until then. The chosen member then overrules such offers. The others accept
 * them only from that member, so they never serve a third copy in between. Thread-safe.
 */
final class CopyChoice {
  /** The value of {@link Variable#CHOSEN} after an operator has asked for a refill. */
  static final long ANY_PEER = 1;

  private static final Logger log = LoggerFactory.getLogger(CopyChoice.class);

  private final Store store;
  private final DirectoryNetwork network;

  CopyChoice(Store store, DirectoryNetwork network) {
    this.store = store;
    this.network = network;
  }

  private static long codeOf(String member) {
    return 1L << Integer.SIZE | Integer.toUnsignedLong(member.hashCode());
  }

  /** The caller holds the lock. */
  static boolean isChosen(DirectoryIndex index, String member) {
    return index.get(Variable.CHOSEN) == codeOf(member);
  }

  /** The caller holds the lock. */
  static boolean yieldsTo(DirectoryIndex index, String peer) {
    return index.get(Variable.CHOSEN) == ANY_PEER || isChosen(index, peer);
  }

  /**
   * Ends this member's own claim once it has overruled all offers, so that it cannot undo a later
   * choice that it has missed. The caller holds the lock, and has read all peers' rows.
   */
  static void endOwnClaim(Store store) {
    if (isChosen(store.index, store.self) && store.index.pending.countUndecided() == 0) {
      store.index.set(Variable.CHOSEN, 0);
    }
  }

  /** Returns the largest number of paths for which any member has awaited the choice. */
  Result choose(String chosen) throws IOException {
    List<String> members = new ArrayList<>(network.peers());
    members.add(store.self);
    if (!members.contains(chosen)) {
      throw new RefusedException(
          "no member of that name holds the directory. Choose one of "
              + String.join(", ", members.stream().sorted().toList()));
    }
    // The chosen member goes last, so that the others accept its files at once.
    members.remove(chosen);
    members.add(chosen);
    List<String> problems = new ArrayList<>();
    long count = 0;
    for (String member : members) {
      try {
        count = Math.max(count, member.equals(store.self) ? record(chosen) : send(member, chosen));
      } catch (IOException e) {
        // A member of release 1.3.0 awaits no choice.
        if (!Protocol.isUnsupported(e)) {
          problems.add(
              member + " did not get the choice, so repeat the command later: " + e.getMessage());
        }
      }
    }
    return new Result(count, problems);
  }

  private long send(String member, String chosen) throws IOException {
    byte[] request = Protocol.request(Protocol.CHOOSE, out -> out.writeUTF(chosen));
    return network.request(member, request, Protocol.TIMEOUT, DataInputStream::readLong);
  }

  void serve(DataInputStream in, DataOutputStream out) throws IOException {
    out.writeLong(record(in.readUTF()));
  }

  private long record(String chosen) {
    log.info("Directory {}: an operator has chosen the copy of {}.", store.config.name(), chosen);
    try (Tree tree = store.openTree()) {
      return store.locked(
          () -> {
            store.index.set(Variable.CHOSEN, codeOf(chosen));
            store.index.pending.retryFailed();
            store.commit(tree);
            return store.index.pending.countUndecided();
          });
    }
  }
}
