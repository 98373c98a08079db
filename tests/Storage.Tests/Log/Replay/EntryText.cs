using System.Globalization;
using DEngine.Protocol.Log;
using DEngine.Protocol.Primitives;

namespace DEngine.Storage.Tests.Wal.Replay;

/// <summary>Formats entries as "term:index". A "|" separates the pieces of a corrupted log, which are its runs of consecutive entries.</summary>
internal static class EntryText
{
    public static long Number(string text) => long.Parse(text, CultureInfo.InvariantCulture);

    public static LogPosition Position(string text) => new(Number(text.Split(':')[0]), Number(text.Split(':')[1]));

    public static string Of(ReadOnlySpan<Entry> entries) => string.Join(' ', entries.ToArray().Select(entry => entry.Position));

    public static string Of(ReadOnlySpan<Entry> sound, IEnumerable<IReadOnlyList<Entry>> pieces) =>
        (Of(sound) + string.Concat(pieces.Select(piece => " | " + Of([.. piece])))).Trim();
}
