package io.ssyncd.cli.response;

/** A streamed item that names the current step of a long request. */
public record ProgressUpdate(String step) {}
