namespace DEngine;

/// <summary>The result of a conditional write, such as a delete or a compare-and-swap.</summary>
/// <param name="Succeeded">For a delete, whether the key existed. For a compare-and-swap, whether the value matched and was replaced.</param>
/// <param name="Revision">The index of the write in the Raft log, even if the write changed nothing.</param>
public readonly record struct ConditionalResult(bool Succeeded, long Revision);

/// <summary>One page of the results of a scan.</summary>
/// <param name="Entries">The entries, in ascending key order.</param>
/// <param name="Revision">The revision of the read. The page reflects every change up to this revision, and none after it.</param>
/// <param name="More">Whether more keys follow the last entry.</param>
public sealed record ScanPage(IReadOnlyList<KeyValueEntry> Entries, long Revision, bool More);

/// <summary>The result of deleting a range of keys.</summary>
/// <param name="Deleted">The number of keys that were deleted.</param>
/// <param name="Revision">The index of the write in the Raft log, even if the write changed nothing.</param>
public readonly record struct DeleteResult(long Deleted, long Revision);
