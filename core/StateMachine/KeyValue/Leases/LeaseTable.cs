using System.Collections.Immutable;

namespace DEngine.Core.StateMachine.KeyValue;

/// <summary>The leases, on the writer's side: by id, and by deadline.</summary>
internal sealed class LeaseTable
{
    private static readonly Comparer<LeaseRecord> ById = Comparer<LeaseRecord>.Create(static (left, right) => left.Id.CompareTo(right.Id));

    private readonly Dictionary<long, LeaseRecord> _leases = [];
    private readonly SortedSet<(long DeadlineMs, long Id)> _deadlines = [];
    private readonly ImmutableSortedSet<LeaseRecord>.Builder _forReaders = Empty.ToBuilder();

    /// <summary>A sorted set, because it can begin a page at any id.</summary>
    public static ImmutableSortedSet<LeaseRecord> Empty { get; } = ImmutableSortedSet.Create<LeaseRecord>(ById);

    public int Count => _leases.Count;

    /// <summary>The sum of the leases' digests.</summary>
    public ulong Digest { get; private set; }

    /// <summary>The lease that ends first; null: there is none.</summary>
    public LeaseRecord? Earliest => _deadlines.Count == 0 ? null : _leases[_deadlines.Min.Id];

    /// <summary>Where a lease is in a published set, or the complement of where it would be.</summary>
    public static int PositionOf(ImmutableSortedSet<LeaseRecord> leases, long id) => leases.IndexOf(new LeaseRecord(id, 0, 0, IsImplicit: false));

    public LeaseRecord? Find(long id) => _leases.GetValueOrDefault(id);

    /// <summary>The leases as they are now; never changed afterwards.</summary>
    public ImmutableSortedSet<LeaseRecord> Freeze() => _forReaders.ToImmutable();

    /// <summary>
    /// A positive id that no lease has. It depends on the entry's time too: after a restore indexes repeat, and a client from before must not renew a stranger's lease.
    /// </summary>
    public long NewId(in ApplyContext context, int step)
    {
        var hash = default(StateHash);
        hash.Add((ulong)context.Index);
        hash.Add((ulong)context.Term);
        hash.Add((ulong)context.Time.Ticks);
        while (true)
        {
            hash.Add((ulong)step);
            long id = (long)(hash.Value() >> 1);
            if (id != 0 && !_leases.ContainsKey(id)) return id;
        }
    }

    /// <summary>Adds a lease, or replaces the one with its id.</summary>
    public void Set(LeaseRecord lease)
    {
        if (Find(lease.Id) is { } old) Remove(old);
        _leases.Add(lease.Id, lease);
        _deadlines.Add((lease.DeadlineMs, lease.Id));
        _forReaders.Add(lease);
        Digest += lease.Digest();
    }

    public void Remove(LeaseRecord lease)
    {
        _leases.Remove(lease.Id);
        _deadlines.Remove((lease.DeadlineMs, lease.Id));
        _forReaders.Remove(lease);
        Digest -= lease.Digest();
    }

    public void Attach(KeyValueRecord record)
    {
        LeaseRecord lease = _leases[record.Lease];
        Set(lease with { Keys = lease.Keys.Add(record.KeyBytes) });
    }

    /// <returns>The lease is implicit and has no key left: see <see cref="RemoveIfUnused"/>.</returns>
    public bool Detach(KeyValueRecord record)
    {
        LeaseRecord lease = _leases[record.Lease];
        Set(lease with { Keys = lease.Keys.Remove(record.KeyBytes) });
        return lease is { IsImplicit: true, Keys.Count: 1 };
    }

    /// <summary>At the end of a command, for a later step of a transaction may give the lease another key.</summary>
    public void RemoveIfUnused(long id)
    {
        if (Find(id) is { IsImplicit: true, Keys.IsEmpty: true } lease) Remove(lease);
    }
}
