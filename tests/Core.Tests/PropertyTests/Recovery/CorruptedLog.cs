using DEngine.Core.Log;
using DEngine.Core.Recovery;
using DEngine.Protocol.Log;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;
using DEngine.Tests.Shared;
using static DEngine.Core.Tests.PropertyTests.Recovery.RecoveryAssert;

namespace DEngine.Core.Tests.PropertyTests.Recovery;

/// <summary>
/// Models the readable parts of a node's corrupt log. They determine for which entries the node knows the preceding entry, and therefore
/// which repair requests from its peers it can serve (Y5).
/// </summary>
/// <param name="Path">The log up to its first gap.</param>
/// <param name="SnapshotIndex">The last index of the snapshot. Up to this index, the node has only the last position.</param>
/// <param name="Pieces">The other readable runs of entries.</param>
internal sealed record CorruptedLog(Entry[] Path, int SnapshotIndex, Entry[][] Pieces)
{
    /// <summary>Generates a log, mostly from one path that the nodes share.</summary>
    public static CorruptedLog Generate(TestDice dice, LogTree tree, Entry[] common, int lengthMax, int pieces)
    {
        Entry[] path = dice.Chance(0.75) ? common[..(dice.Chance(0.3) ? lengthMax : dice.Between(0, lengthMax))] : tree.GeneratePath();
        Entry[][] generated = [.. Enumerable.Range(0, pieces).Select(_ => tree.GeneratePiece(dice.Chance(0.8) ? common : tree.GeneratePath(lengthMin: 1)))];
        return new CorruptedLog(
            path, dice.Chance(0.6) ? 0 : dice.Between(0, path.Length),
            [.. generated.Where(piece => !LogTree.Has(path, piece[0].Position)).OrderBy(piece => piece[0].Index)]);
    }

    public bool Contains(LogPosition position) => position.Index >= SnapshotIndex && LogTree.Has(Path, position);

    /// <summary>Whether the log determines an entry's predecessor: it has the entry, or one of the same term at the previous index.</summary>
    public bool LogLeadsTo(LogPosition entry) => entry.Index > SnapshotIndex && (Contains(entry) || Contains(entry with { Index = entry.Index - 1 }));

    /// <summary>The pieces that contain the given entry's predecessor and can identify it as such.</summary>
    public IEnumerable<Entry[]> PiecesLeadingTo(LogPosition entry) => Pieces.Where(piece =>
        piece[0].Index < entry.Index && piece.Any(own => own.Term == entry.Term && (own.Index == entry.Index || own.Index == entry.Index - 1)));

    /// <summary>Has the engine serve a request from this log, and checks that the response is correct and as long as possible.</summary>
    /// <returns>The response, or null if there is none.</returns>
    public (FillAnswer Answer, Entry[] Entries)? Respond(FillRequest request, LogTree tree, int bytesMax)
    {
        LogPosition anchor = request.Anchor;
        RaftLog log = LogTree.LogOf(Path, SnapshotIndex);
        List<Entry> entries = [default];
        bool hasResponse =
            LogFill.TryCreateResponse(request, log, Array.ConvertAll(Pieces, piece => new LogPiece(piece)), bytesMax, entries, out LogPosition previous);
        long[] floors = LogLeadsTo(anchor) ? [SnapshotIndex + 1]
            : anchor.Index == 1 && Pieces.Any(piece => piece[0].Position == anchor) ? [1]
            : [.. PiecesLeadingTo(anchor).Select(piece => piece[0].Index)];
        Same("whether a request for a fill is answered", floors.Length > 0, hasResponse);
        if (!hasResponse) return null;
        Entry[] before = tree.UpTo(anchor)[..^1];
        SameList("the entries of a fill", before[(int)previous.Index..].Select(entry => entry.Position), entries.Select(entry => entry.Position));
        int bytes = entries.Sum(entry => entry.Size);
        Holds(previous.Index + 1 >= request.From && (entries.Count <= 1 || bytes <= bytesMax), "a fill is no longer than is asked for and allowed");
        bool isFull = previous.Index + 1 == request.From || (entries.Count > 0 && bytes + before[previous.Index - 1].Size > bytesMax);
        bool IsDue(long floor) => (previous.Index + 1 == floor || (previous.Index >= floor && isFull))
            && previous.Term == (previous.Index >= floor || LogLeadsTo(anchor) ? LogTree.At(before, previous.Index).Term : 0);
        Holds(floors.Any(IsDue), "a fill has all that its sender knows and may send");
        return (new FillAnswer(anchor, previous, entries.Count), [.. entries]);
    }
}
