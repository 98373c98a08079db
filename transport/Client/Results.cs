namespace DEngine;

/// <summary>What came of a write that depends on what there is.</summary>
/// <param name="Succeeded">Delete: there was such a key. Compare-and-swap: the value was as expected, and has been set.</param>
/// <param name="Revision">Index of the write in the cluster's log, whether it changed anything or not.</param>
public readonly record struct ConditionalResult(bool Succeeded, long Revision);

/// <summary>Some of the keys.</summary>
/// <param name="Entries">In ascending order of key.</param>
/// <param name="Revision">Everything up to this index had been applied, and nothing after it.</param>
/// <param name="More">Whether there are more behind the last one.</param>
public sealed record ScanPage(IReadOnlyList<KeyValueEntry> Entries, long Revision, bool More);

/// <summary>What came of deleting a range.</summary>
/// <param name="Deleted">How many keys it had.</param>
/// <param name="Revision">Index of the write in the cluster's log, whether it changed anything or not.</param>
public readonly record struct DeleteResult(long Deleted, long Revision);
