using System.Globalization;
using DEngine.Protocol.Log;
using DEngine.Protocol.Primitives;

namespace DEngine.Core.Tests.Nodes.Scripted;

/// <summary>Logs as text: "1:1 1:2 2:3" is three entries, each with term and index.</summary>
internal static class Positions
{
    public static LogPosition Position(string text) => text.Split(':') is [var term, var index]
        ? new LogPosition(long.Parse(term, CultureInfo.InvariantCulture), long.Parse(index, CultureInfo.InvariantCulture))
        : throw new FormatException(text);

    public static Entry[] Entries(string text) =>
        [.. text.Split(' ', StringSplitOptions.RemoveEmptyEntries).Select(word => new Entry(Position(word), EntryKind.Noop, default))];

    /// <summary>Parses runs of entries that are separated by commas.</summary>
    public static IReadOnlyList<Entry>[] Pieces(string text) => [.. text.Split(',', StringSplitOptions.RemoveEmptyEntries).Select(Entries)];

    public static string Text(IEnumerable<Entry> entries) => string.Join(' ', entries.Select(entry => entry.Position));
}
