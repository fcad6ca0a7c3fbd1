package io.ssyncd.cli.response;

/** The response to {@code data start}, {@code data snapshot} and {@code data pull}. */
public record DataSnapshotResponse(int version, String set, String generation) {}
