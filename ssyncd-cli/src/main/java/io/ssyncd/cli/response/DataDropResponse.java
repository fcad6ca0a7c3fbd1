package io.ssyncd.cli.response;

import java.util.List;

/** The response to {@code data drop}, which destroys preserved copies of a dataset. */
public record DataDropResponse(int version, String name, boolean dryRun, List<String> dropped) {}
