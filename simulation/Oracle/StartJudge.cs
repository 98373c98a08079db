using DEngine.Core.Recovery;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;
using DEngine.Simulation.Invariants;

namespace DEngine.Simulation.Oracle;

/// <summary>Harm that a directory no longer shows: a part of it is gone, or a start that did not come to its end has begun to put it aside.</summary>
[Flags]
internal enum PastHarm : byte
{
    None = 0,
    Log = 1,
    Snapshot = 2,
    Copy = 4,

    /// <summary>Files without which a start is refused.</summary>
    Files = 8,

    /// <summary>See <see cref="DiskTruth.EndsInDoubt"/>.</summary>
    Doubt = 16,

    /// <summary>See <see cref="DiskTruth.IsReachLost"/>.</summary>
    Reach = 32,

    /// <summary>Of the log, a record that names a run of the machine or a clean stop.</summary>
    Life = 64,
}

/// <summary>What one start must give back, may claim, must repair, and when it may be refused: by the damage that there really is.</summary>
/// <param name="node">Whose.</param>
/// <param name="before">The directory as the start finds it.</param>
/// <param name="past">Since the last start that came to its end.</param>
internal sealed class StartJudge(NodeId node, DiskTruth before, PastHarm past)
{
    /// <summary>What the next start is to know, should this one not come to its end.</summary>
    public PastHarm Harm { get; } =
        past | (before.IsLogHurt ? PastHarm.Log : 0) | (before.IsSnapshotHurt ? PastHarm.Snapshot : 0) | (before.IsCopyHurt ? PastHarm.Copy : 0)
        | (before.EndsInDoubt ? PastHarm.Doubt : 0) | (before.IsReachLost ? PastHarm.Reach : 0) | (before.IsLifeHurt ? PastHarm.Life : 0);

    /// <summary>The node may say that it has lost something to damage. Not for a snapshot, if an older one and the log have all of it.</summary>
    public bool MayClaimDamage(IReadOnlyList<LogPosition> owed) =>
        (Harm & (PastHarm.Log | PastHarm.Files | PastHarm.Reach)) != 0 || past.HasFlag(PastHarm.Snapshot)
        || (before.IsSnapshotHurt && !IsSnapshotInLog(owed));

    /// <summary>Term and vote are in the log and in their copy: a node gives up only if neither can be believed, or nothing says whose they are (Z8).</summary>
    public void OnRefused(string reason)
    {
        if (before.IsIdentityLost && before.Log.Count > 0) return;
        if (!Harm.HasFlag(PastHarm.Files) && !Harm.HasFlag(PastHarm.Log | PastHarm.Copy)) throw Wrong($"does not start: {reason}");
    }

    /// <param name="found">What the start gives back.</param>
    /// <param name="owed">Entries that the disk has reported as written, and that nothing was about to replace.</param>
    /// <param name="after">The directory as the start leaves it.</param>
    public void OnStarted(NodeRecovery found, IReadOnlyList<LogPosition> owed, DiskTruth after)
    {
        if (Harm.HasFlag(PastHarm.Reach) && found.Storage.Recovery is RecoveryReason.None or RecoveryReason.UnsyncedLost)
            throw Wrong("believes the end of its log, and has lost the word on how far that went (D10)");
        if (before.IsIdentityLost && before.Log.Count > 0) throw Wrong("starts on a log, and cannot know whose it is");

        // A snapshot that the log contradicts was never acknowledged (K4).
        LogPosition readable = before.ReadableSnapshot;
        bool isContradicted = before.Log.Exists(place => place.HoldsEntry && place.Position != readable
            && (place.Position.Index == readable.Index || (place.Position.Index < readable.Index && place.Position.Term > readable.Term)));
        if (found.Snapshot.Last.Index < readable.Index && !isContradicted) throw Wrong($"starts from {found.Snapshot}, and has one up to {readable}");

        HashSet<LogPosition> given = [.. (found.Storage.Pieces ?? []).SelectMany(piece => piece).Select(entry => entry.Position)];
        bool isOvertaken = owed.Any(entry => entry.Index == found.Snapshot.Last.Index && entry != found.Snapshot.Last);
        foreach (LogPosition entry in isOvertaken ? [] : Readable(owed))
        {
            // A record that may be torn is neither believed nor dropped: the node says that it has lost it.
            bool isAskedBack = before.EndsInDoubt && found.Storage.Recovery == RecoveryReason.Damaged
                && before.Log.Exists(place => place.Position == entry && before.IsInDoubt(place));
            if (entry.Index > found.Snapshot.Last.Index && !found.Log.Contains(entry) && !given.Contains(entry) && !isAskedBack)
                throw Wrong($"does not give back entry {entry}, whose record can be read; its log ends at {found.Log.Last}");
        }

        // The other way round, so that a mistake of the oracle's own parser does not go unnoticed. A write torn at its last bit is repaired.
        bool isAsWritten = found.Storage.Repairs == 0 && found.Log.LastIndex > found.Log.Base.Index;
        bool hasRecord = before.Log.Exists(place => place.HoldsEntry && place.Position == found.Log.Last);
        if (isAsWritten && !hasRecord && !(past != PastHarm.None && before.HasRecordOf(found.Log.Last)))
            throw Wrong($"gives back entry {found.Log.Last}, of which there is no record");

        IEnumerable<DiskPlace> used = after.Log.Concat(after.Copies).Concat(after.Snapshots.LastOrDefault() ?? []);
        if (used.FirstOrDefault(place => place.WrongBits > 0) is { } left) throw Wrong($"has started, and has neither repaired nor marked {left}");
        new StartReportJudge(node, before, Harm, past).OnStarted(found, after);
    }

    /// <summary>Those whose last record can be read, and that no later record has dropped or replaced.</summary>
    private IEnumerable<LogPosition> Readable(IReadOnlyList<LogPosition> owed)
    {
        var records = new Dictionary<long, DiskPlace>();
        (long first, long last) = (0, 0);
        foreach (DiskPlace place in before.Log)
        {
            while (place.Role is PlaceRole.Entry or PlaceRole.Restart or PlaceRole.Cut && last >= place.Position.Index) records.Remove(last--);
            if (place.HoldsEntry) (records[place.Position.Index], last) = (place, Math.Max(last, place.Position.Index));
            if (place.Role is PlaceRole.Drop or PlaceRole.Restart) first = Math.Max(first, place.Position.Index);
        }

        return owed.Where(entry =>
            entry.Index >= first && records.TryGetValue(entry.Index, out DiskPlace? place) && place.Position == entry && !before.IsBeyondRepair(place));
    }

    private bool IsSnapshotInLog(IReadOnlyList<LogPosition> owed)
    {
        (long from, long to) = (before.ReadableSnapshot.Index, before.Snapshots[^1][0].Position.Index);
        return Readable(owed).Count(entry => entry.Index > from && entry.Index <= to) == to - from;
    }

    private ViolationException Wrong(string what) => new($"ROT {node} {what}. Damaged: {before}");
}
