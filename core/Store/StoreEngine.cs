using System.Buffers;
using DEngine.Core.Log;
using DEngine.Core.Memory;
using DEngine.Core.StateMachine.Quotas;
using DEngine.Protocol.KeyValue;
using DEngine.Protocol.Primitives;
using DEngine.Protocol.Quotas;

namespace DEngine.Core.StateMachine.KeyValue;

/// <summary>
/// Executes all commands of the key-value store, regardless of where it keeps its values. Not thread-safe. Until history begins, its behavior, digests and
/// snapshots match those of release 0.1.0, whose entries may be replayed.
/// </summary>
internal sealed partial class StoreEngine(NodeFill fill, IValueStore values)
{
    /// <summary>The number of changes after which one entry stops dropping history, so that a large compaction does not block the event loop.</summary>
    public const int DroppedChangesMax = 16_384;

    private readonly List<long> _emptiedLeases = [];
    private StoreHeader _header;
    private long _lastApplied;
    private long _rejectedBytes;
    private PreparedEntries _prepared;

    /// <summary>The payload of the entry that is being applied, if the entry was prepared.</summary>
    private ReadOnlyMemory<byte> _payload;

    public VersionedKeys Keys { get; } = new(fill, values);

    /// <summary>The reader through which commands load values.</summary>
    public HeldValues Held => field ??= new(values, Parser);

    public CommandParser Parser { get; } = new();

    public StepLimits Limits { get; } = fill.Limits;

    public LeaseTable Leases { get; } = new();

    public QuotaTracker Quotas => Keys.Quotas;

    public StoreHeader Header => _header;

    /// <summary>Whether the store has released its contents to make room for a snapshot from the leader.</summary>
    public bool IsReleased { get; private init; }

    /// <inheritdoc cref="IStateMachine.StateDigest"/>
    public ulong Digest => Keys.Digest + Leases.Digest + Quotas.Table.Digest + _header.Digest;

    /// <summary>The size of the live keys and the leases.</summary>
    public StoreSize Size => Keys.LiveSize + Leases.Size;

    /// <summary>
    /// The index of the last entry that was rejected for exceeding the quota, or 0 if there was none. It is reported to operators, and is not replicated.
    /// </summary>
    public long QuotaRejectionIndex { get; private set; }

    /// <summary>
    /// Whether the data uses more than 99% of the quota, or the last write was rejected and would be rejected again. It is reported to operators, and is not
    /// replicated.
    /// </summary>
    public bool IsAtQuota =>
        _header.QuotaBytes is > 0 and var quota && Keys.LiveBytes + Math.Max(quota / 100, QuotaRejectionIndex > _header.Revision ? _rejectedBytes : 0) > quota;

    /// <summary>
    /// Counts the keys that commands have processed, plus one for each KiB of stored values that they have read. A short command can cause a lot of work, so
    /// the node uses this count to decide when to end a pass. It is not replicated.
    /// </summary>
    public long Work { get; private set; }

    /// <summary>
    /// The total size of the existing values that puts have kept instead of replacing them. A paged store writes these values again, although no entry contains
    /// them. It is not replicated.
    /// </summary>
    public long KeptBytes { get; private set; }

    /// <summary>The number of client compactions that this instance has applied. It is not replicated.</summary>
    internal long CompactCommands { get; private set; }

    /// <summary>Whether some compacted history has yet to be dropped from memory.</summary>
    public bool HasChangesToDrop => Keys.Changes.FirstRevision < _header.CompactRevision;

    /// <summary>The index of the last applied command, or of the last publish if that is later.</summary>
    public long AppliedIndex => _lastApplied;

    /// <summary>
    /// Begins history at this index, unless it has already begun. Called for entries of feature level 0.2 or later, and only for a node's own store, because
    /// nothing would compact the history of any other store.
    /// </summary>
    public void OnSecondLevel(long index)
    {
        if (!_header.HasHistory) BeginHistoryAt(index);
    }

    /// <summary>Sets the store's revision, and makes all earlier revisions unavailable to reads and watches.</summary>
    public void BeginHistoryAt(long revision) => Restore(_header with { Revision = revision, CompactRevision = revision });

    public void Restore(in StoreHeader header) => (_header, Keys.KeepsHistory) = (header, true);

    /// <summary>Returns the empty engine that stands in for this one after <see cref="IStore.Release"/>. It keeps only the header.</summary>
    public StoreEngine ToReleased(IValueStore emptyValues) => new(NodeFill.Default with { Limits = Limits }, emptyValues)
    {
        _header = _header,
        IsReleased = true,
    };

    /// <inheritdoc cref="IStore.Prepare"/>
    public void Prepare(RaftLog log, long first, long last) => _prepared = new PreparedEntries(log, first, last);

    /// <inheritdoc cref="KeyValueStore.Apply"/>
    public void Apply(in ApplyContext context, ReadOnlySpan<byte> command, IBufferWriter<byte> reply)
    {
        ArgumentNullException.ThrowIfNull(reply);
        Invariant.Holds(context.Index > _lastApplied, "commands reach the store in order of index", context.Index, _lastApplied);
        _lastApplied = context.Index;
        _payload = _prepared.OnEntry(context.Index, Keys);

        bool isSimple = KeyValueCommand.TryRead(command, out KeyValueCommand simple);
        StoreCommand? read = isSimple || !_header.HasHistory ? null : Parser.Read(command);
        if (!context.Rules.HasExtendedTransactions && TxnRules.NeedsFifthLevel(read)) read = null;
        if (!isSimple && read is null)
        {
            // Neither a quota change nor an invalid command changes a key or a lease, so neither advances the lease clock.
            if (context.Rules.HasQuotas && _header.HasHistory && QuotaCommand.TryRead(command) is { } change)
                Change(change).Write(new FieldWriter(reply));
            else new KeyValueReply(KeyValueStatus.Invalid, false, context.Index).Write(reply);
            return;
        }

        if (_header.HasHistory) _header = _header with { Clock = _header.Clock.At(context.Term, context.Time) };
        if (read is null) Execute(in simple).Write(reply);
        else Execute(read, context).Write(new FieldWriter(reply));

        foreach (long id in _emptiedLeases) Leases.RemoveIfUnused(id);
        _emptiedLeases.Clear();
    }

    /// <summary>Ends a batch of applied entries, and returns the current state in a form that any thread may read.</summary>
    public PublishedRoot Freeze(long appliedIndex)
    {
        Invariant.Holds(!IsReleased, "a released store publishes nothing (R6)");
        Invariant.Holds(appliedIndex >= _lastApplied, "the published index covers every applied command", appliedIndex, _lastApplied);
        (_lastApplied, _prepared, _payload) = (appliedIndex, default, default);
        Parser.Begin(default);
        Keys.Rows.Clean();
        return new PublishedRoot(Keys.Live.Freeze(), appliedIndex, Keys.Live.Count, values)
        {
            Deleted = Keys.Deleted.Freeze(),
            Changes = Keys.Changes,
            Leases = Leases.Freeze(),
            LeasesByOwner = Leases.CountsByOwner,
            Quotas = Quotas.Table,
            Header = _header,
            Digest = Digest,
            LiveBytes = Keys.LiveBytes,
            HistoryBytes = Keys.HistoryBytes,
            Recent = Keys.Recent,
            Shared = Keys.Shared,
            Churn = Keys.Churn,
            Limits = Limits,
        };
    }

    /// <summary>Cleans the slabs that were not worth cleaning at a publish. Does nothing while applied entries are waiting to be published.</summary>
    /// <param name="publishedIndex">The applied index of the newest published state.</param>
    /// <returns>True if the store has to publish again.</returns>
    public bool TryCleanLeftovers(long publishedIndex)
    {
        if (!Keys.Rows.NeedsCleaning || _lastApplied != publishedIndex) return false;
        Keys.Rows.Clean(isThorough: true);
        return true;
    }

    /// <inheritdoc cref="IStateMachine.ComputeDigest"/>
    public ulong ComputeDigest(IValueReader? reader = null)
    {
        var hash = default(StateHash);
        hash.Add((ulong)Keys.Live.Count);
        foreach (Row row in TreeReader.Range(Keys.Live.Current, KeyRange.All)) row.Facts.AddTo(ref hash, row.KeyBytes, (reader ?? values).LoadOnce(row).Span);
        if (_header.HasHistory) hash.Add(Digest);
        return hash.Value();
    }

    private KeyValueReply Execute(in KeyValueCommand command)
    {
        if (command.Operation == KeyValueOperation.Delete) return new(KeyValueStatus.Ok, Delete(command.Key, step: 0), _lastApplied);
        bool swaps = command.Operation == KeyValueOperation.CompareAndSwap;
        Row? current = swaps || _header.QuotaBytes > 0 ? Keys.Live.Find(command.Key) : null;
        if (swaps && (command.ExpectsAbsent ? current is not null : current is null || !command.Expected.SequenceEqual(Held.Load(current.Value).Span)))
            return new(KeyValueStatus.Ok, false, _lastApplied);
        if (ExceedsQuota(command.Key.Length + command.Value.Length - (current is null ? 0 : VersionedKeys.BytesOf(current.Value))))
            return new(KeyValueStatus.QuotaExceeded, false, _lastApplied);
        Put(command.Key, command.Value, lease: 0, step: 0, _payload);
        return new(KeyValueStatus.Ok, true, _lastApplied);
    }

    private StoreReply Execute(StoreCommand command, in ApplyContext context) => command switch
    {
        StoreCommand.Transact transact => Transact(transact.Transaction, context),
        StoreCommand.Grant grant => Grant(grant, context),
        StoreCommand.Renew renew => Done(Array.ConvertAll(renew.Ids, Renew)),
        StoreCommand.Revoke revoke => Leases.Find(revoke.Id) is { } lease ? Done(End(lease)) : Rejected(StoreStatus.LeaseNotFound, revoke.Id),
        StoreCommand.Compact compact => Compact(compact.Revision),
        StoreCommand.Maintain maintain => Maintain(maintain),
        _ => throw new InvariantViolationException($"unknown command {command}"),
    };

    private StoreReply Change(Quota change)
    {
        bool succeeded = Quotas.Change(change);
        Work += Quotas.CountMore();
        return Done() with { Succeeded = succeeded };
    }

    private StoreReply Compact(long revision)
    {
        if (RejectionOfRevision(revision) is { } rejection) return rejection;
        CompactCommands++;
        bool hasRisen = RaiseCompactRevision(revision);
        return Done(_header.CompactRevision) with { Succeeded = hasRisen };
    }

    private StoreReply Maintain(StoreCommand.Maintain maintain)
    {
        _header = _header with { QuotaBytes = maintain.QuotaBytes };
        RaiseCompactRevision(maintain.CompactRevision);
        EndExpiredLeases();
        return Done();
    }

    /// <summary>
    /// Raises the compact revision and drops part of the compacted history. The compact revision never exceeds the store's revision, because a watch from the
    /// next revision must always be possible.
    /// </summary>
    private bool RaiseCompactRevision(long revision)
    {
        long before = _header.CompactRevision;
        _header = _header with { CompactRevision = Math.Clamp(revision, before, _header.Revision) };
        Work += Keys.DropBelow(_header.CompactRevision, Limits.Of(StepLimit.DroppedChanges, DroppedChangesMax));
        return _header.CompactRevision > before;
    }

    private StoreReply? RejectionOfRevision(long revision) => _header.CheckRevision(revision, _lastApplied - 1) switch
    {
        StoreStatus.Ok => null,
        StoreStatus.Compacted => Rejected(StoreStatus.Compacted, _header.CompactRevision),
        var other => Rejected(other, _lastApplied - 1),
    };

    private bool ExceedsQuota(long moreBytes)
    {
        bool exceeds = _header.QuotaBytes > 0 && Keys.LiveBytes + moreBytes > _header.QuotaBytes;
        if (exceeds) (QuotaRejectionIndex, _rejectedBytes) = (_lastApplied, moreBytes);
        return exceeds;
    }

    private void Put(ReadOnlySpan<byte> key, ReadOnlySpan<byte> value, long lease, int step, ReadOnlyMemory<byte> source)
    {
        long leaseBefore = Keys.Put(key, value, lease, _lastApplied, step, source);
        OnChanged();
        if (lease == leaseBefore) return;
        Detach(key, leaseBefore);
        if (lease != 0) Leases.Attach(key, lease);
    }

    private bool Delete(ReadOnlySpan<byte> key, int step)
    {
        if (Keys.Delete(key, _lastApplied, step) is not { } removed) return false;
        OnChanged();
        Detach(key, removed.Lease);
        return true;
    }

    private void Detach(ReadOnlySpan<byte> key, long lease)
    {
        if (lease != 0 && Leases.Detach(key, lease)) _emptiedLeases.Add(lease);
    }

    private void OnChanged()
    {
        if (_header.HasHistory) _header = _header with { Revision = _lastApplied };
    }

    private StoreReply Done(params long[] numbers) => new(StoreStatus.Ok, Succeeded: true, _lastApplied, _header.Revision, numbers);

    private StoreReply Rejected(StoreStatus status, long detail = 0) => new(status, Succeeded: false, _lastApplied, _header.Revision, [detail]);
}
