using DEngine.Core.Recovery;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;
using DEngine.Simulation.Invariants;

namespace DEngine.Simulation.Oracle;

/// <summary>
/// Corruption or data loss that is no longer visible in a data directory, because part of the directory is gone or because an interrupted startup began
/// to set the corrupted data aside.
/// </summary>
[Flags]
internal enum PastCorruption : byte
{
    None = 0,
    Log = 1,
    Snapshot = 2,
    Copy = 4,

    /// <summary>Files that are required for startup.</summary>
    Files = 8,

    /// <summary>See <see cref="DiskTruth.EndsPossiblyTorn"/>.</summary>
    PossiblyTorn = 16,

    /// <summary>See <see cref="DiskTruth.IsReachLost"/>.</summary>
    Reach = 32,

    /// <summary>A log record that identifies a boot of the machine or a clean shutdown.</summary>
    IncarnationRecord = 64,
}

/// <summary>
/// Checks one startup against the actual corruption: what it must recover, what it may report as lost, what it must repair, and when it may fail.
/// </summary>
/// <param name="node">The node that is starting.</param>
/// <param name="before">The data directory before the startup.</param>
/// <param name="past">The corruption or data loss since the last completed startup that is no longer visible in the directory.</param>
/// <param name="isOnlyVoter">Whether no peer can replace a lost snapshot, so that the node must not give up its log.</param>
internal sealed class StartupChecker(NodeId node, DiskTruth before, PastCorruption past, bool isOnlyVoter = false)
{
    /// <summary>The corruption or data loss to carry over to the next startup if this one does not complete.</summary>
    public PastCorruption Corruption { get; } =
        past | (before.IsLogCorrupted ? PastCorruption.Log : 0) | (before.IsSnapshotCorrupted ? PastCorruption.Snapshot : 0)
            | (before.IsCopyCorrupted ? PastCorruption.Copy : 0)
        | (before.EndsPossiblyTorn ? PastCorruption.PossiblyTorn : 0) | (before.IsReachLost ? PastCorruption.Reach : 0)
        | (before.IsIncarnationRecordCorrupted ? PastCorruption.IncarnationRecord : 0);

    /// <summary>
    /// Returns whether the node may report that it lost data to corruption. A corrupted snapshot does not justify that if an older snapshot and the log
    /// together cover all of it.
    /// </summary>
    public bool MayClaimCorruption(IReadOnlyList<LogPosition> requiredEntries) =>
        (Corruption & (PastCorruption.Log | PastCorruption.Files | PastCorruption.Reach)) != 0 || past.HasFlag(PastCorruption.Snapshot)
        || (before.IsSnapshotCorrupted && !IsSnapshotInLog(requiredEntries));

    /// <summary>
    /// Checks that a failed startup is justified. The term and vote are stored both in the log and in a separate copy, so a node may give up only if neither
    /// can be trusted, if required files are lost, or if nothing identifies their owner (Z8).
    /// </summary>
    public void OnRejected(string reason, IReadOnlyList<LogPosition> requiredEntries)
    {
        if (before.IsIdentityLost && before.Log.Count > 0) return;
        if (isOnlyVoter && (Corruption & (PastCorruption.Snapshot | PastCorruption.Log)) != 0 && MayClaimCorruption(requiredEntries)) return;
        if (!Corruption.HasFlag(PastCorruption.Files) && !Corruption.HasFlag(PastCorruption.Log | PastCorruption.Copy))
            throw Violation($"does not start: {reason}");
    }

    /// <param name="found">What the startup recovered.</param>
    /// <param name="requiredEntries">The entries that the startup must recover: those that the disk reported as written, and that were not
    /// about to be replaced.</param>
    /// <param name="after">The data directory after the startup.</param>
    public void OnStarted(NodeRecovery found, IReadOnlyList<LogPosition> requiredEntries, DiskTruth after)
    {
        if (Corruption.HasFlag(PastCorruption.Reach) && found.Storage.Recovery is RecoveryReason.None or RecoveryReason.UnsyncedLost)
            throw Violation("trusts the end of its log, although it has lost the record of how far the log reached (D10)");
        if (before.IsIdentityLost && before.Log.Count > 0) throw Violation("starts on a log whose owner it cannot know");

        // The node may ignore a snapshot that conflicts with an entry in its log, because such a snapshot was never acknowledged (K4).
        LogPosition readable = before.ReadableSnapshot;
        bool isContradicted = before.Log.Exists(place => place.HoldsEntry && place.Position != readable
            && (place.Position.Index == readable.Index || (place.Position.Index < readable.Index && place.Position.Term > readable.Term)));
        if (found.Snapshot.Last.Index < readable.Index && !isContradicted)
            throw Violation($"starts from {found.Snapshot}, although it has a snapshot up to {readable}");

        HashSet<LogPosition> given = [.. (found.Storage.Pieces ?? []).SelectMany(piece => piece).Select(entry => entry.Position)];
        bool isOvertaken = requiredEntries.Any(entry => entry.Index == found.Snapshot.Last.Index && entry != found.Snapshot.Last);
        foreach (LogPosition entry in isOvertaken ? [] : Readable(requiredEntries))
        {
            // A record that may be torn is neither trusted nor silently dropped. The node reports it as lost.
            bool isAskedBack = before.EndsPossiblyTorn && found.Storage.Recovery == RecoveryReason.Damaged
                && before.Log.Exists(place => place.Position == entry && before.IsPossiblyTorn(place));
            if (entry.Index > found.Snapshot.Last.Index && !found.Log.Contains(entry) && !given.Contains(entry) && !isAskedBack)
                throw Violation($"does not recover entry {entry}, whose record can be read; its log ends at {found.Log.Last}");
        }

        // Also check the opposite direction, so that a bug in the oracle's own parser is noticed. A write that is torn at its last bit is repaired.
        bool isAsWritten = found.Storage.Repairs == 0 && found.Log.LastIndex > found.Log.Base.Index;
        bool hasRecord = before.Log.Exists(place => place.HoldsEntry && place.Position == found.Log.Last);
        if (isAsWritten && !hasRecord && !(past != PastCorruption.None && before.HasRecordOf(found.Log.Last)))
            throw Violation($"recovers entry {found.Log.Last}, of which there is no record");

        IEnumerable<DiskRegion> used = after.Log.Concat(after.Copies).Concat(after.Snapshots.LastOrDefault() ?? []);
        if (used.FirstOrDefault(place => place.WrongBits > 0) is { } left) throw Violation($"has started, but has neither repaired nor marked {left}");
        new StartupReportChecker(node, before, Corruption, past).OnStarted(found, after);
    }

    /// <summary>Returns those of the given entries whose latest record is readable, and that no later record has dropped or replaced.</summary>
    private IEnumerable<LogPosition> Readable(IReadOnlyList<LogPosition> requiredEntries)
    {
        var records = new Dictionary<long, DiskRegion>();
        (long first, long last) = (0, 0);
        foreach (DiskRegion place in before.Log)
        {
            while (place.Role is RegionRole.Entry or RegionRole.Restart or RegionRole.Cut && last >= place.Position.Index) records.Remove(last--);
            if (place.HoldsEntry) (records[place.Position.Index], last) = (place, Math.Max(last, place.Position.Index));
            if (place.Role is RegionRole.Drop or RegionRole.Restart) first = Math.Max(first, place.Position.Index);
        }

        return requiredEntries.Where(entry =>
            entry.Index >= first && records.TryGetValue(entry.Index, out DiskRegion? place) && place.Position == entry && !before.IsBeyondRepair(place));
    }

    private bool IsSnapshotInLog(IReadOnlyList<LogPosition> requiredEntries)
    {
        (long from, long to) = (before.ReadableSnapshot.Index, before.Snapshots[^1][0].Position.Index);
        return Readable(requiredEntries).Count(entry => entry.Index > from && entry.Index <= to) == to - from;
    }

    private ViolationException Violation(string what) => new($"ROT {node} {what}. Corrupted: {before}");
}
