using System.Globalization;
using System.Text;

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

    /// <summary>For etcd's clients, whose names are any bytes, or none.</summary>
    public LockQueue(ReadOnlySpan<byte> name)
    {
        Name = Encoding.UTF8.GetString(name);
        Keys = KeyRange.Prefix((byte[])[.. name, (byte)'/']);
    }

    public static RangeOptions Owner { get; } = new() { OrderBy = RangeOrder.CreateRevision, Limit = 1 };

    public string Name { get; }

    public KeyRange Keys { get; }

    public static RangeOptions PredecessorOf(long createRevision) => Owner with { Descending = true, MaxCreateRevision = createRevision - 1, KeysOnly = true };

    /// <summary>A key without a lease is no contender's, and would be waited for without end.</summary>
    public InvalidRequestException BlockedBy(KeyValueEntry ordinary) => new(
        $"The name \"{Name}\" cannot be locked: the key \"{ordinary.KeyText}\" is in its queue, has no lease, and so would never leave. "
        + $"Choose a name under which there are no other keys, such as \"locks/{Name}\".");

    public string KeyOf(KeyLease lease) => $"{Name}/{Hex(lease.Id)}";

    public byte[] KeyOf(long lease) => [.. Keys.Start.Span, .. Encoding.ASCII.GetBytes(Hex(lease))];

    /// <summary>With a sign, as etcd's clients write it.</summary>
    private static string Hex(long lease) => lease < 0 ? "-" + (-lease).ToString("x", CultureInfo.InvariantCulture) : lease.ToString("x", CultureInfo.InvariantCulture);
}
