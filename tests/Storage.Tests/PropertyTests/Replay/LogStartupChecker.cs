using DEngine.Core.Persistence;
using DEngine.Protocol.Log;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;
using DEngine.Simulation.Oracle;
using Xunit.Sdk;

namespace DEngine.Storage.Tests.PropertyTests.Replay;

/// <summary>Checks one startup of a log against the node's state at the end of its last incarnation, and the regions corrupted since.</summary>
/// <param name="node">The node, as it was at the end of its last incarnation.</param>
/// <param name="places">The regions of the segments that are needed.</param>
/// <param name="lost">The needed regions that are unreadable.</param>
internal sealed class LogStartupChecker(LoggingNode node, List<DiskRegion> places, List<DiskRegion> lost)
{
    /// <summary>Checks that a startup reports nothing false, whatever is lost.</summary>
    /// <param name="found">The result of opening the log.</param>
    /// <param name="entries">The entries that the log returns.</param>
    /// <param name="log">The entries that the node keeps after its snapshot.</param>
    public void CheckTruth(LogRecovery found, List<Entry> entries, List<LogPosition> log)
    {
        IReadOnlyList<Entry>[] pieces = [entries, .. found.Pieces ?? []];
        foreach (IReadOnlyList<Entry> piece in pieces)
        {
            for (int i = 1; i < piece.Count; i++)
            {
                if (!node.Follows(piece[i].Position, piece[i - 1].Position)) throw Wrong($"joins {piece[i - 1].Position} with {piece[i].Position}");
            }
        }

        if (found.HardState != node.Vote) throw Wrong($"has {found.HardState}, and not {node.Vote}");
        LogPosition? end = node.IsRecovering ? node.LostEnd : node.Last;
        if (found.Recovery == RecoveryReason.None && (end is null || !log.SequenceEqual(node.LogUpTo(end.Value))))
            throw Wrong($"takes itself for whole with {Text(log)}, and ended with {end}");
        if (found.Recovery == RecoveryReason.None && pieces.Length > 1 && found.Damage.Length == 0) throw Wrong("is whole, and keeps pieces");
        if (found.EntriesAfterGap is [.., var last] && last.Index > node.Snapshot.Index && last.Position != end)
            throw Wrong($"takes {last.Position} for its end, which was {end}");

        HashSet<LogPosition> given = [.. pieces.SelectMany(piece => piece).Select(entry => entry.Position)];
        foreach (LogPosition entry in node.Log.Concat(node.AfterGap ?? []).Concat(lost.Count == 0 ? node.ForPeers : []))
        {
            if (entry.Index <= node.Snapshot.Index || given.Contains(entry)) continue;
            if (!lost.Exists(place => place.HoldsEntry && place.Position == entry)) throw Wrong($"does not give back {entry}, which can be read");
        }
    }

    /// <summary>Checks that a startup discards no more than the new corruption requires.</summary>
    /// <param name="found">The result of opening the log.</param>
    /// <param name="entries">The entries that the log returns.</param>
    /// <param name="log">The entries that the node keeps after its snapshot.</param>
    /// <param name="isFirstCorruption">Whether no earlier startup has found corruption.</param>
    public void CheckLoss(LogRecovery found, List<Entry> entries, List<LogPosition> log, bool isFirstCorruption)
    {
        bool isWhole = found.Recovery == RecoveryReason.None;
        if (lost.Count == 0)
        {
            // A gap may have been closed by some of the fill records, or dropped.
            bool mayGoOn = node.IsHalfFilled
                || (node.IsRecovering && node.Log.Count == 0 && node.DroppedBefore > node.Snapshot.Index && node.AfterGap is not null);
            if (mayGoOn ? !log.Take(node.Log.Count).SequenceEqual(node.Log) : !log.SequenceEqual(node.Log))
                throw Wrong($"has lost nothing, and gives back {Text(log)} for {Text(node.Log)}");
            if (isWhole == node.IsRecovering) throw Wrong($"has lost nothing, and its recovery is {found.Recovery}");
            if (node.AfterGap is not null && !mayGoOn && !found.MayBeFilled) throw Wrong("has lost nothing, and its gap may not be filled any more");
            return;
        }

        if (!isFirstCorruption || isWhole) return;
        List<DiskRegion> behind = places[(places.FindLastIndex(lost.Contains) + 1)..];
        List<DiskRegion> sinceCut = behind[(behind.FindLastIndex(place => place.Role == RegionRole.Cut) + 1)..].FindAll(place => place.HoldsEntry);

        // An entry of the snapshot's term is known to follow it.
        // That is not required if a replaced entry at the snapshot's index seems to contradict it.
        bool isContradicted = places.Exists(place => place.HoldsEntry && place.Position.Index == node.Snapshot.Index && place.Position != node.Snapshot);
        LogPosition next = !isContradicted && node.Log is [var first, ..] && first.Term == node.Snapshot.Term ? first : node.Snapshot;
        if (sinceCut.Exists(place => place.Position == node.Snapshot || place.Position == next)) throw Wrong("misses what its snapshot has");
        bool showsGap = entries.Count == 0 || entries[0].Index <= node.Snapshot.Index + 1;
        if (sinceCut.Count > 0 && showsGap && !found.MayBeFilled) throw Wrong("can read its end, and does not let peers fill the gap");
    }

    private static string Text(List<LogPosition> log) => $"[{string.Join(' ', log)}]";

    private static XunitException Wrong(string what) => new($"a log {what}");
}
