package io.ssyncd.log;

/**
 * A problem with the local Raft log that needs an operator's attention.
 *
 * @param code a stable identifier for scripts, in lower-case words joined by hyphens
 * @param text a description of the problem and the remedy
 */
public record LogWarning(String code, String text) {}
