using System.Globalization;

namespace DEngine;

/// <summary>
/// The keys of a lock or an election, as in etcd's recipes. Each contender puts <c>name/lease</c> with its lease, and the key with the lowest create revision
/// is the owner.
/// </summary>
internal readonly struct LockQueue
{
    public LockQueue(string name)
    {
        ArgumentNullException.ThrowIfNull(name);
        if (name.Length == 0) throw new InvalidRequestException("A lock or an election needs a name, and this one is empty.");
        Name = name;
        Keys = KeyRange.Prefix(name + "/");
    }

    public static RangeOptions Owner { get; } = new() { OrderBy = RangeOrder.CreateRevision, Limit = 1 };

    public string Name { get; }

    public KeyRange Keys { get; }

    public static RangeOptions PredecessorOf(long createRevision) => Owner with { Descending = true, MaxCreateRevision = createRevision - 1, KeysOnly = true };

    /// <summary>The ids that the store chooses are positive.</summary>
    public string KeyOf(KeyLease lease) => string.Create(CultureInfo.InvariantCulture, $"{Name}/{lease.Id:x}");
}
