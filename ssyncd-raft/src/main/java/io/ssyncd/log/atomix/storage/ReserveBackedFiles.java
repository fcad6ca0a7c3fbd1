package io.ssyncd.log.atomix.storage;

import io.atomix.storage.StorageException;
import io.atomix.storage.buffer.AbstractBuffer;
import io.atomix.storage.buffer.Buffer;
import io.atomix.storage.buffer.FileBuffer;
import io.atomix.storage.buffer.FileBytes;
import io.atomix.storage.journal.SegmentedJournal;
import io.ssyncd.log.space.DiskReserve;
import java.io.File;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Objects;
import java.util.function.Supplier;

/** Lets the files that Atomix writes take their space from the {@link DiskReserve}. */
final class ReserveBackedFiles {
  private ReserveBackedFiles() {}

  /** Counts the reserve as free, because Atomix creates no segment without space for three. */
  static final class LogDirectory extends File {
    private static final long serialVersionUID = 1;

    LogDirectory(Path directory) {
      super(directory.toString());
    }

    @Override
    public long getUsableSpace() {
      DiskReserve reserve = new DiskReserve(toPath());
      // The journal calls this just before it creates a segment and maps its first entry. Atomix
      // has no other hook there.
      if (StackWalker.getInstance(StackWalker.Option.RETAIN_CLASS_REFERENCE).getCallerClass()
          == SegmentedJournal.class) {
        try {
          reserve.makeRoom(2 * LogFiles.MAX_ENTRY_BYTES);
        } catch (IOException e) {
          throw new StorageException(e);
        }
      }
      return super.getUsableSpace() + reserve.bytes();
    }
  }

  static Buffer createSnapshotFile(Path file, int bytes) {
    DiskReserve reserve = new DiskReserve(Objects.requireNonNull(file.getParent()));
    if (reserve.bytes() == 0) {
      return FileBuffer.allocate(file.toFile(), bytes);
    }
    try {
      reserve.write(() -> Files.write(file, new byte[bytes]));
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
    return new SnapshotBuffer(file, bytes, reserve);
  }

  /** Writes zeros before each append, because Atomix cannot repeat an append that has failed. */
  private static final class SnapshotBuffer extends AbstractBuffer {
    private final DiskReserve reserve;

    SnapshotBuffer(Path file, int capacity, DiskReserve reserve) {
      super(FileBytes.allocate(file.toFile(), capacity), 0, capacity, Integer.MAX_VALUE, null);
      this.reserve = reserve;
    }

    @Override
    protected int checkWrite(int length) {
      try {
        // Atomix fills the file with zeros when it doubles the capacity, but skips that on a retry.
        int offset = reserve.write(() -> unwrapIoError(() -> super.checkWrite(length)));
        reserve.write(() -> unwrapIoError(() -> bytes.write(offset, new byte[length], 0, length)));
        return offset;
      } catch (IOException e) {
        throw new UncheckedIOException(e);
      }
    }

    private static <T> T unwrapIoError(Supplier<T> call) throws IOException {
      try {
        return call.get();
      } catch (RuntimeException e) {
        if (e.getCause() instanceof IOException cause) {
          throw cause;
        }
        throw e;
      }
    }

    @Override
    protected void compact(int from, int to, int length) {
      throw new UnsupportedOperationException("a snapshot cannot be compacted");
    }

    @Override
    public Buffer duplicate() {
      throw new UnsupportedOperationException("a snapshot has only one writer");
    }
  }
}
