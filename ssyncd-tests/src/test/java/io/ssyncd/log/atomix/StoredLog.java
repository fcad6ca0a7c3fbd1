package io.ssyncd.log.atomix;

import static org.assertj.core.api.Assertions.assertThat;

import io.atomix.protocols.raft.storage.log.RaftLog;
import io.atomix.protocols.raft.storage.log.RaftLogReader;
import io.atomix.protocols.raft.storage.log.entry.CommandEntry;
import io.atomix.protocols.raft.storage.log.entry.RaftLogEntry;
import io.atomix.storage.journal.Indexed;
import io.atomix.storage.journal.JournalReader;
import io.ssyncd.log.LogConfig;
import io.ssyncd.log.atomix.base.AtomixTuning;
import io.ssyncd.log.atomix.statemachine.SnapshotFrame;
import io.ssyncd.log.atomix.statemachine.StateMachineAdapter;
import io.ssyncd.log.atomix.storage.LogFiles;
import io.ssyncd.table.state.SessionTable;
import java.io.ByteArrayInputStream;
import java.io.DataInputStream;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.Stream;

/** Loads a member's snapshot and Raft log into a {@link SessionTable} without starting Raft. */
record StoredLog(LogConfig config) {
  /** The magic number that starts ssyncd's frame inside an Atomix snapshot. */
  private static final int FRAME_MAGIC = 0x73737964;

  void readSnapshot(SessionTable table) throws IOException {
    List<Path> snapshots;
    try (Stream<Path> files = Files.list(config.directory())) {
      snapshots = files.filter(file -> file.toString().endsWith(".snapshot")).toList();
    }
    assertThat(snapshots).hasSize(1);
    byte[] bytes = Files.readAllBytes(snapshots.get(0));
    int begin = 0;
    while (ByteBuffer.wrap(bytes).getInt(begin) != FRAME_MAGIC) {
      begin++;
    }
    DataInputStream from =
        new DataInputStream(new ByteArrayInputStream(bytes, begin, bytes.length - begin));
    assertThat(SnapshotFrame.readHeader(from)).isPositive();
    DataInputStream in = new DataInputStream(new SnapshotFrame.ChunkReader(from));
    in.skipNBytes(in.readInt());
    table.readSnapshot(in);
  }

  /**
   * Applies the log entries after the state's applied index, and returns the state digest after
   * each entry.
   */
  List<String> replay(SessionTable table) {
    List<String> digests = new ArrayList<>();
    try (RaftLog log =
            new LogFiles(config).buildStorage(AtomixTuning.defaults().segmentBytes()).openLog();
        RaftLogReader reader = log.openReader(1, JournalReader.Mode.ALL)) {
      while (reader.hasNext()) {
        Indexed<RaftLogEntry> next = reader.next();
        if (next.index() > table.appliedIndex()
            && next.entry() instanceof CommandEntry command
            && command.operation().id().id().equals(StateMachineAdapter.APPLY.id())) {
          table.apply(next.index(), command.timestamp(), command.operation().value());
          digests.add(table.digest());
        }
      }
    }
    return digests;
  }
}
