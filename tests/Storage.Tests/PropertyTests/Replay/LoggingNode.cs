using DEngine.Core.Log;
using DEngine.Core.Persistence;
using DEngine.Protocol.Log;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;
using DEngine.Tests.Shared;

namespace DEngine.Storage.Tests.PropertyTests.Replay;

/// <summary>
/// Models a follower as its log sees it: changing leaders send it entries and snapshots, and peers repair its gaps. It knows the predecessor of
/// every entry that has ever existed.
/// </summary>
/// <param name="dice">Chooses the events.</param>
/// <param name="payload">The payload of every entry.</param>
internal sealed class LoggingNode(TestDice dice, byte[] payload)
{
    private readonly Dictionary<LogPosition, LogPosition> _before = [];
    private readonly List<LogPosition> _leader = [default];
    private long _term = 1;
    private long _committed;

    public List<string> EventLog { get; } = [];

    /// <summary>The entries after the snapshot.</summary>
    public List<LogPosition> Log { get; set; } = [];

    public LogPosition Snapshot { get; set; }

    public HardState Vote { get; private set; }

    public bool IsRecovering { get; set; }

    /// <summary>The end of the log before the corruption, as long as nothing has replaced it.</summary>
    public LogPosition? LostEnd { get; set; }

    /// <summary>
    /// Whether the log continues after a gap. The part before the gap does not reach the end of the leader's log, so the recovery needs repairs from
    /// peers or that leader's entries.
    /// </summary>
    public bool HasGap { get; set; }

    /// <summary>The entries after a gap that peers may repair, or null if there is no such gap.</summary>
    public LogPosition[]? AfterGap { get; set; }

    /// <summary>The entries that the last startup kept for peers, as long as nothing has been written since.</summary>
    public List<LogPosition> ForPeers { get; set; } = [];

    /// <summary>Whether the process has ended between the parts of a repair, so that the log may have any of them.</summary>
    public bool IsHalfFilled { get; set; }

    /// <summary>The index before which entries have been dropped for a snapshot.</summary>
    public long DroppedBefore { get; set; } = 1;

    public LogPosition Last => Log.Count > 0 ? Log[^1] : Snapshot;

    public bool Follows(LogPosition entry, LogPosition before) => _before.TryGetValue(entry, out LogPosition known) && known == before;

    /// <summary>Returns the entries after the snapshot of the only log that ends with the given entry.</summary>
    public List<LogPosition> LogUpTo(LogPosition last)
    {
        List<LogPosition> log = [];
        for (LogPosition entry = last; entry.Index > Snapshot.Index; entry = _before[entry]) log.Insert(0, entry);
        return log;
    }

    /// <returns>The next batch to write, or null if there is none.</returns>
    public PersistBatch? Step()
    {
        if (AfterGap is not null && dice.Chance(0.5)) return Fill(AfterGap);
        if (IsRecovering && !HasGap && dice.Chance(0.3)) return EndRecovery(new PersistBatch());
        return dice.Below(12) switch
        {
            < 5 => Replicate(),
            < 8 => Elect(),
            8 or 9 => Compact(),
            10 => Drop(),
            _ => Install(),
        };
    }

    private int Matched() => Log.TakeWhile(entry => entry.Index < _leader.Count && _leader[(int)entry.Index] == entry).Count();

    private LogPosition OfLeader(long index)
    {
        while (_leader.Count <= index)
        {
            _before[new LogPosition(_term, _leader.Count)] = _leader[^1];
            _leader.Add(new LogPosition(_term, _leader.Count));
        }

        return _leader[(int)index];
    }

    private PersistBatch? Elect()
    {
        int kept = (int)Math.Max(_committed + 1, _leader.Count - dice.OneOf(0, 0, 1, 2, 5));
        _leader.RemoveRange(kept, _leader.Count - kept);
        _term++;
        if (dice.Chance(0.5)) return null;
        Vote = new HardState(_term, new NodeId((uint)dice.Below(3)));
        EventLog.Add("vote");
        return new PersistBatch { HardState = Vote };
    }

    private PersistBatch Replicate()
    {
        int matched = Matched();
        var batch = new PersistBatch { TruncateFrom = matched < Log.Count ? Log[matched].Index : null };
        Log.RemoveRange(matched, Log.Count - matched);
        for (int count = dice.Between(1, 3); count > 0; count--)
        {
            Log.Add(OfLeader(Last.Index + 1));
            batch.Add(new Entry(Last, EntryKind.Command, payload));
        }

        EventLog.Add($"entries {Log[matched]} to {Last}");
        (LostEnd, AfterGap, HasGap) = (null, null, false);
        return batch;
    }

    private PersistBatch? Compact()
    {
        int count = Math.Min(Matched(), dice.Between(1, 6));
        if (count == 0) return null;
        TakeSnapshot(Log[count - 1]);
        Log.RemoveRange(0, count);
        return dice.Chance(0.5) ? Drop() : null;
    }

    private PersistBatch? Drop()
    {
        if (DroppedBefore > Snapshot.Index) return null;
        DroppedBefore = dice.Chance(0.6) ? Snapshot.Index + 1 : dice.Between(DroppedBefore, Snapshot.Index + 1);
        EventLog.Add($"drop before {DroppedBefore}");
        return new PersistBatch { DropBefore = DroppedBefore };
    }

    private PersistBatch? Install()
    {
        TakeSnapshot(OfLeader(Snapshot.Index + Matched() + dice.Between(1, 3)));
        (Log, LostEnd, AfterGap, HasGap, DroppedBefore) = ([], null, null, false, Snapshot.Index);
        EventLog.Add("restart");
        return new PersistBatch { TruncateFrom = 1, RestartsAfter = Snapshot.Index };
    }

    private void TakeSnapshot(LogPosition last)
    {
        (Snapshot, _committed) = (last, Math.Max(_committed, last.Index));
        EventLog.Add($"snapshot {last}");
    }

    /// <summary>Repairs at least one entry, starting where the log differs from the one that was lost.</summary>
    private PersistBatch? Fill(LogPosition[] behind)
    {
        List<LogPosition> whole = LogUpTo(behind[^1]);
        int end = whole.IndexOf(behind[0]);
        if (end <= 0 || !Follows(whole[0], Snapshot)) return null;
        int from = Math.Min(end - 1, whole.Zip(Log).TakeWhile(pair => pair.First == pair.Second).Count());
        IsHalfFilled = dice.Chance(0.3);
        if (IsHalfFilled) end = dice.Between(from + 1, end);
        var batch = new PersistBatch { FilledThrough = behind[^1].Index };
        batch.Fills.AddRange(whole[from..end].Select(entry => new Entry(entry, EntryKind.Command, payload)));
        EventLog.Add($"fills {whole[from]} to {whole[end - 1]}");
        Log = IsHalfFilled ? whole[..end] : whole;
        return IsHalfFilled ? batch : EndRecovery(batch);
    }

    private PersistBatch EndRecovery(PersistBatch batch)
    {
        (IsRecovering, LostEnd, AfterGap, HasGap, batch.Recovery) = (false, null, null, false, RecoveryReason.None);
        EventLog.Add("recovered");
        return batch;
    }
}
