using DEngine.Etcd.Rpc;
using Google.Protobuf;
using PermissionType = DEngine.Etcd.Rpc.Permission.Types.Type;

namespace DEngine.Etcd.Services;

/// <summary>Translates between etcd's permissions and the store's.</summary>
internal static class Permissions
{
    /// <summary>A single zero byte, which etcd uses in a permission for both the start and the end of the key space.</summary>
    private static readonly ByteString Zero = ByteString.CopyFrom(0);

    /// <summary>The permission that is shown for the root role, which allows everything, as in etcd.</summary>
    public static Permission OfRoot => new() { PermType = PermissionType.Readwrite, RangeEnd = Zero };

    /// <returns>The permission, or null if its type is unknown or its range is empty.</returns>
    public static KeyPermission? Read(Permission given) => (KeysOf(given.Key, given.RangeEnd), given.PermType) switch
    {
        ({ } keys, PermissionType.Read) => new(keys, KeyAccess.Read),
        ({ } keys, PermissionType.Write) => new(keys, KeyAccess.Write),
        ({ } keys, PermissionType.Readwrite) => new(keys, KeyAccess.ReadWrite),
        _ => null,
    };

    /// <summary>Converts etcd's key and range end to a range. No key is empty, so a range from the smallest possible key is a range from the start.</summary>
    /// <returns>The range, or null if it is empty.</returns>
    public static KeyRange? KeysOf(ByteString key, ByteString end)
    {
        if (end.IsEmpty) return key.IsEmpty ? default(KeyRange?) : KeyRange.Key(key.Memory);
        ReadOnlyMemory<byte> start = key == Zero ? default : key.Memory;
        return end == Zero ? KeyRange.From(start) : key.Span.SequenceCompareTo(end.Span) < 0 ? KeyRange.Between(start, end.Memory) : default(KeyRange?);
    }

    public static Permission Describe(KeyPermission given) => new()
    {
        PermType = given.Access == KeyAccess.Read ? PermissionType.Read : given.Access == KeyAccess.Write ? PermissionType.Write : PermissionType.Readwrite,
        Key = given.Keys.Start.IsEmpty ? Zero : ByteString.CopyFrom(given.Keys.Start.Span),
        RangeEnd = given.Keys is { IsSingleKey: false, End.IsEmpty: true } ? Zero : ByteString.CopyFrom(given.Keys.End.Span),
    };
}
