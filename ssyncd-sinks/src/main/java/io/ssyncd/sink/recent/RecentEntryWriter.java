package io.ssyncd.sink.recent;

import java.io.IOException;
import java.util.List;
import java.util.function.BiConsumer;

/** Writes entries into one xt_recent table in batches. */
interface RecentEntryWriter {
  /**
   * Prepares the next batch.
   *
   * @param entries all entries to write
   * @param from the index of the first unwritten entry
   * @param maxCount the maximum batch size
   * @return the size of the prepared batch, at least one
   */
  int prepareNextBatch(List<RecentEntryToWrite> entries, int from, int maxCount);

  /**
   * Writes the prepared batch.
   *
   * @param onEntryRejected receives each entry that the kernel rejected, with the error message
   * @throws IOException if no further writes are possible
   */
  void flush(BiConsumer<RecentEntryToWrite, String> onEntryRejected) throws IOException;
}
