using System.Runtime.CompilerServices;
using DEngine.Core.Persistence;
using DEngine.Protocol.Messages;
using DEngine.Storage.Wal;
using DEngine.Storage.Wal.Format;
using DEngine.Storage.Wal.Recovery;
using Xunit.Sdk;

namespace DEngine.Storage.Tests.PropertyTests.Replay;

/// <summary>Compares every result of a replay with the expected one.</summary>
internal sealed class LogReplayChecker(ExpectedReplay expected, LogReplay replay)
{
    /// <summary>Runs the replay, and checks its results.</summary>
    /// <param name="sequences">The segments that exist.</param>
    /// <param name="start">Reads the segments as a startup does, which retries without the dropped ones if they interfere.</param>
    public void Check(List<long> sequences, Func<LogReplay> start)
    {
        string? rejection = null;
        try
        {
            replay.Run(sequences);
        }
        catch (StorageDamagedException error)
        {
            rejection = error.Message;
        }

        // Corruption in a dropped segment may hide a truncation of its entries, or which of them follow each other.
        bool isReadAgain = expected.HasFoundCorruption && expected.FirstRead < expected.FirstNeeded;
        if (isReadAgain) CheckStartup(start);
        if (isReadAgain && rejection is not null) return;
        if (replay.IsReachUncertain && (replay.TornBytes > 0 || expected.HasUnexplainedBytes || expected.IsCutShort) && !expected.IsTailLost)
            expected.LoseTail();
        bool mayLackNote = expected.Corruptions.Count > 0 || expected.Incarnation.Recovery == RecoveryReason.Damaged;
        bool isNoteMissing = expected.FirstRead > expected.FirstNeeded;
        string? due = isNoteMissing && !mayLackNote ? $"{SegmentName.Of(expected.FirstRead - 1)} is missing" : null;
        if (due is null ? rejection is not null : rejection?.Contains(due, StringComparison.Ordinal) != true)
            throw new XunitException($"a replay refuses with '{rejection}', and not with '{due}'");
        if (due is not null) return;
        CheckEnd();
        CheckCorruption();
        CheckSegments();
        if (!replay.IsCorrupted && !isNoteMissing && !expected.IsAfterCorruption && !isReadAgain) CheckEntries(replay);

        // Only a control record shows that a corrupted log depends on a snapshot. The index of its first entry does not.
        long noted = expected.Accepted.Select(part => part.After.RestsBefore).DefaultIfEmpty(1).Max();
        if (replay.IsCorrupted && replay.DroppedBefore > noted) Same(replay.DroppedBefore, noted);
    }

    private static void Same<T>(T found, T due, [CallerArgumentExpression(nameof(found))] string what = "")
    {
        if (!EqualityComparer<T>.Default.Equals(found, due)) throw new XunitException($"{what} is {found}, and not {due}");
    }

    private static void All<T>(IEnumerable<T> found, IEnumerable<T> due, [CallerArgumentExpression(nameof(found))] string what = "")
    {
        if (!found.SequenceEqual(due)) Same(string.Join(", ", found), string.Join(", ", due), what);
    }

    private void CheckEnd()
    {
        Same(replay.RecordCount, expected.Accepted.Count);
        Same(replay.End, LogAddress.Unpack(expected.End));
        Same(replay.Chain, expected.Chain);
        Same(replay.IsTailLost, expected.IsTailLost);
        Same(replay.HardState, expected.Vote);
        Same(replay.IsHardStateCertain, expected.IsVoteCertain);
        Same(replay.Incarnation, expected.Incarnation);
        Same(replay.FirstNeeded, expected.FirstNeeded);
        if (replay.End.Offset == LogBytes.SectorBytes) Same(replay.SyncedThrough, replay.End);
        else Same(replay.SyncedThrough.Packed, expected.Accepted.LastOrDefault()?.SyncedThrough ?? 0);
        if (!expected.IsTailLost || replay.TornBytes > 0) Same(replay.TornBytes, Math.Clamp(replay.TornBytes, expected.Torn.Min, expected.Torn.Max));
    }

    private void CheckCorruption()
    {
        IReadOnlyList<string> reports = replay.Corruptions;
        Same(replay.IsCorrupted, expected.Corruptions.Count > 0);
        Same(reports.Count, expected.Corruptions.Count);
        foreach ((string report, (long address, string words)) in reports.Zip(expected.Corruptions))
        {
            string place = $"{SegmentName.Of(address >> 32)} is corrupted at offset {(uint)address}:";
            if (!report.StartsWith(place, StringComparison.Ordinal) || !report.Contains(words, StringComparison.Ordinal)) Same(report, $"{place} {words}");
        }

        // A lost record stores where the log ended when it was written. If that is beyond the current end, the lost record is written again,
        // because records that are appended later would otherwise count as older than it.
        IEnumerable<LostRegion> stale = expected.Accepted
            .Where(part => part.Kind == RecordKind.Lost && part.Index > expected.End && part.Sequence >= expected.FirstNeeded)
            .Select(part => new LostRegion(LogAddress.Unpack(part.Address), part.Length, part.Previous, part.Chain));
        All(replay.Lost, expected.Lost.Concat(stale));
        All(replay.Repairs.OrderBy(repair => (repair.Sequence << 32) + repair.Offset), expected.Repairs);

        // The same applies to a guessed header.
        IEnumerable<(long, uint)> staleGuesses = expected.OldGuesses
            .Where(part => part.GuessedAt > expected.End && part.Sequence >= expected.FirstNeeded)
            .Select(part => (part.Sequence, part.Previous));
        All(replay.LostHeaders.Select(header => (header.Sequence, header.PreviousChecksum)), expected.Guessed.Concat(staleGuesses));
        foreach (SegmentHeader guess in replay.LostHeaders) Same(guess.GuessedAt, expected.End);
        Same(replay.Headers.Count, expected.Rebuilt.Count);
        foreach ((SegmentHeader header, LogPart part) in replay.Headers.Zip(expected.Rebuilt))
        {
            (WriterState state, long previousEnd) = (part.After, BitConverter.ToInt64(part.Written, 48));
            Same(header, new SegmentHeader(part.Sequence, state.Next, state.Vote, part.Previous, previousEnd, state.Incarnation, IsRecycled: true));
        }
    }

    /// <summary>An entry keeps its segment needed until a later segment truncates or replaces the entry.</summary>
    private void CheckSegments()
    {
        All(replay.Segments.Select(segment => (segment.Sequence, segment.End)), expected.Ends);
        foreach (SegmentSummary segment in replay.Segments)
        {
            long highest = 0;
            foreach (LogPart part in expected.Accepted)
            {
                if (part.Sequence == segment.Sequence && part.HoldsEntry) highest = Math.Max(highest, part.Index);
                if (part.Sequence > segment.Sequence && part.Kind is RecordKind.Entry or RecordKind.Restart or RecordKind.Truncate)
                    highest = Math.Min(highest, part.Index - 1);
            }

            Same(segment.HighestIndex, highest);
            if (segment.Sequence >= expected.FirstNeeded) Same(replay.Gaps.FirstToKeep(segment.Sequence), expected.FirstToKeep(segment.Sequence));
        }
    }

    private void CheckStartup(Func<LogReplay> start)
    {
        try
        {
            if (start() is { IsCorrupted: false } again && !expected.IsAfterCorruption) CheckEntries(again);
        }
        catch (StorageDamagedException error)
        {
            throw new XunitException($"a start refuses with '{error.Message}'");
        }
    }

    /// <summary>Checks that a log without corruption has the same entries as its writer.</summary>
    private void CheckEntries(LogReplay found)
    {
        WriterState state = expected.State;
        if (!LogBytes.AreSame(found.Entries, state.Entries))
            throw new XunitException($"a replay gives back {string.Join(", ", found.Entries.ToArray())}, and not {string.Join(", ", state.Entries)}");
        Same(found.Extent, new LogExtent(state.Next - state.Entries.Length, state.Next - 1));

        // A log that restarts without a snapshot depends on none, and need not report that before its first entry.
        bool startsOver = expected.Accepted is [.., { Kind: RecordKind.Truncate, Index: 1, Term: 0 }];
        if (!startsOver) Same(Math.Max(1, found.DroppedBefore), state.RestsBefore);
        if (found.Incarnation.Recovery == RecoveryReason.None) Same(found.Pieces.Count, 0);
    }
}
