using DEngine.Protocol.Primitives;

namespace DEngine.Protocol.Archive;

#pragma warning disable RS0030 // These dates come from the log or from a caller. No clock is read.

/// <summary>Identifies the state after one entry in the archive. The dates of the following entries are computed from it.</summary>
/// <param name="Position">The position of the entry.</param>
/// <param name="Time">The cluster's elapsed time at the entry, in whole milliseconds.</param>
/// <param name="DateMs">The date at the entry, in milliseconds since 1970.</param>
/// <param name="Digest">The digest of everything that was applied up to the entry, or 0 if the leader no longer knew it.</param>
internal readonly record struct ArchivePoint(LogPosition Position, TimeSpan Time, long DateMs, ulong Digest)
{
    public long Index => Position.Index;

    public DateTimeOffset Date => DateTimeOffset.FromUnixTimeMilliseconds(DateMs);
}
