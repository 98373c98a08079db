using DEngine.Core.Snapshots;
using DEngine.Core.StateMachine.Access;
using DEngine.Core.StateMachine.KeyValue;
using DEngine.Core.StateMachine.Sessions;
using DEngine.Protocol.Identity;
using DEngine.Protocol.Primitives;
using DEngine.Storage.Disk;

namespace DEngine.Storage.Backups;

/// <summary>
/// Collects another system's keys and leases, and writes them as a backup. Only the keys are kept in memory. Only one thread may use it at a time.
/// </summary>
internal sealed class ImportedStore : IDisposable
{
    private readonly ScratchValues _values;
    private readonly StoreEngine _engine;
    private readonly Dictionary<long, List<byte[]>> _leasedKeys = [];

    /// <param name="sourceRevision">The revision at which the other system is read.</param>
    /// <param name="scratch">The disk that holds the values until this object is disposed of.</param>
    /// <exception cref="InvalidDataException">A store cannot continue from that revision.</exception>
    public ImportedStore(long sourceRevision, IDisk scratch)
    {
        if (sourceRevision is < 1 or >= RevisionBump.IndexMax)
            throw new InvalidDataException($"its revision is {sourceRevision}, but only revisions from 1 to {RevisionBump.IndexMax - 1} can be imported");

        _values = new ScratchValues(scratch);
        _engine = new StoreEngine(NodeFill.Default, _values);

        // The changes of the source's last revision are not imported, so a watch from that revision must get a "compacted" error.
        _engine.BeginHistoryAt(Revision = sourceRevision + 1);
    }

    /// <summary>The revision at which the backup's history begins. No key has this revision.</summary>
    public long Revision { get; }

    /// <summary>The users, the roles, and whether authentication is required.</summary>
    public AccessState Access { get; set; } = AccessState.Blank;

    /// <summary>The state machines that the backup contains in addition to the store.</summary>
    public IReadOnlyList<ImportedMachine> Machines { get; init; } = [];

    /// <summary>The feature level that the backup's content requires.</summary>
    public FeatureLevel Level { get; init; } = FeatureLevel.Second;

    /// <summary>The leases that keys refer to. <see cref="AddLease"/> must be called for each of them.</summary>
    public IEnumerable<long> LeasesInUse => _leasedKeys.Keys;

    /// <summary>Adds a key. Each key may be added only once.</summary>
    /// <exception cref="InvalidDataException">No store can hold such an entry.</exception>
    public void AddKey(in KeyValueEntry entry)
    {
        if (entry.Key.IsEmpty || entry.Version < 1 || entry.CreateRevision < 1 || entry.Revision < entry.CreateRevision || entry.Revision >= Revision)
        {
            throw new InvalidDataException(
                $"it has a key of {entry.Key.Length} bytes with version {entry.Version}, create revision {entry.CreateRevision} "
                + $"and modification revision {entry.Revision}, which is not valid");
        }

        _engine.Keys.RestoreBase(entry.Key.Span, entry.Value.Span, new RecordMetadata(entry.CreateRevision, entry.Revision, entry.Version, entry.Lease));
        if (entry.Lease == 0) return;
        if (!_leasedKeys.TryGetValue(entry.Lease, out List<byte[]>? keys)) _leasedKeys[entry.Lease] = keys = [];
        keys.Add(entry.Key.ToArray());
    }

    /// <summary>Adds a lease. Add each lease once, after all keys. Its remaining time starts to run when the restored cluster has a leader.</summary>
    public void AddLease(long id, long timeToLiveMs, long remainingMs)
    {
        _engine.Leases.Set(new LeaseRecord(id, timeToLiveMs, remainingMs, IsImplicit: false));
        if (!_leasedKeys.Remove(id, out List<byte[]>? keys)) return;
        foreach (byte[] key in keys) _engine.Leases.Attach(key, id);
    }

    /// <param name="receive">Receives the bytes of the backup in order. They are valid only during the call.</param>
    public void Write(Action<ReadOnlyMemory<byte>> receive)
    {
        Invariant.Holds(_leasedKeys.Count == 0, "every lease that a key references is in the backup");

        // The source's revision does not count changes to users, so those changes may have used more indexes than that revision.
        long index = Math.Max(Revision, Access.Revision);
        var sessions = new SessionTable(new SessionOptions());
        using var capture = new SnapshotCapture(
            new LogPosition(Term: 1, Index: index), membership: null, sessions.Capture(),
            new ImportedMachines(new StoreCapture(_engine.Freeze(index), KeyValueStore.PieceBytes), Machines, index),
            applied: _engine.Digest, _engine.Digest, TimeSpan.Zero)
        { Level = Level, Access = AccessSection.Write(Access, sessions) };
        var writer = new BackupWriter(capture);
        while (writer.Next() is { IsEmpty: false } bytes) receive(bytes);
    }

    public void Dispose() => _values.Dispose();
}
