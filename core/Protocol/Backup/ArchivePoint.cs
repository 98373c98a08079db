using DEngine.Protocol.Primitives;

namespace DEngine.Protocol.Archive;

#pragma warning disable RS0030 // These dates come from the log or from a caller. No clock is read.

/// <summary>The state after one entry, as the archive names it. The dates of the following entries are computed from it.</summary>
/// <param name="Position">Of the entry.</param>
/// <param name="Time">The cluster's elapsed time there, in whole milliseconds.</param>
/// <param name="DateMs">The date there, in milliseconds since 1970.</param>
/// <param name="Digest">The digest of all that was applied up to there; 0: the leader no longer knew it.</param>
internal readonly record struct ArchivePoint(LogPosition Position, TimeSpan Time, long DateMs, ulong Digest)
{
    public long Index => Position.Index;

    public DateTimeOffset Date => DateTimeOffset.FromUnixTimeMilliseconds(DateMs);
}
