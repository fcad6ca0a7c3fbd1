package io.ssyncd.pound.standin;

/**
 * Thrown on input that would crash the real Pound's worker process. The message describes the
 * input.
 */
final class PoundCrashException extends Exception {
  private static final long serialVersionUID = 1L;

  PoundCrashException(String reason) {
    super(reason);
  }
}
