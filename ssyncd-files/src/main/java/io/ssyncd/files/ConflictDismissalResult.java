package io.ssyncd.files;

import org.jspecify.annotations.Nullable;

/**
 * The result on one member of {@code ssyncdctl files dismiss}, which clears the warning about
 * conflict copies.
 *
 * @param conflictCopyCount the number of conflict copies that the member reported
 * @param error why the dismissal could not be confirmed, or null on success
 */
public record ConflictDismissalResult(
    String member, int conflictCopyCount, @Nullable String error) {}
