package io.ssyncd.pound.standin;

/** Thrown for a pound.cfg that Pound would reject. The message names the file and line. */
public final class PoundCfgException extends Exception {
  private static final long serialVersionUID = 1L;

  public PoundCfgException(String message) {
    super(message);
  }

  public PoundCfgException(String message, Throwable cause) {
    super(message, cause);
  }
}
