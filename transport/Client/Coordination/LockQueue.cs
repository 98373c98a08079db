using System.Globalization;
using System.Text;

namespace DEngine;

/// <summary>
/// The keys of a lock or an election, as in etcd's recipes. Each contender puts <c>name/lease</c> with its lease, and the key with the lowest create revision
/// is the owner.
/// </summary>
internal readonly struct LockQueue
{
    private readonly bool _takesAnyKey;

    public LockQueue(string name)
    {
        ArgumentNullException.ThrowIfNull(name);
        if (name.Length == 0) throw new InvalidRequestException("The name of a lock or an election must not be empty.");
        Name = name;
        Keys = KeyRange.Prefix(name + "/");
    }

    /// <summary>Creates a queue for etcd clients, whose names can be any bytes, or empty. As in etcd, any key in the queue counts as a contender's.</summary>
    public LockQueue(ReadOnlySpan<byte> name)
    {
        (Name, _takesAnyKey) = (Encoding.UTF8.GetString(name), true);
        Keys = KeyRange.Prefix((byte[])[.. name, (byte)'/']);
    }

    public static RangeOptions Owner { get; } = new() { OrderBy = RangeOrder.CreateRevision, Limit = 1 };

    public string Name { get; }

    public KeyRange Keys { get; }

    public static RangeOptions PredecessorOf(long createRevision) => Owner with { Descending = true, MaxCreateRevision = createRevision - 1, KeysOnly = true };

    /// <summary>Throws if a key does not belong to a contender. Such a key would be waited for as long as it exists, or be mistaken for the leader.</summary>
    /// <exception cref="InvalidRequestException">The key does not consist of the name, a slash and the ID of its own lease.</exception>
    public void ThrowUnlessContender(KeyValueEntry entry)
    {
        if (_takesAnyKey || (entry.Lease != 0 && entry.Key.Span.SequenceEqual(KeyOf(entry.Lease)))) return;
        throw new InvalidRequestException(
            $"The name \"{Name}\" cannot be used for a lock or an election: the key \"{entry.KeyText}\" is under its prefix, and "
            + $"{(entry.Lease == 0 ? "has no lease" : "is not named after its lease")}, so it does not belong to a holder or a waiter. Choose a name that "
            + $"has no other keys under it, such as \"locks/{Name}\".")
        { IsConfidential = true };
    }

    public string KeyOf(KeyLease lease) => $"{Name}/{Hex(lease.Id)}";

    public byte[] KeyOf(long lease) => [.. Keys.Start.Span, .. Encoding.ASCII.GetBytes(Hex(lease))];

    /// <summary>Formats a lease ID in hexadecimal with a sign, as etcd's clients do.</summary>
    private static string Hex(long lease) =>
        lease < 0 ? "-" + (-lease).ToString("x", CultureInfo.InvariantCulture) : lease.ToString("x", CultureInfo.InvariantCulture);
}
