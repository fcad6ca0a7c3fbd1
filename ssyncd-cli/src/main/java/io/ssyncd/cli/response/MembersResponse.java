package io.ssyncd.cli.response;

import java.util.List;

/** The response to {@code members}, which is the member list of the status. */
public record MembersResponse(int version, List<MemberView> members) {}
