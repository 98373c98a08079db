using System.Collections.Immutable;
using DEngine.Core.Memory;

namespace DEngine.Core.StateMachine.KeyValue;

/// <summary>Holds the leases for the writer, indexed by ID and by deadline.</summary>
internal sealed class LeaseTable
{
    private readonly SortedSet<(long DeadlineMs, long Id)> _deadlines = [];
    private LeaseSet _leases;
    private long _stamp;
    private long _attachedBytes;

    public static ImmutableSortedDictionary<string, int> NoOwners { get; } = ImmutableSortedDictionary.Create<string, int>(StringComparer.Ordinal);

    public int Count => _deadlines.Count;

    /// <summary>The number of leases that are not <see cref="LeaseRecord.IsImplicit"/>.</summary>
    public int GrantedCount { get; private set; }

    /// <summary>The number of granted leases for each <see cref="LeaseRecord.Owner"/>. An owner without a lease is omitted.</summary>
    public ImmutableSortedDictionary<string, int> CountsByOwner { get; private set; } = NoOwners;

    /// <summary>The sum of the leases' digests.</summary>
    public ulong Digest { get; private set; }

    public StoreSize Size => new(_attachedBytes + ((long)Count * StoreSize.LeaseBytes), 0);

    /// <summary>The lease that expires first, or null if there are no leases.</summary>
    public LeaseRecord? Earliest => _deadlines.Count == 0 ? null : Find(_deadlines.Min.Id);

    public LeaseRecord? Find(long id) => _leases.Find(id);

    /// <summary>Returns the current leases as a set that never changes.</summary>
    public LeaseSet Freeze()
    {
        _stamp++;
        return _leases;
    }

    /// <summary>
    /// Returns an unused, positive lease ID. It also depends on the entry's time, because indexes repeat after a restore, and a client from before the restore
    /// must not renew another client's lease.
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
            if (id != 0 && Find(id) is null) return id;
        }
    }

    /// <summary>Adds a lease, or replaces the lease with the same ID.</summary>
    public void Set(LeaseRecord lease)
    {
        LeaseRecord? old = Find(lease.Id);
        if (old is not null)
        {
            _deadlines.Remove((old.DeadlineMs, old.Id));
            Digest -= old.Digest();
        }

        _leases = _leases.With(lease, _stamp);
        _deadlines.Add((lease.DeadlineMs, lease.Id));
        Digest += lease.Digest();
        if (old?.Owner == lease.Owner && old.IsImplicit == lease.IsImplicit) return;
        if (old is not null) CountGranted(old, -1);
        CountGranted(lease, 1);
    }

    public void Remove(LeaseRecord lease)
    {
        foreach (byte[] key in lease.Keys) _attachedBytes -= StoreSize.AttachmentBytesOf(key.Length);
        _leases = _leases.Without(lease.Id, _stamp);
        _deadlines.Remove((lease.DeadlineMs, lease.Id));
        Digest -= lease.Digest();
        CountGranted(lease, -1);
    }

    public void Attach(ReadOnlySpan<byte> key, long id)
    {
        LeaseRecord lease = Find(id)!;
        _attachedBytes += StoreSize.AttachmentBytesOf(key.Length);
        _leases = _leases.With(lease with { Keys = lease.Keys.Add(key.ToArray()) }, _stamp);
    }

    /// <returns>True if the lease is implicit and has no keys left. See <see cref="RemoveIfUnused"/>.</returns>
    public bool Detach(ReadOnlySpan<byte> key, long id)
    {
        LeaseRecord lease = Find(id)!;
        _attachedBytes -= StoreSize.AttachmentBytesOf(key.Length);
        _leases = _leases.With(lease with { Keys = lease.Keys.Remove(key.ToArray()) }, _stamp);
        return lease is { IsImplicit: true, Keys.Count: 1 };
    }

    /// <summary>
    /// Removes an implicit lease that has no keys. Call it at the end of a command, because a later step of a transaction may attach another key to the lease.
    /// </summary>
    public void RemoveIfUnused(long id)
    {
        if (Find(id) is { IsImplicit: true, Keys.IsEmpty: true } lease) Remove(lease);
    }

    private void CountGranted(LeaseRecord lease, int change)
    {
        if (lease.IsImplicit) return;
        GrantedCount += change;
        int count = CountsByOwner.GetValueOrDefault(lease.Owner) + change;
        CountsByOwner = count == 0 ? CountsByOwner.Remove(lease.Owner) : CountsByOwner.SetItem(lease.Owner, count);
    }
}
