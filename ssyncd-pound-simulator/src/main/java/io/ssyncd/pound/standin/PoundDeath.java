package io.ssyncd.pound.standin;

/**
 * Thrown on input that would crash the real Pound's worker process. The message describes the
 * input.
 */
final class PoundDeath extends Exception {
  private static final long serialVersionUID = 1L;

  PoundDeath(String reason) {
    super(reason);
  }
}
