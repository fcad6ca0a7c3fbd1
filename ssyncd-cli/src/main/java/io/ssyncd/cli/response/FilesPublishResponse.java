package io.ssyncd.cli.response;

import io.ssyncd.cli.response.ResponseJson.Inline;

/** The response to {@code files write} and {@code files restore}. */
public record FilesPublishResponse(
    int version, @Inline FileSetVersionView published, String set, String result) {}
