package io.ssyncd.files;

/** Selects which files a scan of a directory reads. */
public enum ScanDepth {
  /** Reads only the files whose metadata has changed since the previous scan. */
  CHANGED_FILES,

  /** Reads every file, regardless of its timestamps. */
  ALL_FILES
}
