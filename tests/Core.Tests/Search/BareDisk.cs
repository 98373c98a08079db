using DEngine.Core.Log;
using DEngine.Core.Members;
using DEngine.Core.Persistence;
using DEngine.Protocol.Identity;
using DEngine.Protocol.Log;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;

namespace DEngine.Core.Tests.Search;

/// <summary>The content of a snapshot in the random Raft search. A digest of all applied entries stands in for the state.</summary>
internal sealed record Image(SnapshotId Id, ulong Digest, TimeSpan Time, Membership Members, bool LacksData);

/// <summary>What is durable in one data directory.</summary>
internal sealed class BareDisk(NodeIdentity identity)
{
    private Incarnation _incarnation;
    private PastLives _past;
    private (LogPosition Position, Membership? Members) _parsed;

    public NodeIdentity Identity => identity;

    public HardState HardState { get; set; }

    public List<Entry> Entries { get; } = [];

    public List<Image> Snapshots { get; } = [];

    public RecoveryReason Recovery { get; private set; }

    public long Committed { get; private set; }

    /// <summary>Whether this directory has lost a log tail, or has replaced a wiped one.</summary>
    public bool HasLostData { get; set; }

    /// <summary>The last committed entry that this disk held when it lost a log tail. The node must hold it again before its recovery ends.</summary>
    public LogPosition EntryToRegain { get; private set; }

    public Image? Snapshot => Snapshots.Count == 0 ? null : Snapshots.Count == 1 ? Snapshots[0] : Snapshots.MaxBy(image => image.Id.Last.Index);

    /// <summary>Where the log would end after a restart.</summary>
    public LogPosition Last => LogContinuesSnapshot ? Entries[^1].Position : Snapshot?.Id.Last ?? LogPosition.Origin;

    /// <summary>Whether the entries continue from the snapshot. Otherwise a restart discards them.</summary>
    private bool LogContinuesSnapshot => Entries.Count > 0 && (Snapshot is not { Id.Last: var last } || Entries[0].Index == last.Index + 1 || HasEntry(last));

    public bool Holds(LogPosition position) => position.Index <= (Snapshot?.Id.Last.Index ?? 0) || (LogContinuesSnapshot && HasEntry(position));

    /// <summary>The configuration that a restart would find, or null if the directory belongs to no cluster yet.</summary>
    public Membership? FindMembers()
    {
        long covered = Snapshot?.Id.Last.Index ?? 0;
        int last = LogContinuesSnapshot ? Entries.FindLastIndex(entry => entry.Kind == EntryKind.Membership && entry.Index > covered) : -1;
        if (last < 0) return Snapshot?.Members;
        if (_parsed.Position != Entries[last].Position) _parsed = (Entries[last].Position, MembershipFormat.TryRead(Entries[last].Payload.Span));
        return _parsed.Members;
    }

    public DirectoryStamp BeginIncarnation()
    {
        _past = _past.After(_incarnation);
        _incarnation = new Incarnation(_incarnation.Starts + 1, _incarnation.Starts + 1);
        return new DirectoryStamp(identity, _incarnation, HistoryId.None, _past);
    }

    /// <param name="batch">The oldest pending write.</param>
    /// <param name="entries">How many of its entries reach the disk.</param>
    public void Write(PersistBatch batch, int entries)
    {
        HardState = batch.HardState ?? HardState;
        if (batch.DropBefore is { } dropped) Entries.RemoveAll(entry => entry.Index < dropped);
        if (batch.TruncateFrom is { } cut) Entries.RemoveAll(entry => entry.Index >= cut);
        Entries.AddRange(batch.Entries[..entries]);
        if (entries == batch.EntryCount) (Recovery, Committed) = (batch.Recovery ?? Recovery, Math.Max(Committed, batch.Committed));
    }

    /// <summary>
    /// A memory-first log syncs votes and configurations immediately, so only the entries after the last configuration can be lost.
    /// </summary>
    public void LoseTail(int entries, LogPosition committed)
    {
        (HasLostData, EntryToRegain) = (true, Holds(committed) ? committed : EntryToRegain);
        for (; entries > 0 && Entries is [.., { Kind: not EntryKind.Membership }]; entries--) Entries.RemoveAt(Entries.Count - 1);
        (Recovery, Committed) = (RecoveryReason.UnsyncedLost, Math.Min(Committed, Entries is [.., var last] ? last.Index : 0));
    }

    private bool HasEntry(LogPosition position) =>
        position.Index >= Entries[0].Index && position.Index <= Entries[^1].Index && Entries[(int)(position.Index - Entries[0].Index)].Position == position;
}
